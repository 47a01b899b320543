// invocations.js - the Invocations view. It lists the recent invocations, and shows one request as a timeline of its invocations, messages,
// retries and deliveries, each with its payloads and its log.

const ALL = "@";

const CAUSES = { destination: "Destination", "function-url": "Function URL", rerun: "Run again" };
const STATUS_TONES = { success: "good", error: "bad", timeout: "bad", running: "warn" };
const resource_name = (arn) =>
  arn.startsWith("arn:")
    ? arn
        .split(":")
        .slice(5)
        .join(":")
        .replace(/\/stream\/.*/, "")
        .replace(/^(table|stream|rule|event-bus|function|log-group)[/:]/, "")
        .replace(/^[^/]*\/[^/]*\/([A-Z]+|\*)(\/.*)/, "$1 $2")
    : arn;
const short_resource = (arn) => cut_middle(without_hash(resource_name(arn)), NAME_WIDTH.list);
function cause_of(v, name_of = resource_name) {
  if (v.HttpRequest) return v.HttpRequest;
  if (v.Cause === "kafka" && v.Source?.includes("cluster/")) return `${label_of("msk")} ${v.Source.split("#").at(-1)}`;
  if (v.Cause) return `${CAUSES[v.Cause] ?? label_of(v.Cause)} ${name_of(v.Source ?? "")}`.trim();
  return v.InvocationType === "Event" ? "Asynchronous Invoke" : "Invoke";
}
// A function that returns an HTTP error has succeeded, but its client would not say so. The status therefore replaces "success".
function status_of(v) {
  const result = v.ErrorType ?? v.Status;
  if (!v.HttpStatus) return el("span", { className: STATUS_TONES[v.Status] }, result);
  const tone = { 4: "warn", 5: "bad" }[Math.floor(v.HttpStatus / 100)] ?? STATUS_TONES[v.Status];
  return el("span", { className: tone }, `HTTP ${v.HttpStatus}`, v.Status !== "success" && ` · ${result}`);
}
const lasted = (us) => (us < 1e4 ? `${(us / 1000).toFixed(1)} ms` : us < 1e7 ? `${Math.round(us / 1000)} ms` : span(us / 1000));
const request_link = (trace, id = "") => `#/${state.name}/invocations/${enc(trace)}/${id}`;

// ---- the list

const invocation_filter = { status: "", request: "" };

function invocation_row(v) {
  return keyed_tr(
    v.Id,
    td(el("a", { href: request_link(v.TraceId, v.Id) }, new Date(v.StartMs).toISOString().replace("T", " ").slice(0, 23))),
    mono(el("a", { href: request_link(v.TraceId, v.Id), tabIndex: -1, title: v.FunctionName }, short_function(v.FunctionName) + (v.Qualifier ? ":" + v.Qualifier : ""))),
    td(status_of(v)),
    td(cause_of(v), v.Attempt > 1 && small(` attempt ${v.Attempt}`)),
    td(el("code", { className: "mute", title: v.RequestId }, v.RequestId.slice(0, 8))),
    td(v.InitDurationUs > 0 && small("cold start · "), v.EndMs && lasted(v.DurationUs)),
  );
}

async function invocation_list() {
  const name = state.name === ALL ? "" : state.name,
    filter = invocation_filter;
  const query = () => `function=${enc(name)}&` + (filter.request ? `request=${enc(filter.request)}` : `status=${filter.status}`);
  const list = polled(
    el("section", { ariaLabel: "Invocations" }),
    () => get(own + "invocations?" + query()),
    ({ Invocations: all, Total, HistoryBytes }) =>
      fill(
        list,
        all.length > 0 &&
          rows(
            "invocations",
            heading_row("Started (UTC)", "Function", "Result", "Cause", "Request ID", ""),
            all.map(invocation_row),
          ),
        Total > all.length && quiet(`These are the newest ${all.length} of ${plural(Total, "invocation")} in the history.`),
        all.length === 0 &&
          quiet(
            HistoryBytes === 0
              ? "The history is off, because the setting history.bytes is 0."
              : filter.status || filter.request
                ? "No invocation in the history matches."
                : "No invocations yet. They appear here as soon as they start.",
          ),
      ),
  );
  const status = choice("status", [["", "All results"], ["failed", "Errors and timeouts"], ["success", "Successes"]], filter.status);
  const request = el("input", { type: "search", name: "request", placeholder: "Request ID", ariaLabel: "Request ID", maxLength: 40, size: 36, value: filter.request });
  status.ariaLabel = "Result";
  status.disabled = filter.request !== "";
  status.onchange = request.oninput = () => {
    Object.assign(filter, { status: status.value, request: request.value.trim() });
    status.disabled = filter.request !== "";
    list.poll();
  };
  await list.poll();
  return [el("div", { className: "row" }, status, request), permissions_section(), list];
}

// ---- payloads and logs

// `key` names a payload of a history entry, which has its bytes in base64 if they are not UTF-8.
function payload_section(entry, key) {
  const original = entry[key + "Base64"] ? from_base64(entry[key + "Base64"]) : entry[key];
  const note = entry[key + "IsTruncated"] && small(` truncated, also in the download; it has ${size(entry[key + "Bytes"])}`);
  return nested_payload(key, original, note);
}

async function show_invocation(at, v) {
  const path = own + "invocations/" + v.Id,
    d = await get(path).catch((error) => ({ error: error.message })),
    text = JSON.stringify(d);
  if (at.shown === text) return;
  at.shown = text;
  if (d.error) return fill(at, el("p", { className: "error" }, d.error));
  const again = async () => {
    location.hash = request_link((await ask("POST", path + "/rerun")).TraceId);
  };
  fill(
    at,
    line(
      button("Run again", again, { className: "rerun", title: `Invoke ${v.FunctionName} with this event` }),
      el("code", { className: "mute" }, d.RequestId),
      small(`version ${v.Version} · ${d.LogGroup}`),
    ),
    ...[...new Set(d.Findings)].map((finding) => el("p", { className: "error finding" }, finding)),
    el(
      "div",
      { className: "two" },
      payload_section(d, "Event"),
      d.Response === undefined ? el("section", {}, h2("Response"), quiet("The function is still running.")) : payload_section(d, "Response"),
    ),
    el("section", {}, h2("Log", d.LogIsTruncated && small(` truncated; it has ${size(d.LogBytes)}`)), log_block(d.Log)),
  );
}

// ---- the timeline

const STEP_TEXTS = {
  accepted: (s) => `Queued for ${short_function(s.FunctionName)}`,
  retry: (s) => `${short_function(s.FunctionName)} will be retried`,
  throttled: (s) => `${short_function(s.FunctionName)} was throttled`,
  expired: () => "The event is too old",
  recursion: () => "Stopped as a recursive loop",
  delivering: (s) => `Sending to the ${s.Reason === "dead-letter" ? "dead-letter queue" : "destination"} ${short_resource(s.Resource)}`,
  "delivery-failed": () => "The delivery failed",
  delivered: () => "The failed event was delivered",
  dropped: () => "The event was dropped",
};

// A retry waits for minutes and an invocation takes milliseconds. So the axis shortens long times in which nothing runs, and marks them.
function time_axis(intervals) {
  const busy = [];
  for (const [from, to] of intervals.sort((a, b) => a[0] - b[0])) {
    if (busy.length > 0 && from <= busy.at(-1)[1]) busy.at(-1)[1] = Math.max(busy.at(-1)[1], to);
    else busy.push([from, to]);
  }
  const longest = Math.max(5, busy.reduce((sum, [from, to]) => sum + to - from, 0) / 6),
    gaps = busy.slice(1).map(([from], i) => [busy[i][1], from]).filter(([from, to]) => to - from > longest);
  const shortened = (ms) => gaps.reduce((at, [from, to]) => at - (ms >= to ? to - from - longest : 0), ms - busy[0][0]);
  const total = Math.max(1, shortened(busy.at(-1)[1]));
  return { gaps: gaps.slice(0, 30), start: busy[0][0], end: busy.at(-1)[1], at: (ms) => (97 * shortened(ms)) / total };
}

function time_track(axis, bars) {
  const all = [...axis.gaps.map((gap) => [...gap, "gap"]), ...bars];
  return el(
    "span",
    { className: "track" },
    all.map(([from, to, className]) => {
      const bar = el("i", { className, title: className === "gap" ? `Nothing ran for ${span(to - from)}` : undefined });
      bar.style.left = axis.at(from) + "%";
      if (className !== "dot") bar.style.width = axis.at(to) - axis.at(from) + "%";
      return bar;
    }),
  );
}

const is_storage_call = (m) => !m.FunctionName && /^arn:[^:]*:(dynamodb|s3):/.test(m.Resource ?? "");

// The equal calls that one invocation makes to a table or a bucket share a row, which has their count.
function joined_calls(steps) {
  const joined = new Map();
  for (const s of steps) {
    const key = is_storage_call(s) ? [s.ParentId, s.Step, s.Resource].join(" ") : s.Id,
      first = joined.get(key) ?? { ...s, count: 0 };
    first.count++;
    joined.set(key, first);
  }
  return [...joined.values()];
}

const end_of = (v) => v.EndMs ?? Math.max(v.StartMs, state.clock.now_ms);

// The cells of a row: what it is, how it ended, when it began, and its bar.
function moment_cells(m, axis) {
  const from = m.StartMs ?? m.TimeMs,
    offset = small("+" + (from - axis.start < 1e4 ? `${from - axis.start} ms` : span(from - axis.start)));
  if (m.Step) {
    const text = STEP_TEXTS[m.Step]?.(m) ?? `${m.Step} ${is_storage_call(m) ? "on" : "to"} ${short_resource(m.Resource ?? "")}${m.count > 1 ? ` × ${m.count}` : ""}`;
    return [
      el("span", { className: "mute" + (m.Message ? " folder" : ""), title: m.Resource ?? text }, text),
      el("small", { className: /dropped|failed|expired|recursion/.test(m.Step) ? "bad" : "" }, m.Step !== "delivering" && m.Reason),
      offset,
      time_track(axis, [[from, from, "dot"]]),
    ];
  }
  const warm = Math.min(end_of(m), from + (m.InitDurationUs ?? 0) / 1000),
    kind = m.Status === "running" ? "open" : m.Status === "success" ? "" : "failed";
  return [
    el("span", { className: "folder", title: m.Source }, el("b", { title: m.FunctionName }, short_function(m.FunctionName)), small(" ← ", cause_of(m, short_resource), m.Attempt > 1 && `, attempt ${m.Attempt}`)),
    el("span", {}, status_of(m), m.EndMs && small(" ", lasted(m.DurationUs), m.InitDurationUs > 0 && ` + ${lasted(m.InitDurationUs)} init`)),
    offset,
    time_track(axis, [[from, warm, "init " + kind], [warm, end_of(m), kind]]),
  ];
}

// Each row is pretty below the invocation that caused it. A step of an event stands at the depth of the event's invocations.
function depths_of(moments) {
  const by_segment = new Map(),
    by_id = new Map(),
    depths = new Map();
  for (const m of moments.filter((m) => !m.Step)) {
    depths.set(m, (by_segment.get(m.ParentId) ?? -1) + 1);
    by_segment.set(m.SegmentId, depths.get(m));
    by_id.set(m.Id, depths.get(m));
  }
  for (const m of moments.filter((m) => m.Step))
    depths.set(m, m.InvocationId ? (by_id.get(m.InvocationId) ?? 0) : (by_segment.get(m.ParentId) ?? -1) + 1);
  return depths;
}

function moment_row(m) {
  if (m.Step && !m.Message) return el("div", { className: "moment", "data-key": m.Id });
  const row = el("details", { "data-key": m.Id }, el("summary", { className: "moment" }), el("div", { className: "payloads" }));
  row.load = () => row.open && !m.Step && show_invocation(row.lastChild, m);
  row.ontoggle = row.load;
  if (m.Step) fill(row.lastChild, payload_section(m, "Message"));
  return row;
}

async function request_view(trace, selected) {
  const drawn_rows = new Map(), // by Id. A row is kept, so that it stays open and keeps its scroll position
    about = el("span", { className: "mute" }),
    timeline = el("div", { id: "timeline" });
  const load = async () => {
    const found = await get(own + `invocations?max=1000&trace=${trace}`);
    return { ...found, now: found.Invocations.some((v) => !v.EndMs) && state.clock.now_ms };
  };
  polled(timeline, load, async ({ Invocations: all, Steps: steps, Total }) => {
    if (all.length === 0) return fill(timeline, quiet("The history has no invocation of this request. It has not started yet, or was deleted to make room."));
    const moments = [...all, ...joined_calls(steps).filter((s) => s.Step !== "succeeded")].sort((a, b) => a.Id - b.Id),
      axis = time_axis(moments.map((m) => (m.Step ? [m.TimeMs, m.TimeMs] : [m.StartMs, end_of(m)]))),
      depths = depths_of(moments),
      n_failed = all.filter((v) => STATUS_TONES[v.Status] === "bad").length;
    fill(about, `${instant(axis.start)} UTC · ${plural(Total, "invocation")} in ${span(axis.end - axis.start)}`, n_failed > 0 && [" · ", el("span", { className: "bad" }, `${n_failed} failed`)]);
    selected ||= all.at(-1).Id;
    const list = moments.map((m) => {
      const row = drawn_rows.get(m.Id) ?? moment_row(m),
        cells = moment_cells(m, axis);
      if (!drawn_rows.has(m.Id)) row.open = m.Id === +selected;
      drawn_rows.set(m.Id, row);
      cells[0].style.paddingLeft = Math.min(depths.get(m), 8) * 14 + "px";
      fill($("summary", row) ?? row, cells);
      return row;
    });
    fill(timeline, list);
    await Promise.all(list.map((row) => row.load?.()));
  });
  await timeline.poll();
  return [line(el("a", { href: `#/${state.name}/invocations` }, "‹ All invocations"), el("b", {}, "Request"), about), timeline];
}

function invocations_view() {
  return state.detail ? request_view(state.detail, state.item) : invocation_list();
}
