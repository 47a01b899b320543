// route_form.js - the dialog that sends a request to a route of an API, and shows the response as text.
//
// The request goes to the server's own /_aws/execute-api/ path, which is what the port of an API serves too. It is therefore not a
// cross-origin request, and needs neither CORS headers from the API nor an exception in the console's Content-Security-Policy.

const METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];

// A browser drops the headers that it keeps for itself without a word, so they are looked for in a request that is not sent.
function read_headers(text) {
  const headers = new Headers();
  for (const each of text.split("\n").filter((l) => l.trim())) {
    const [, name, value] = /^\s*([\w!#$%&'*+.^`|~-]+):([\t\x20-\x7e]*)$/.exec(each) ?? [];
    if (!name) throw new Error(`A header must be NAME: VALUE in ASCII, but one is "${each}".`);
    if (/^user-agent$/i.test(name) || !new Request("/", { headers: [[name, value]] }).headers.has(name))
      throw new Error(`A browser does not let a page set the header ${name}. Remove it, or send the request with curl.`);
    headers.append(name, value);
  }
  return headers;
}

// The console may call the admin routes, so a path such as /../ must not lead out of the API.
function url_of_route(prefix, path) {
  const url = new URL(prefix + path, location.origin);
  if (!path.startsWith("/") || !url.pathname.startsWith(prefix + "/")) throw new Error("The path must begin with / and stay inside the API.");
  if (path.includes("#")) throw new Error("A browser does not send the part after #. Write # as %23.");
  return url;
}

// Without credentials, a function can neither read nor set the cookies of the console's address.
async function send_to_route(prefix, { method, path, headers, body }) {
  const url = url_of_route(prefix, path),
    options = { method, headers: read_headers(headers), body: body ? utf8(body) : undefined, credentials: "omit", redirect: "manual", cache: "no-store" };
  if (body && (method === "GET" || method === "HEAD")) throw new Error(`A browser cannot send a body with ${method}.`);
  const began = performance.now(),
    response = await fetch(url, options).catch(() => Promise.reject(offline_error()));
  return { response, bytes: new Uint8Array(await response.arrayBuffer()), ms: performance.now() - began };
}

function route_response({ response, bytes, ms }) {
  if (response.type === "opaqueredirect") return quiet("The route has responded with a redirect, which a browser hides. Invocations has the function's response.");
  const tone = { 4: "warn", 5: "bad" }[Math.floor(response.status / 100)] ?? "good";
  return [
    line(el("b", { className: tone }, `HTTP ${response.status}`), small(span(ms)), bytes.length > 0 && download_button("Response", bytes)),
    bytes.length > 0 && payload_block(bytes, { ariaLabel: "Response body" }),
    el("details", {}, el("summary", {}, "Response headers"), el("pre", {}, [...response.headers].map((header) => header.join(": ")).join("\n"))),
  ];
}

// Puts a token where the authorizer's identity source looks for it, in place of an earlier one.
function place_token(controls, source, token) {
  const [, place, name] = /(header|querystring)\.(.+)$/.exec(source) ?? [];
  if (!name) throw new Error(`The authorizer reads its token from ${source}, which a request cannot set.`);
  if (place === "header") {
    const others = controls.headers.value.split("\n").filter((each) => each.trim() && each.split(":")[0].trim().toLowerCase() !== name.toLowerCase());
    type_into(controls.headers, [...others, `${name}: ${token}`].join("\n"));
    return;
  }
  const [path, query] = controls.path.value.split(/\?(.*)/),
    parameters = new URLSearchParams(query);
  parameters.set(name, token);
  type_into(controls.path, `${path}?${parameters}`);
}

// The field of a route with a JWT or Cognito authorizer. Its button does what `lambdainvoke token` does.
function token_field(trigger) {
  const { apiId, jwt, routeKey = "$default" } = trigger.Options,
    route = trigger.Kind === "apigw-rest" ? route_of(trigger).join(" ") : routeKey,
    claims = el("input", { name: "claims", value: '{"email": "user@example.com"}', className: "mono", ariaLabel: "Claims", size: 40, spellcheck: false });
  const add = async () => {
    const given = claims.value || "{}";
    if (read(given) === undefined) throw new Error('The claims must be JSON, such as {"sub": "ada"}.');
    const { Token } = await ask("POST", "/_lambdainvoke/token", { ApiId: apiId, Route: route, Claims: read_exact(given) });
    place_token(claims.form.elements, jwt.identitySource, Token);
  };
  return ["Claims", el("div", {}, line(claims, button("Add token", add, { name: "token" }))), "This route needs a token. The server adds the issuer, audience and scopes"];
}

// prefix is the path of the API on the server's own port, and path an example for the route.
function open_route_form({ method, route, prefix, path, name, trigger }) {
  const key = `${method} ${prefix}${route}`,
    has_body = /^(POST|PUT|PATCH|ANY)$/.test(method),
    first = { method: method === "ANY" ? "POST" : method, path, headers: has_body ? "Content-Type: application/json" : "", body: has_body ? "{}" : "" },
    dialog = $("#route"),
    result = el("section", { ariaLabel: "Response" });
  const fields = [
    ["Method", choice("method", METHODS, first.method)],
    ["Path", el("input", { name: "path", value: first.path, className: "mono", spellcheck: false }), "With the query string, and without the stage"],
    ["Headers", el("textarea", { name: "headers", value: first.headers, rows: 2, spellcheck: false }), "One NAME: VALUE on each line"],
    ["Body", editor("  ", { name: "body", value: first.body, rows: 6 })],
  ];
  if (trigger.Options.jwt) fields.splice(2, 0, token_field(trigger));
  const submit = async (controls) => {
    const request = Object.fromEntries(Object.keys(first).map((field) => [field, controls[field].value]));
    fill(result);
    fill(result, route_response(await send_to_route(prefix, request)));
    return "";
  };
  const close = () => dialog.close();
  fill(dialog);
  fill(
    dialog,
    line(el("b", { className: "mono" }, `${method} ${route}`), name && el("a", { href: `#/${name}/invocations`, onclick: close }, "Invocations"), button("Close", close, { className: "end" })),
    with_drafts(`route ${key}`, form(fields, "Send", submit)),
    result,
  );
  dialog.showModal();
  $(has_body ? "[name=body]" : "[name=path]", dialog).focus();
}
