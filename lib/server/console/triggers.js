// triggers.js - the Triggers view. It lists a function's triggers, and has the form that adds one, with a live preview.

const summary = (t) =>
  Object.entries(t.Options)
    .filter(([, v]) => typeof v !== "boolean" && v !== "")
    .map(([k, v]) => `${k} ${typeof v === "object" ? JSON.stringify(v) : v}`)
    .join(" · ");
const label_of = (kind) => state.kinds?.find((k) => k.kind === kind)?.label ?? kind;
const source_of = (t) => t.Options.expression || t.SourceArn.split(":").slice(5).join(":") || t.Id;

// The resources that a field can name, by "KIND.FIELD" or by the field alone.
const RESOURCE_TYPES = {
  "sqs.queue": ["queue"],
  "kinesis.stream": ["stream"],
  "dynamodb.stream": ["table"],
  "sns.topic": ["topic"],
  "msk.cluster": ["cluster"],
  "msk.topic": ["Kafka topic"],
  "sns.targetArn": ["queue"],
  "s3.targetArn": ["queue", "topic"],
  targetArn: ["queue", "topic", "stream"],
  topicArn: ["topic"],
  deadLetterArn: ["queue"],
  onFailureArn: ["queue", "topic"],
};
const types_of = (kind, f) => RESOURCE_TYPES[`${kind.kind}.${f.name}`] ?? RESOURCE_TYPES[f.name];
// The API has no default for these lists, but AWS's console ticks them.
const TICKED = { "s3.events": ["s3:ObjectCreated:*"] };

// The server's errors name an option, or a member of CreateEventSourceMapping. The form shows labels.
function with_labels(kind, message) {
  const find = (name) => kind.fields.find((f) => [f.name, MEMBERS[f.name]].some((n) => n?.toLowerCase() === name.toLowerCase()));
  return message.replace(/^\w+(?=: | must )|(?<= at ')\w+(?=')|(?<=^the option )\w+/g, (name) => find(name)?.label ?? name);
}

// Returns the input element for a field.
const LINES = { list: "one per line", keyvalue: "NAME=VALUE, one per line" };
function control(kind, f, versions) {
  const name = f.name,
    standard = f.default === undefined ? "" : String(f.default),
    required = f.required;
  if (f.type === "bool") return el("input", { name, type: "checkbox", checked: f.default === true, required });
  if (name === "qualifier") return choice(name, versions, standard);
  if (f.type === "list" && f.enum) {
    const ticked = TICKED[`${kind.kind}.${name}`] ?? f.default ?? [];
    return el(
      "div",
      { className: "many", role: "group", ariaLabel: f.label },
      f.enum.map((v) => el("label", {}, el("input", { name, type: "checkbox", value: v, checked: ticked.includes(v) }), v)),
    );
  }
  if (f.enum) return choice(name, f.required || f.default !== undefined ? f.enum : [["", "–"], ...f.enum], standard);
  if (f.type === "json" || f.type in LINES)
    return el("textarea", { name, required, spellcheck: false, rows: 3, placeholder: LINES[f.type] });
  return el("input", {
    name,
    required,
    type: f.type === "integer" ? "number" : "text",
    min: f.type === "integer" ? f.min : undefined,
    max: f.type === "integer" ? f.max : undefined,
    placeholder: f.type === "arn" ? `${types_of(kind, f) ? "name or " : ""}arn:…` : standard,
    spellcheck: false,
    autocomplete: "off",
  });
}
// Returns a field's value as JSON, or "" if it is left out.
function read_field(f, fields) {
  const at = fields[f.name],
    text = at.value?.trim() ?? "",
    quoted = JSON.stringify;
  const lines = () =>
    text
      .split("\n")
      .map((l) => l.trim())
      .filter(Boolean);
  if (f.type === "bool") return at.checked === (f.default === true) ? "" : String(at.checked);
  if (f.type === "list" && f.enum) {
    const picked = [...(at.length === undefined ? [at] : at)].filter((c) => c.checked).map((c) => c.value);
    return picked.length ? quoted(picked) : "";
  }
  if (text === "" || text === String(f.default)) return "";
  if (f.type === "list")
    return `[${lines()
      .map((l) => (typeof read(l) === "object" ? l : quoted(l)))
      .join()}]`;
  if (f.type === "keyvalue") return quoted(Object.fromEntries(lines().map((l) => [l.split("=")[0], l.split("=").slice(1).join("=")])));
  if (f.type === "integer") return text;
  if (f.type !== "json") return quoted(text);
  if (read(text) === undefined)
    throw new Error(`${f.label} is not valid JSON. ${f.help ? `Hint: ${f.help}` : "Strings need double quotes."}`);
  return text; // as it was written: numbers may be longer than a script can hold
}

// Returns the values of all fields by their names, as read_field does, with names completed to ARNs.
function read_fields(kind, fields, resources) {
  const value_of = (f) => {
    const json = read_field(f, fields),
      types = f.type === "arn" && types_of(kind, f);
    return json && types ? JSON.stringify(complete_arn(resources, types, f.label, JSON.parse(json))) : json;
  };
  return Object.fromEntries(kind.fields.map((f) => [f.name, value_of(f)]));
}

// Returns the labels of the required fields that are empty, in quotes, because a checkbox's label is a sentence. The server checks the fields
// that depend on another.
function list_missing(kind, form) {
  const is_filled = (e) => (e.type === "checkbox" ? e.checked : e.value.trim() !== "");
  const is_missing = (f) => f.required && !f.showIf && ![...form.elements].some((e) => e.name === f.name && is_filled(e));
  return kind.fields.filter(is_missing).map((f) => `“${f.label}”`);
}

function trigger_form(versions, resources) {
  const kinds = state.kinds,
    fields = el("div", { className: "form" });
  const help = el("section", { className: "help", ariaLabel: "Preview", ariaLive: "polite" });
  const pick = choice(
    "kind",
    kinds
      .filter((k) => !is_polled(k))
      .map((k) => [k.kind, k.label])
      .sort((a, b) => a[1].localeCompare(b[1])),
    "schedule",
  );
  pick.id = "kind";
  const polled = kinds.filter(is_polled).map((k) => el("option", { value: k.kind }, k.label));
  pick.append(el("optgroup", { label: "Event source mappings" }, polled));
  pick.value = trigger_form.kind ?? "schedule";
  let kind,
    turn = 0,
    timer = 0;
  const values = () => read_fields(kind, f_all.elements, resources);
  const body = () =>
    `{"Kind":${JSON.stringify(kind.kind)},"FunctionName":${JSON.stringify(state.name)},"ByForm":true,"Options":{${Object.entries(values())
      .filter((m) => m[1] !== "")
      .map((m) => `${JSON.stringify(m[0])}:${m[1]}`)
      .join()}}`;

  async function submit() {
    const missing = list_missing(kind, f_all);
    if (missing.length > 0) throw new Error(`Fill in the required fields: ${missing.join(", ")}.`);
    try {
      if (is_polled(kind)) await ask("POST", mappings, mapping_body(kind, values(), f_all.elements));
      else await ask("POST", own + "triggers", body() + "}");
    } catch (e) {
      throw new Error(with_labels(kind, e.message));
    }
    await draw();
  }
  async function preview() {
    const mine = ++turn,
      sample = f_all.elements.sample?.value.trim();
    const missing = list_missing(kind, f_all);
    let told;
    if (missing.length > 0) {
      fill(help, h2("Preview"), el("p", { className: "mute" }, `Fill in the required fields to see a preview: ${missing.join(", ")}.`));
      return;
    }
    try {
      if (is_polled(kind)) return fill(help, mapping_help(kind, mapping_body(kind, values(), f_all.elements)));
      told = await ask(
        "POST",
        own + "trigger-preview",
        body() + (sample ? `,"Sample":${read(sample) === undefined ? JSON.stringify(sample) : sample}}` : "}"),
      );
    } catch (e) {
      told = { error: e.message };
    }
    if (mine !== turn) return; // something newer was written meanwhile
    const next = told.schedule?.next,
      match = told.match;
    fill(
      help,
      h2("Preview"),
      told.isValid
        ? el(
            "p",
            {},
            `${kind.label} invokes ${state.name}${kind.invocationType === "Event" ? " asynchronously" : " synchronously"}.`,
          )
        : el("p", { id: "wrong", className: "warn" }, with_labels(kind, told.error ?? "")),
      kind.permission === "policy" &&
        told.isValid &&
        el("p", { className: "mute" }, `The function's resource policy will allow ${kind.principal} to invoke it.`),
      told.isValid && el("p", { className: "mute" }, `Retries after a failure: ${kind.retries}.`),
      next?.length > 0 && [
        h2("Next run times"),
        el(
          "ol",
          { className: "mono" },
          next.slice(0, 5).map((n) => el("li", {}, n.local.replace("T", " "))),
        ),
      ],
      match &&
        el(
          "p",
          { className: match.matches ? "good" : "warn" },
          match.matches
            ? "The sample matches."
            : `The sample does not match: ${match.key ?? match.field} ${match.why ?? match.error ?? ""}${match.wanted ? `, expected ${JSON.stringify(match.wanted)}` : ""}.`,
        ),
      told.command && [h2("Equivalent command"), el("pre", { id: "command" }, told.command), copy(() => told.command)],
    );
  }
  function show() {
    kind = kinds.find((k) => k.kind === pick.value);
    trigger_form.kind = kind.kind;
    $(".error", f_all)?.remove();
    const row = (f) => {
      const c = control(kind, f, versions),
        types = types_of(kind, f);
      if (c.name) c.id = "o-" + f.name;
      if (f.type === "bool") return el("div", { className: "wide" }, el("label", {}, c, f.label), f.help && small(f.help));
      return [
        el("label", { htmlFor: c.id }, f.label, f.required && el("span", { className: "mute" }, " *")),
        el(
          "div",
          {},
          c,
          types && offer(c, names_of(resources, types)),
          f.help && small(f.help),
          f.type === "date" && is_polled(kind) && small("For example 2026-01-01T12:00:00 (default time zone: UTC)"),
        ),
      ];
    };
    const first = kind.fields.filter((f) => f.required),
      rest = kind.fields.filter((f) => !f.required);
    const patterned = kind.fields.some((f) => /pattern$|filterPolicy/i.test(f.name) && f.type !== "list");
    const main = first.length ? first : rest.splice(0, 2);
    if (patterned) main.push(...rest.splice(0, rest.findIndex((f) => /pattern$|filterPolicy/i.test(f.name)) + 1));
    fill(fields);
    fill(
      fields,
      main.map(row),
      patterned && [
        el("label", { htmlFor: "o-sample" }, "Sample event"),
        el(
          "div",
          {},
          el("textarea", { name: "sample", id: "o-sample", spellcheck: false }),
          small("Used only to test the pattern; it is not saved"),
        ),
      ],
      el(
        "details",
        { className: "wide" },
        el("summary", {}, plural(rest.length, "more option")),
        el("div", { className: "form" }, rest.flatMap(row)),
      ),
    );
    preview();
  }
  const add = el("button", { className: "main", id: "add" }, "Add trigger");
  const f_all = el(
    "form",
    {
      className: "two",
      oninput(e) {
        if (e.target === pick) return;
        clearTimeout(timer);
        timer = setTimeout(preview, 120);
      },
      onsubmit(e) {
        e.preventDefault();
        attempt(add, submit);
      },
    },
    el("section", {}, el("div", { className: "form" }, el("label", { htmlFor: "kind" }, "Source"), el("div", {}, pick)), fields, line(add)),
    help,
  );
  f_all.noValidate = true; // the host says what is wrong, while it is being written
  pick.onchange = show;
  show();
  return f_all;
}

// Something happens at the source of a trigger: what, is written here.
function occurrence(t) {
  const members = kind_of(t).occurrence;
  const guess = Object.fromEntries(
    members
      .filter((m) => m.required || m.name in t.Options)
      .map((m) => [m.name, t.Options[m.name] ?? { text: "a", number: 1, array: [], object: {}, bool: false }[m.type] ?? "a"]),
  );
  const what = el("textarea", { id: "occurrence", spellcheck: false, rows: 4, value: JSON.stringify(guess, null, 2) }),
    told = el("p", { role: "status" });
  return [
    h2(el("label", { htmlFor: what.id }, `Simulate an event from ${label_of(t.Kind)}`)),
    what,
    small(`Available fields: ${members.map((m) => m.name).join(", ")}.`),
    line(
      button(
        "Send event",
        async () => {
          const answer = await ask("POST", own + "occur/" + t.Kind, what.value);
          told.textContent = `${plural(answer.Matched, "trigger")} matched.${answer.Status ? ` Response: ${answer.Status} ${answer.Body}` : ""}`;
          live();
        },
        { className: "main" },
      ),
    ),
    told,
  ];
}

const kind_of = (t) => state.kinds.find((k) => k.kind === t.Kind) ?? {};
function trigger_row(t, happen) {
  const path = own + "triggers/" + enc(t.Id),
    is_on = t.State === "ENABLED";
  return tr(
    mono(
      el("b", {}, `${label_of(t.Kind)} ${source_of(t)}`),
      el("br"),
      el("small", { title: t.Id }, summary(t)),
      t.Warning && el("p", { className: "warn" }, t.Warning),
      t.Partitions?.map(partition_line),
    ),
    td(is_on ? "enabled" : el("b", { className: "warn" }, "disabled")),
    td(
      `${t.Deliveries} sent`,
      t.Failures > 0 && el("span", { className: "bad" }, `, ${t.Failures} failed`),
      t.Dropped > 0 && el("span", { className: "bad" }, `, ${t.Dropped} records dropped`),
      t.LastResult && el("small", { title: instant(t.LastResultMs) }, ` ${t.LastResult}`),
    ),
    td(
      is_polled(kind_of(t))
        ? mapping_actions(t)
        : [
            kind_of(t).occurrence &&
              plain("Simulate event …", () => {
                fill(happen);
                fill(happen, occurrence(t));
                $("#occurrence").focus();
              }),
            plain(is_on ? "Disable" : "Enable", async () => {
              await ask("PUT", path, { State: is_on ? "DISABLED" : "ENABLED" });
              await draw();
            }),
            careful("Remove", async () => {
              await ask("DELETE", path);
              await draw();
            }),
          ],
    ),
  );
}

async function triggers_view() {
  const name = state.name,
    [versions, resources] = await Promise.all([qualifiers(name), load_resources()]),
    happen = el("section");
  const list = lively(el("section", { ariaLabel: "Triggers" }), async () => {
    const all = (await get(own + "triggers?FunctionName=" + enc(name))).Triggers;
    fill(
      list,
      all.length > 0
        ? rows(
            "triggers",
            all.map((t) => trigger_row(t, happen)),
          )
        : quiet(`${name} has no triggers yet. Add one below, such as a schedule, an S3 bucket or an API Gateway route.`),
    );
  });
  await list.news();
  return [list, happen, h2("Add a trigger"), trigger_form(versions, resources)];
}
