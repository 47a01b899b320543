// permissions.js - shows how many calls the check of permissions has allowed, and what it could not judge.

function permissions_section() {
  const details = el("details", { ariaLabel: "Permissions", hidden: true });
  const show = ({ Text, Unjudged, Allowed, NotAllowed, IsEnforced }) => {
    details.hidden = !IsEnforced && Allowed + NotAllowed + Unjudged.length === 0;
    const to_row = ({ Subject, Count, Reason }) => keyed_tr(Subject + Reason, mono(Subject), td(Count > 0 && plural(Count, "call")), td(Reason));
    fill(
      details,
      el("summary", { className: Unjudged.length > 0 ? "warn" : "" }, Text.split("\n")[0]),
      Unjudged.length > 0 ? rows("unjudged", Unjudged.map(to_row)) : quiet("Every call that reached the server was judged."),
      !IsEnforced && quiet("Calls of S3 and of services with an --endpoint are counted only with --permissions enforce."),
    );
  };
  polled(details, () => get(own + "permissions"), show).poll();
  return details;
}
