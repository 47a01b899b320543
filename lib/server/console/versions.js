// versions.js - the Versions view, which lists and publishes a function's versions, and creates, updates and removes its aliases.

async function load_versions(name) {
  const path = lambda + enc(name);
  const [versions, aliases] = await Promise.all([get_all(path + "/versions", "Versions"), get_all(path + "/aliases", "Aliases")]);
  return { versions, aliases };
}

async function qualifiers(name) {
  const { versions, aliases } = await load_versions(name);
  return [...versions.map((v) => v.Version), ...aliases.map((a) => a.Name)];
}

const alias_path = (name, alias) => `${lambda}${enc(name)}/aliases/${enc(alias)}`;

function alias_target(alias) {
  const weights = Object.entries(alias.RoutingConfig?.AdditionalVersionWeights ?? {});
  return [alias.FunctionVersion, ...weights.map(([version, weight]) => `${Number((weight * 100).toPrecision(12))} % to ${version}`)].join(", ");
}

// DeleteAlias takes no RevisionId, so it is compared here.
async function remove_alias(name, alias) {
  try {
    const now = await get(alias_path(name, alias.Name));
    if (now.RevisionId !== alias.RevisionId) throw new Error(`The alias ${alias.Name} has changed meanwhile, so it was not removed.`);
    await ask("DELETE", alias_path(name, alias.Name));
  } finally {
    await live();
  }
}

// The RevisionId is that of the $LATEST which the page has shown.
function publish_form(name, versions) {
  const publish = async (f) => {
    const { RevisionId } = versions.find((v) => v.Version === "$LATEST");
    const { Version } = await ask_with_revision("POST", `${lambda}${enc(name)}/versions`, { Description: f.description.value || undefined }, RevisionId);
    await live();
    const is_new = !versions.some((v) => v.Version === Version);
    return is_new ? `Published version ${Version}.` : `Nothing has changed since version ${Version}, so no version was published.`;
  };
  return draft_form(`${name} publish`, [["Description", text("description", "")]], "Publish", publish);
}

function alias_form(name, versions, aliases) {
  const numbers = versions.map((v) => v.Version);
  const fields = [
    ["Name", with_offers(text("name", "", "live"), aliases.map((a) => a.Name))],
    ["Version", choice("version", numbers)],
    ["Additional version", choice("other", [["", "none"], ...numbers.filter((n) => n !== "$LATEST")])],
    ["Weight", Object.assign(number("share", 10), { step: "any" }), "Percentage of invocations that go to the additional version"],
  ];
  const save = async (f) => {
    const Name = f.name.value.trim();
    if (!/^(?!\d+$)[\w-]+$/.test(Name)) throw new Error(`“${Name}” is not a valid alias ${NAME_RULES.name}.`);
    const weights = f.other.value ? { [f.other.value]: filled_number({ label: "Weight", value: f.share.value }) / 100 } : {};
    const body = { FunctionVersion: f.version.value, RoutingConfig: { AdditionalVersionWeights: weights } };
    const shown = aliases.find((a) => a.Name === Name);
    if (shown) await put_revision(alias_path(name, Name), body, shown.RevisionId);
    else await ask("POST", `${lambda}${enc(name)}/aliases`, { Name, ...body });
    await live();
    return `${shown ? "Updated" : "Created"} the alias ${Name}.`;
  };
  return draft_form(`${name} alias`, fields, "Save alias", save);
}

function versions_view() {
  const name = state.name;
  const version_row = (v) => keyed_tr(v.Version, mono(v.Version), el("td", { className: "long" }, v.Description), td(v.LastModified.slice(0, 19).replace("T", " ")));
  const alias_row = (a) => {
    const remove = careful("Remove", () => remove_alias(name, a), `Remove the alias ${name}:${a.Name}, which points to ${alias_target(a)}?`);
    return keyed_tr(a.Name, mono(a.Name), td(alias_target(a)), td(a.Description), td(remove));
  };
  const no_aliases = "No aliases yet. An alias is a named pointer to a version. Publish a version, then create an alias below.";
  const content = ({ versions, aliases }) =>
    el(
      "div",
      { className: "two" },
      el("section", {}, h2("Versions"), rows("versions", versions.toReversed().map(version_row)), h2("Publish a new version"), publish_form(name, versions)),
      el(
        "section",
        {},
        h2("Aliases"),
        aliases.length > 0 ? rows("aliases", aliases.map(alias_row)) : quiet(no_aliases),
        h2("Create or update an alias"),
        alias_form(name, versions, aliases),
      ),
    );
  return polled_section("Versions and aliases", () => load_versions(name), content);
}
