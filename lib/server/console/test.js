// test.js - the Test view. It invokes a function with an event that the user edits, and shows the response and earlier invocations.

const FIRST_EVENT = '{\n  "key": "value"\n}';
const INVOCATION_TYPES = [
  ["RequestResponse", "Synchronous (RequestResponse)"],
  ["Event", "Asynchronous (Event)"],
  ["DryRun", "Validate only (DryRun)"],
];

// ---- invoking

const RUNS_KEPT = 50;
const runs = new Map(); // by function, newest first
const runs_of = (name) => runs.get(name) ?? [];

// Invoke returns the last 4 KB of the log, less the rest of a character that was cut.
const LOG_TAIL_BYTES = 4096 - 3;

function result_of(response, kind) {
  if (!response.ok) return "rejected";
  if (response.headers.get("X-Amz-Function-Error")) return "failed";
  return kind === "Event" ? "accepted" : "succeeded";
}

async function run(name, { qualifier, kind, payload }) {
  const started = performance.now();
  const headers = { "X-Amz-Invocation-Type": kind };
  if (kind === "RequestResponse") headers["X-Amz-Log-Type"] = "Tail";
  const response = await send("POST", `${lambda}${enc(name)}/invocations?Qualifier=${enc(qualifier)}`, payload, headers);
  const body = new Uint8Array(await response.arrayBuffer());
  const log = from_base64(response.headers.get("X-Amz-Log-Result") ?? "");
  const it = {
    key: unique_key(),
    kind,
    qualifier,
    payload,
    body,
    at: state.clock.now_ms,
    ms: performance.now() - started,
    status: response.status,
    result: result_of(response, kind),
    id: response.headers.get("x-amzn-RequestId"),
    execution: response.headers.get("X-Amz-Durable-Execution-Arn"),
    log: new TextDecoder().decode(log),
    is_log_cut: log.length >= LOG_TAIL_BYTES,
    version: response.headers.get("X-Amz-Executed-Version") ?? qualifier,
  };
  runs.set(name, [it, ...runs_of(name)].slice(0, RUNS_KEPT));
  return it;
}

const tone = (said) => (/fail|refused|rejected|dropped|error/.test(said) ? "bad" : /succeeded|accepted/.test(said) ? "good" : "warn");

function response_content(name, it) {
  const onclick = () => (invocation_filter.request = it.id);
  const whole_log = el("a", { href: `#/${name}/invocations`, onclick }, "Invocations");
  return [
    payload_block(it.body, { id: "answer", ariaLabel: "Response" }),
    h2("Log"),
    it.is_log_cut && el("p", { id: "log-cut", className: "warn" }, "The log is truncated: Invoke returns only its last 4 KB. ", whole_log, " has all of it."),
    log_block(it.log || "The function wrote no log output.", { id: "log" }),
  ];
}

function progress_section(name, it) {
  const section = it.execution ? execution_detail(it.execution) : event_detail(name, it.id);
  section.poll();
  return section;
}

function show_run(at, name, it) {
  const status = el(
    "p",
    { className: "row", role: "status" },
    el("b", { className: tone(it.result), id: "said" }, it.result[0].toUpperCase() + it.result.slice(1)),
    el("span", { className: "mute" }, `${it.status} · ${it.ms.toFixed(1)} ms · ${it.version}`),
    el("code", { className: "mute" }, it.id),
    it.body.length > 0 && download_button("Response", it.body),
  );
  const is_queued = it.result === "accepted";
  fill(at, el("div", { "data-key": unique_key() }, status, is_queued ? progress_section(name, it) : response_content(name, it)));
}

// ---- samples and saved events

const SAVED_EVENTS = "lambdainvoke.events";
const saved_events = () => new Map(Object.entries(read(localStorage.getItem(SAVED_EVENTS)) ?? {}));

// An undefined text deletes the event.
function store_event(label, text) {
  localStorage.setItem(SAVED_EVENTS, JSON.stringify({ ...Object.fromEntries(saved_events()), [label]: text }));
}

let loaded_event;
// Puts a text into the editor. It asks first if the editor has the only copy of what the person has typed.
async function load_into(event, name, text) {
  const copies = [text, "", FIRST_EVENT, loaded_event, ...saved_events().values(), ...runs_of(name).map((it) => it.payload)];
  if (!copies.includes(event.value) && !(await confirmed("Replace the event that you have typed? It was neither saved nor invoked.", "Replace"))) return false;
  type_into(event, text);
  loaded_event = event.value;
  return true;
}

async function sample_row(name, event) {
  const row = el("div", { className: "row", id: "events" });
  let chosen = "";
  const load = async () => {
    state.samples ??= (await get(own + "samples")).Samples;
    const labels = [...saved_events().keys()].sort();
    return { labels, label: labels.find((each) => "k/" + each === chosen) };
  };
  async function choose(select) {
    const wanted = select.value;
    try {
      const text = wanted.startsWith("k/") ? saved_events().get(wanted.slice(2)) : wanted && (await ask_text("GET", own + "samples/" + wanted));
      if (text === undefined) throw new Error("That event has been deleted in another tab.");
      if (!wanted || (await load_into(event, name, text))) chosen = wanted;
    } finally {
      select.initial = select.value;
      await row.refresh();
    }
  }
  const option = (value, text) => el("option", { value, selected: value === chosen }, text);
  const service_group = ([service, samples]) =>
    el("optgroup", { label: service }, samples.map((s) => option(`${enc(s.Service)}/${enc(s.Event)}`, `${s.Service} ${s.Event}`)));
  const forget = (label) => {
    store_event(label, undefined);
    return row.poll();
  };
  const show = ({ labels, label }) =>
    fill(
      row,
      el(
        "select",
        { id: "sample", ariaLabel: "Sample event", onchange: (e) => attempt(e.target, choose) },
        option("", "Load a sample event …"),
        labels.length > 0 && el("optgroup", { label: "Saved events" }, labels.map((each) => option("k/" + each, each))),
        [...Map.groupBy(state.samples, (s) => s.Service)].map(service_group),
      ),
      label !== undefined && careful("Delete saved event", () => forget(label), `Delete the saved event “${label}”?`),
    );
  await polled(row, load, show).poll();
  return row;
}

function save_row(event, samples) {
  const field = el("input", { name: "label", placeholder: "Save as", ariaLabel: "Save as", size: 18, maxLength: 60, autocomplete: "off" });
  async function save(place) {
    const label = field.value.trim();
    const text = event.value;
    if (!label) throw new Error("Enter a name for the event.");
    const is_taken = ![undefined, text].includes(saved_events().get(label));
    if (is_taken && !(await confirmed(`Replace the saved event “${label}”?`, "Replace"))) return;
    store_event(label, text);
    await samples.poll();
    show_done(place, "Saved in this browser.");
  }
  return el("div", { className: "row" }, field, button("Save event", save));
}

// ---- the view

function runs_section(name, show, invoke) {
  const row = (it) =>
    keyed_tr(
      it.key,
      td(instant(it.at)),
      el("td", { className: tone(it.result) }, it.result),
      td(`${it.kind} · ${it.qualifier}`),
      td(`${it.ms.toFixed(1)} ms`),
      mono(it.payload.slice(0, 60)),
      td(plain("Show", () => show(it)), plain("Invoke again", () => invoke(it))),
    );
  const content = (keys) => keys.length > 0 && [h2("Recent invocations"), rows("runs", runs_of(name).map(row))];
  return polled_section("Recent invocations", async () => runs_of(name).map((it) => it.key), content);
}

async function test_view() {
  const name = state.name;
  const scope = `${name} test`;
  const event = editor("  ", { id: "event", name: "event", ariaLabel: "Event, JSON", value: FIRST_EVENT });
  const out = el("section", { ariaLabel: "Response" });
  const controls = el("div", { className: "row", "data-draft": scope });

  async function invoke(request) {
    const hint = quiet("No response yet. To see what a durable function is waiting for, open ", el("a", { href: `#/${name}/events` }, "Events"), ".");
    const timer = setTimeout(() => fill(out, hint), 1000);
    const it = await run(name, request).finally(() => {
      clearTimeout(timer);
      hint.remove();
    });
    show_run(out, name, it);
    live();
  }
  async function show(it) {
    show_run(out, name, it);
    await load_into(event, name, it.payload);
  }
  const chosen = (field) => $(`[name=${field}]`, controls).value;
  const show_controls = (versions) =>
    fill(
      controls,
      button("Invoke", () => invoke({ qualifier: chosen("qualifier"), kind: chosen("kind"), payload: event.value }), { className: "main", id: "go", title: "Ctrl+Enter" }),
      choice("kind", INVOCATION_TYPES, undefined, { ariaLabel: "Invocation type" }),
      choice("qualifier", versions, undefined, { ariaLabel: "Version or alias" }),
    );

  polled(controls, () => qualifiers(name), show_controls);
  const [samples, past] = await Promise.all([sample_row(name, event), runs_section(name, show, invoke), controls.poll()]);
  if (runs.has(name)) show_run(out, name, runs_of(name)[0]);
  else out.append(quiet("The response and the log appear here. Write an event or load a sample, then press Ctrl+Enter."));
  return [el("div", { className: "two" }, with_drafts(scope, el("section", {}, controls, event, samples, save_row(event, samples))), out), past];
}
