// events.js - the Events view. It lists a function's pending, failed and recently finished asynchronous events, and shows one in detail.

const ENDS = { succeeded: "good", delivered: "bad", dropped: "bad" };
const event_link = (name, id) => mono(el("a", { href: `#/${name}/events/${id}` }, id));
const cancel_button = (id) => careful("Cancel", action("DELETE", own + "events/" + id), `Cancel the event ${id}? It will not run, and cannot be redriven.`);

// ---- one event

// The journal also links to synchronous invocations, which have no outcome.
async function load_event(id) {
  const lines = state.journal.filter((l) => l.id === id).reverse();
  const is_event = lines.some((l) => l.step === "accepted") || !lines.some((l) => l.step === "start");
  if (!is_event) return { lines };
  try {
    return { lines, text: await ask_text("GET", own + "outcomes/" + id) };
  } catch (error) {
    if (error.status !== 404) throw error;
    return { lines, is_forgotten: true };
  }
}

// The record is the last member of an outcome. It is cut from the text, so that it stays as it was sent.
const record_in = (text) => text.slice(text.indexOf('"Record":') + '"Record":'.length, text.lastIndexOf("}"));

function outcome_content(name, id, text) {
  const o = read(text);
  const redrive = async () => {
    const { RequestId } = await ask("POST", own + `events/${id}/redrive`);
    await live();
    location.hash = `#/${name}/events/${RequestId}`;
  };
  const attempt_row = (a, i) => tr(td(`${i + 1}.`), td(instant(a.StartMs)), td(a.EndMs ? span(a.EndMs - a.StartMs) : "running"));
  return [
    line(
      el("b", { className: ENDS[o.State] ?? "warn", id: "outcome" }, o.State),
      o.Condition,
      ENDS[o.State] === "bad" && o.DropReason !== "none" && ` ${o.DropReason}`,
      small(plural(o.Starts, "attempt")),
      o.State === "waiting" && cancel_button(id),
      o.IsStored && button("Redrive", redrive),
    ),
    o.Attempts.length > 0 && el("table", {}, heading_row("Attempt", "Started", "Duration"), o.Attempts.map(attempt_row)),
    o.Record && [h2("Invocation record for the destination", download_button("Record", record_in(text))), payload_block(record_in(text))],
  ];
}

function event_detail(name, id) {
  const section = el("section", { id: "detail", ariaLabel: "Event" });
  const journal_row = (l) => keyed_tr(l.seq, td(instant(Date.parse(l.at))), td(l.step), td(l.why));
  const show = ({ lines, text, is_forgotten }) =>
    fill(
      section,
      is_forgotten && quiet("The server has no record of this event's attempts. It has them only for recent events."),
      text && outcome_content(name, id, text),
      lines.length > 0 &&
        el("details", { open: !text }, el("summary", {}, plural(lines.length, "journal line")), el("table", { className: "mono" }, lines.map(journal_row))),
    );
  return polled(section, () => load_event(id), show);
}

// ---- pending events

const PENDING_SHOWN = 200;

// Cancels the events that the person has seen, and none that arrive while the dialog is open. An event that has started is left to run.
async function cancel_all(events) {
  let n_left = 0;
  for (const { RequestId } of events) {
    await ask("DELETE", own + "events/" + RequestId).catch((error) => {
      if (error.status !== 404 && error.status !== 409) throw error;
      n_left++;
    });
  }
  await live();
  if (n_left > 0) throw new Error(`${n_left} of the ${plural(events.length, "event")} had started or finished, and could not be purged.`);
}

function purge_button(name, events, n_waiting) {
  const waiting = events.filter((e) => e.State === "waiting");
  const label = "Purge pending events";
  if (waiting.length === 0) return undefined;
  if (events.length < PENDING_SHOWN) return careful(label, () => cancel_all(waiting), `Discard ${plural(waiting.length, "pending event")} of ${name}?`);
  const question = `Discard all pending events of ${name}? It has ${n_waiting.toLocaleString("en")} now. Those that arrive before you confirm are discarded too.`;
  return careful(label, action("POST", `${own}functions/${enc(name)}/purge`), question);
}

function pending_section(name) {
  const load = async () => {
    const { Events } = await get(own + `events?function=${enc(name)}&max=${PENDING_SHOWN}`);
    const { IsPaused, Waiting = 0, Running = 0 } = find_function(name) ?? {};
    const total = Events.length < PENDING_SHOWN ? Events.length : Math.max(Events.length, Waiting + Running);
    return { events: Events.map((e) => ({ ...e, next: from_now(e.DueMs) })), is_paused: IsPaused, n_waiting: Waiting, total };
  };
  const row = (e) =>
    keyed_tr(
      e.RequestId,
      event_link(name, e.RequestId),
      td(e.State, e.Qualifier && small(` for ${e.Qualifier}`)),
      td(e.State === "waiting" && e.next),
      td(instant(e.AcceptedMs)),
      td(`${e.FunctionFailures} ×`),
      td(size(e.PayloadBytes)),
      td(e.State === "waiting" && cancel_button(e.RequestId)),
    );
  const content = ({ events, is_paused, n_waiting, total }) => [
    el(
      "div",
      { className: "row" },
      h2(total === 0 ? "No pending events" : `${plural(total, "event")} in the queue`),
      button(is_paused ? "Resume" : "Pause", action("POST", `${own}functions/${enc(name)}/${is_paused ? "resume" : "pause"}`), { id: "pause", className: "end" }),
      purge_button(name, events, n_waiting),
    ),
    is_paused && el("p", { className: "warn" }, "Paused: asynchronous events are queued, but do not run until you resume."),
    total > 0 && rows("waiting", heading_row("Request ID", "State", "Next attempt", "Accepted", "Failures", "Payload"), events.map(row)),
    first_only(PENDING_SHOWN, total),
  ];
  return polled_section("Pending events", load, content);
}

// ---- failed and finished events

function failed_row(name, e, exists) {
  return keyed_tr(
    e.RequestId,
    exists ? event_link(name, e.RequestId) : mono(e.RequestId),
    td(instant(e.FailedMs)),
    td(plural(e.Starts, "attempt"), e.Qualifier && small(` for ${e.Qualifier}`)),
    el("td", { className: "long bad" }, [e.ErrorType, e.ErrorMessage].filter(Boolean).join(": ")),
    td(size(e.PayloadBytes)),
    td(exists && plain("Redrive", action("POST", own + `events/${e.RequestId}/redrive`))),
  );
}

// The failed events come from the store, one page at a time. A page that has become empty gives way to the one before it.
async function failed_section(name) {
  const exists = Boolean(find_function(name));
  const markers = [];
  async function load() {
    const page = await get(`${own}functions/${enc(name)}/failed?marker=${enc(markers.at(-1) ?? "")}`);
    if (page.Events.length > 0 || markers.length === 0) return { ...page, has_newer: markers.length > 0 };
    markers.pop();
    return load();
  }
  const turn_page = (change) => () => {
    change();
    return section.poll();
  };
  const content = ({ Events, NextMarker, has_newer }) =>
    Events.length > 0 && [
      h2("Failed events"),
      !exists && quiet("To redrive them, create the function again."),
      rows("failed", heading_row("Request ID", "Failed", "Attempts", "Error", "Payload"), Events.map((e) => failed_row(name, e, exists))),
      (has_newer || NextMarker) &&
        line(
          button("Newer", turn_page(() => markers.pop()), { id: "newer", disabled: !has_newer }),
          button("Older", turn_page(() => markers.push(NextMarker)), { id: "older", disabled: !NextMarker }),
        ),
    ];
  const section = await polled_section("Failed events", load, content);
  return section;
}

const FINISHED_SHOWN = 50;

function finished_section(name) {
  const load = async () => state.journal.filter((l) => l.step in ENDS && l.fn.split(":")[0] === name).slice(0, FINISHED_SHOWN);
  const row = (l) => keyed_tr(l.seq, event_link(name, l.id), el("td", { className: ENDS[l.step] }, l.step), td(l.why), td(instant(Date.parse(l.at))));
  const content = (lines) => [
    h2("Recently finished events"),
    lines.length > 0 ? rows("ended", lines.map(row)) : quiet("No events have finished recently. Invoke the function asynchronously or fire a trigger."),
  ];
  return polled_section("Finished events", load, content);
}

// ---- the local queues that get a function's invocation records and dead letters

const MESSAGES_SHOWN = 50;

async function load_queues(name) {
  const [destinations, { Queues }] = await Promise.all([load_destinations(name), get(own + "queues")]);
  const arns = new Set(destinations.map(({ arn }) => arn));
  const with_messages = async ({ Name, Messages: total }) => {
    const { Messages } = await get(own + `queues/${enc(Name)}/messages`);
    return { queue: Name, total, messages: Messages.slice(0, MESSAGES_SHOWN) };
  };
  return Promise.all(Queues.filter(({ Name }) => arns.has(ARN_OF_NAME.queue(Name))).map(with_messages));
}

function queues_section(name) {
  const message = (m) =>
    el(
      "details",
      { "data-key": m.MessageId },
      el("summary", {}, instant(+m.Attributes.SentTimestamp), " ", el("code", {}, m.Body.slice(0, 70))),
      nested_payload("Message", m.Body),
    );
  const queue_content = ({ queue, total, messages }) => [h2(`Queue ${queue}: ${plural(total, "message")}`), messages.map(message), first_only(MESSAGES_SHOWN, total)];
  return polled_section("Queues", () => load_queues(name), (queues) => queues.map(queue_content));
}

// ---- the view

// A durable execution comes before its event, which is collapsed at the end.
async function events_view() {
  const { name, detail: id } = state;
  const chosen = id && (await load_executions(name)).Executions.find((x) => execution_id(x) === id);
  const execution = chosen && execution_detail(chosen.DurableExecutionArn);
  const event = id && event_detail(name, id);
  const sections = [executions_section, pending_section, failed_section, finished_section, queues_section].map((section) => section(name));
  await Promise.all([...sections, execution && execution.poll(), event && event.poll()]);
  return [
    id && el("h2", { className: "mono" }, id),
    execution || event,
    await Promise.all(sections),
    execution && el("details", {}, el("summary", {}, "Invocation details: attempts, journal and destination record"), event),
  ];
}
