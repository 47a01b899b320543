// events.js - the Events view. It lists a function's pending and finished asynchronous events, and shows one of them in detail.

const ENDS = { succeeded: "good", delivered: "bad", dropped: "bad" };

// One event, kept up to date: its attempts, and what can be done with it.
function event_detail(id) {
  const at = lively(el("section", { id: "detail", ariaLabel: "Event" }), async () => {
    const lines = state.journal.filter((l) => l.id === id).reverse();
    const is_event = lines.some((l) => l.step === "accepted") || !lines.some((l) => l.step === "start");
    const o = is_event ? await get(own + "outcomes/" + id) : null,
      has_failed = o && /delivered|dropped/.test(o.State);
    const cancel = async () => {
      await ask("DELETE", own + "events/" + id);
      await live();
      await at.news();
    };
    const again = async () => {
      const fresh = await ask("POST", own + `events/${id}/redrive`);
      location.hash = `#/${state.name}/events/${fresh.RequestId}`;
    };
    fill(
      at,
      o &&
        line(
          el("b", { className: ENDS[o.State] ?? "warn", id: "outcome" }, o.State),
          o.Condition,
          has_failed && o.DropReason !== "none" && ` ${o.DropReason}`,
          small(plural(o.Starts, "attempt")),
          o.State === "waiting" && button("Cancel", cancel),
          has_failed && button("Redrive", again),
        ),
      o?.Attempts.length > 0 &&
        el(
          "table",
          {},
          tr(["Attempt", "Started", "Duration"].map((t) => el("th", {}, t))),
          o.Attempts.map((a, i) => tr(td(`${i + 1}.`), td(instant(a.StartMs)), td(a.EndMs ? span(a.EndMs - a.StartMs) : "running"))),
        ),
      lines.length > 0 &&
        el(
          "details",
          { open: !o },
          el("summary", {}, plural(lines.length, "journal line")),
          el(
            "table",
            { className: "mono" },
            lines.map((l) => tr(td(instant(Date.parse(l.at))), td(l.step), td(l.why))),
          ),
        ),
      o?.Record && [h2("Invocation record for the destination"), el("pre", { tabIndex: 0 }, JSON.stringify(o.Record, null, 2))],
    );
  });
  at.news();
  return at;
}

// What lies in the local queues that get a function's records and dead letters.
async function messages(name) {
  const [[ends], { Queues }] = await Promise.all([ends_of(name), get(own + "queues")]),
    there = Queues.map((q) => q.Name);
  const names = new Set(
    ends
      .map((e) => e[1].split(":"))
      .filter((a) => a[2] === "sqs" && there.includes(a[5]))
      .map((a) => a[5]),
  );
  return Promise.all(
    [...names].map(async (queue) => {
      const list = (await get(own + `queues/${queue}/messages`)).Messages;
      return [
        h2(`Queue ${queue}: ${plural(list.length, "message")}`),
        list
          .slice(0, 50)
          .map((m) =>
            el(
              "details",
              {},
              el("summary", {}, instant(+m.Attributes.SentTimestamp), " ", el("code", {}, m.Body.slice(0, 70))),
              el("pre", {}, pretty(expanded(m.Body)).slice(0, SHOWN)),
            ),
          ),
      ];
    }),
  );
}

async function events_view() {
  const name = state.name,
    path = own + "functions/" + enc(name);
  const link = (id) => mono(el("a", { href: `#/${name}/events/${id}` }, id));
  const waits = lively(el("section", { ariaLabel: "Pending events" }), async () => {
    const { Events: list } = await get(own + `events?function=${enc(name)}&max=200`),
      f = state.functions.find((g) => g.FunctionName === name);
    const durable = await executions(name, state.detail);
    const ended = state.journal.filter((l) => l.step in ENDS && l.fn.split(":")[0] === name).slice(0, 50);
    const is_paused = f?.IsPaused,
      busy = f ? f.Waiting + f.Running : 0,
      queued = await messages(name);
    const change = (method, target) => async () => {
      await ask(method, target);
      await functions();
      await live();
      await waits.news();
    };
    fill(
      waits,
      durable,
      el(
        "div",
        { className: "row" },
        h2(busy === 0 ? "No pending events" : `${plural(busy, "event")} in the queue`),
        button(is_paused ? "Resume" : "Pause", change("POST", path + (is_paused ? "/resume" : "/pause")), { className: "end" }),
        list.length > 0 && careful("Purge pending events", change("POST", path + "/purge")),
      ),
      is_paused && el("p", { className: "warn" }, "Paused: asynchronous events are queued, but do not run until you resume."),
      list.length > 0 &&
        rows(
          "waiting",
          tr(["Request ID", "State", "Next attempt", "Accepted", "Failures", "Payload"].map((t) => el("th", {}, t))),
          list.map((e) =>
            tr(
              link(e.RequestId),
              td(e.State),
              td(e.State === "waiting" && from_now(e.DueMs)),
              td(instant(e.AcceptedMs)),
              td(`${e.FunctionFailures} ×`),
              td(size(e.PayloadBytes)),
              td(e.State === "waiting" && plain("Cancel", change("DELETE", own + "events/" + e.RequestId))),
            ),
          ),
        ),
      h2("Finished events"),
      ended.length > 0
        ? rows(
            "ended",
            ended.map((l) =>
              tr(
                link(l.id),
                el("td", { className: ENDS[l.step] }, l.step),
                td(l.why),
                td(instant(Date.parse(l.at))),
                td(ENDS[l.step] === "bad" && plain("Redrive", change("POST", own + `events/${l.id}/redrive`))),
              ),
            ),
          )
        : quiet(
            "No events have finished recently. Invoke the function asynchronously or fire a trigger. You can redrive failed events from here.",
          ),
      queued,
    );
  });
  await waits.news();
  const event = state.detail && event_detail(state.detail),
    is_execution = $("#execution", waits);          // its event is of less interest
  return [
    event && el("h2", { className: "mono" }, state.detail),
    !is_execution && event,
    waits,
    is_execution && el("details", {}, el("summary", {}, "Invocation details: attempts, journal and destination record"), event),
  ];
}
