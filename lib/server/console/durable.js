// durable.js - shows durable executions: a timeline of their operations, and the callbacks that are waiting for a response.

const KINDS = { Step: "step", Wait: "wait", Callback: "callback", ChainedInvoke: "invoke", Context: "child" };
const execution_path = (arn) => "/2025-12-01/durable-executions/" + enc(arn);
const execution_tone = (status) => ({ SUCCEEDED: "good", RUNNING: "warn", PAUSING: "warn", PAUSED: "warn" })[status] ?? "bad";

async function history_of(arn) {
  const all = [];
  for (let marker = ""; marker !== undefined; ) {
    const page = await get(`${execution_path(arn)}/history?IncludeExecutionData=false&MaxItems=1000&Marker=${marker}`);
    all.push(...page.Events);
    marker = page.NextMarker;
  }
  return all;
}

// What a history says of its operations, in the order of their start; times are in milliseconds.
function operations_of(events) {
  const all = new Map();
  for (const e of events) {
    const kind = Object.keys(KINDS).find((k) => e.EventType.startsWith(k)),
      at = e.EventTimestamp * 1000,
      details = e[e.EventType + "Details"] ?? {};
    if (!kind) continue;
    if (!all.has(e.Id)) all.set(e.Id, { id: e.Id, name: e.Name, kind: KINDS[kind], parent: all.get(e.ParentId), start: at, inside: [], events: [] });
    const o = all.get(e.Id),
      what = e.EventType.slice(kind.length),
      delay = details.RetryDetails?.NextAttemptDelaySeconds ?? 0,
      wait = what === "Started" ? (details.Duration ?? details.Timeout ?? 0) : delay;
    if (o.events.push(e.EventId) === 1) o.parent?.inside.push(o);
    o.is_open = what === "Started" || delay > 0;
    o.is_again = delay > 0;
    o.state = { Succeeded: "done", TimedOut: "timed out" }[what] ?? what.toLowerCase();
    o.end = o.is_open ? null : at;
    o.due = o.is_open && wait ? at + wait * 1000 : null;
    o.attempt = details.RetryDetails?.CurrentAttempt ?? o.attempt;
    o.callback = details.CallbackId ?? o.callback;
  }
  const list = [...all.values()];
  for (const o of list.toReversed()) // a child is open for as long as what is in it
    if (o.parent && o.is_open) o.parent.last = Math.max(o.parent.last ?? 0, o.last ?? 0, o.due ?? 0);
  return list;
}

// Opens the dialog that completes a callback.
function answer_callback(o) {
  const text = el("textarea", { id: "result", name: "result", value: "null", spellcheck: false, ariaLabel: "Result or error message" }),
    path = "/2025-12-01/durable-execution-callbacks/" + enc(o.callback);
  const give = (how, body) => async () => {
    await submit_drafts(dialog, () => ask("POST", path + how, body()));
    dialog.close();
    await live();
  };
  const dialog = el(
    "dialog",
    {
      id: "answering",
      ariaLabel: "Complete a callback",
      onclose() {
        this.remove();
      },
    },
    h2(o.name ?? "Callback"),
    text,
    line(
      button("Send success", give("/succeed", () => text.value), { className: "main" }),
      button("Send failure", give("/fail", () => ({ ErrorType: "Error", ErrorMessage: text.value }))),
      plain("Close", () => dialog.close()),
    ),
  );
  document.body.append(with_drafts(`callback ${o.callback}`, dialog));
  dialog.showModal();
}

// Operations in their order. Of very many those that had ended first are folded in: what happens now is behind them.
function bars(arn, all, from, to, depth) {
  const first = all.findIndex((o) => o.is_open),
    n = Math.min(all.length - 20, first < 0 ? Infinity : first),
    show = (o) => bar_of(arn, o, from, to, depth);
  return [n > 50 && el("details", {}, el("summary", {}, plural(n, "earlier operation")), all.slice(0, n).map(show)), all.slice(n > 50 ? n : 0).map(show)];
}

// One operation: a line with its bar, and below it, when it is opened, what it got and gave, and its children.
function bar_of(arn, o, from, to, depth) {
  const now = o.end ?? state.clock.now_ms,
    percent = (ms) => Math.min(100, Math.max(0, ((ms - from) / (to - from || 1)) * 100));
  const bar = (className, start, end) => {
    const i = el("i", { className });
    i.style.left = `${Math.min(percent(start), 99)}%`;
    i.style.width = `${percent(end) - percent(start)}%`;
    return i;
  };
  // where there is no room a name loses its middle: many end in a number
  const label = o.name ?? o.kind,
    end = label.search(/[-\w]{0,8}$/);
  const name = el("span", { className: o.inside.length > 0 ? "mono folder" : "mono", title: o.name ?? o.id }, el("span", {}, label.slice(0, end)), label.slice(end));
  name.style.paddingLeft = `${depth * 9}px`;
  const said = !o.is_open
    ? `${o.state === "done" ? "" : o.state + ", "}${span(o.end - o.start)}`
    : o.due
      ? `${o.is_again ? "failed, retry at" : "until"} ${instant(o.due)}`
      : "open";
  const inside = o.inside;
  const load = async (data) => {
    const pages = o.events.slice(-9).map((n) => ask_text("GET", `${execution_path(arn)}/history?MaxItems=1&Marker=${n}`)),
      found = (await Promise.all(pages)).map(read_exact).map(({ Events: [e] }) => e[e.EventType + "Details"]);
    const texts = found.flatMap((d) => [d?.Input, d?.Result, d?.Error]).flatMap((d) => (d?.Payload === undefined ? [] : [d.Payload]));
    data.is_loaded = true;
    fill(
      data,
      texts.length === 0 && inside.length === 0 && quiet("This operation has no input or result."),
      texts.map((t) => payload_block(typeof t === "string" ? t : JSON.stringify(t))),
    );
  };
  return el(
    "details",
    {
      className: "operation",
      "data-key": o.id,
      ontoggle() {
        const data = $("[data-lazy]", this);
        if (this.open && !data.is_loaded) attempt(data, load);
      },
    },
    el(
      "summary",
      {},
      name,
      el(
        "span",
        { className: "track" },
        bar(o.is_open ? "open" : o.state === "done" ? o.kind : "failed", o.start, now),
        o.is_open && bar("later", now, Math.max(o.due ?? 0, o.last ?? 0)),
      ),
      small(o.kind, inside.length > 0 && ` of ${inside.length}`, o.attempt > 1 && `, attempt ${o.attempt}`, " · ", said),
    ),
    el("div", { "data-lazy": "", "data-key": o.events.length }), // a new event of the operation has it loaded again
    bars(arn, inside, from, to, depth + 1),
  );
}

async function load_execution(arn) {
  const execution = await get(execution_path(arn) + "?IncludeExecutionData=false");
  const events = await history_of(arn); // afterwards, so that it is complete if the execution has ended
  const last_type = events.at(-1).EventType;
  const may_have_error = /InvocationC|Failed|Stopped/.test(last_type);
  const last = may_have_error && (await get(`${execution_path(arn)}/history?ReverseOrder=true&MaxItems=1`)).Events[0];
  const is_over = execution.EndTimestamp !== undefined;
  return { execution, events, failure: last?.[last_type + "Details"]?.Error?.Payload, is_over, now: !is_over && state.clock.now_ms };
}

function execution_content(arn, { execution: x, events, failure, is_over }) {
  const all = operations_of(events);
  const from = x.StartTimestamp * 1000;
  const change = (how) => action("POST", execution_path(arn) + how);
  if (is_over) for (const o of all) if (o.is_open) Object.assign(o, { is_open: false, state: "left open", end: x.EndTimestamp * 1000 });
  const to = is_over ? x.EndTimestamp * 1000 : Math.max(state.clock.now_ms, ...all.map((o) => o.due ?? 0));
  const callback_line = (o) =>
    el(
      "p",
      { className: "row", "data-key": o.callback },
      el("span", {}, el("bdi", {}, o.name ?? "A callback"), " is waiting for a result"),
      button("Send result", () => answer_callback(o), { className: "answer" }),
    );
  return [
    line(
      el("b", { className: execution_tone(x.Status), id: "status" }, x.Status),
      !arn.endsWith("/" + x.DurableExecutionName) && x.DurableExecutionName,
      small(`${instant(from)} UTC, ${is_over ? "took" : "running for"} ${span((is_over ? to : state.clock.now_ms) - from)}`),
      !is_over && [
        x.Status === "RUNNING" ? button("Pause", change("/pause")) : button("Resume", change("/resume")),
        careful("Stop", change("/stop"), `Stop the execution ${x.DurableExecutionName}? It cannot be resumed.`),
      ],
    ),
    failure && el("p", { className: "error" }, `${is_over ? "" : "The last invocation failed and will be retried: "}${[failure.ErrorType, failure.ErrorMessage].filter(Boolean).join(": ")}`),
    all.filter((o) => o.is_open && o.callback).map(callback_line),
    bars(arn, all.filter((o) => !o.parent), from, to, 0),
  ];
}

function execution_detail(arn) {
  const section = el("section", { id: "execution", ariaLabel: "Execution" });
  const show = (data) => {
    fill(section, execution_content(arn, data));
    for (const operation of section.querySelectorAll(".operation[open]")) operation.ontoggle();
  };
  return polled(section, () => (section.data?.is_over ? section.data : load_execution(arn)), show);
}

const EXECUTIONS_SHOWN = 100;
const execution_id = (x) => x.DurableExecutionArn.split("/").at(-1);
const load_executions = (name) => get(own + "executions?function=" + enc(name));

// The executions of a function, for the Events view. It is empty for a function that has none.
function executions_section(name) {
  const row = (x) =>
    keyed_tr(
      x.DurableExecutionArn,
      mono(el("a", { href: `#/${name}/events/${execution_id(x)}` }, x.DurableExecutionName)),
      el("td", { className: execution_tone(x.Status) }, x.Status),
      td(instant(x.StartTimestamp * 1000)),
      td(x.EndTimestamp && `took ${span((x.EndTimestamp - x.StartTimestamp) * 1000)}`),
    );
  const content = ({ Executions: all, Total }) =>
    Total > 0 && [
      h2(plural(Total, "execution")),
      rows("executions", heading_row("Execution", "Status", "Started", ""), all.slice(0, EXECUTIONS_SHOWN).map(row)),
      first_only(EXECUTIONS_SHOWN, Total),
    ];
  return polled_section("Executions", () => load_executions(name), content);
}
