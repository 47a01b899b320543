// simulate.js - the form in the Triggers view that simulates a source event. It proposes an event that matches the trigger.

const PLACEHOLDERS = { text: "a", number: 1, array: [], object: {}, bool: false };
// An event for each common wildcard among the event types of S3.
const S3_EVENTS = { "ObjectCreated:*": "ObjectCreated:Put", "ObjectRemoved:*": "ObjectRemoved:Delete", "ObjectTagging:*": "ObjectTagging:Put", "ObjectRestore:*": "ObjectRestore:Post", "LifecycleExpiration:*": "LifecycleExpiration:Delete" };

// Returns a value that an event pattern accepts, if the pattern has a literal, a prefix or a suffix for it.
function example_for(pattern) {
  if (pattern === null || typeof pattern !== "object" || JSON.isRawJSON?.(pattern)) return pattern;
  if (!Array.isArray(pattern)) return Object.fromEntries(Object.entries(pattern).map(([key, inner]) => [key, example_for(inner)]));
  const [first] = pattern;
  const is_rule = first !== null && typeof first === "object" && !JSON.isRawJSON?.(first);
  return is_rule ? [first.prefix, first.suffix, PLACEHOLDERS.text].find((each) => typeof each === "string") : first;
}

function route_example(t) {
  const [method, path] = route_of(t);
  return { method: method === "ANY" ? "GET" : method, target: path.replace(/\{[^}]*\}/g, "1") };
}

// By kind: the members of a source event that do not have the name of the trigger's option.
const MATCHING_MEMBERS = {
  s3({ Options: { prefix = "", suffix = "", events = [] } }) {
    const type = events[0]?.replace(/^s3:/, "");
    return { key: `${prefix}example${suffix}`, eventName: S3_EVENTS[type] ?? type };
  },
  events({ Options: { pattern = {} } }) {
    const example = example_for(typeof pattern === "string" ? read_exact(pattern) : pattern);
    return { source: example.source ?? "a", detailType: example["detail-type"] ?? "a", detail: example.detail ?? {} };
  },
  alb: ({ Options: { path = "/" } }) => ({ method: "GET", target: path.replace(/[*?]/g, "1") }),
  "apigw-http": route_example,
  "apigw-rest": route_example,
};

function example_event(t) {
  const members = kind_of(t).occurrence.filter((m) => m.required || m.name in t.Options);
  const named = members.map((m) => [m.name, t.Options[m.name] ?? PLACEHOLDERS[m.type] ?? PLACEHOLDERS.text]);
  return JSON.stringify({ ...Object.fromEntries(named), ...MATCHING_MEMBERS[t.Kind]?.(t) }, null, 2);
}

function simulation_form(t) {
  const event = editor("  ", { id: "occurrence", name: "event", rows: 6, value: example_event(t) });
  const result = el("p", { role: "status" });
  const send_event = async () => {
    fill(result);
    const { Matched, Status, Body } = await ask("POST", own + "occur/" + t.Kind, event.value);
    result.className = Matched === 0 ? "warn" : "";
    fill(result, `${plural(Matched, "trigger")} matched.`, Status && ` Response: ${Status} ${Body}`);
    live();
  };
  const content = [
    h2(el("label", { htmlFor: event.id }, `Simulate an event from ${trigger_title(t)}`)),
    event,
    small(`Available fields: ${kind_of(t).occurrence.map((m) => m.name).join(", ")}.`),
    line(button("Send event", send_event, { className: "main" })),
    result,
  ];
  return with_drafts(`simulation ${t.Id}`, el("div", { "data-key": unique_key() }, content));
}
