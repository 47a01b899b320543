// page.js - the page of `lambdainvoke jobs FILE web`. It follows the web console's base.js, whose helpers never read a text as HTML.
// The fragment of its URL is TOKEN/FUNCTION/STATE.

const STATES = ["due", "scheduled", "retrying", "running", "failed"];
const PAGE_JOBS = 50;
const REFRESH_MS = 2000;
const SOURCES = {
  program: "Connected to the running program",
  database: "Connected to PostgreSQL",
  file: "No program is running. Changes go to the file, and no job starts.",
};

const view = { token: "", name: "", state: "", cursors: [""], source: "", turn: 0, timer: 0, isChangingAll: false };

async function call(request) {
  let response;
  try {
    response = await fetch("/call", { method: "POST", headers: { "Lambdainvoke-Token": view.token }, body: JSON.stringify(request) });
  } catch {
    throw new Error("The command is not responding. Is `lambdainvoke jobs` still running?");
  }
  if (!response.ok) throw new Error(await response.text());
  view.source = response.headers.get("Lambdainvoke-Source");
  const result = await response.json();
  if (result.error) throw Object.assign(new Error(result.error.message), { status: result.error.status });
  return result;
}

// ---- texts

const number = (n) => n.toLocaleString("en");
const capital = (word) => word[0].toUpperCase() + word.slice(1);
const relative = (ms, now) => (ms > now ? `in ${span(ms - now)}` : `${span(now - ms)} ago`);
const link = (name, tab) => `#${view.token}/${enc(name)}/${tab}`;
// Invisible characters are spelled out, because some of them reorder the text around them.
const visible = (text) => text.replace(/(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
const bytes = (job, name) => (name in job ? visible(job[name].replaceAll("\r\n", "\n")) : `(base64) ${job[`${name}_base64`]}`);
const lastError = (job) => [bytes(job, "error_type"), bytes(job, "error_message")].filter(Boolean).join(": ");
const headings = (...texts) => tr(texts.map((text) => el("th", { scope: "col" }, text)));

// A stack trace has its cause in the first line, or in Python in the last.
function ends(text) {
  const lines = text.trim().split("\n");
  return lines.length > 1 ? [el("div", {}, lines[0]), el("div", {}, `… ${lines.at(-1).trim()}`)] : lines[0];
}

// ---- changes

async function change(request, describe) {
  const result = await call(request);
  $("#job").close();
  $("#done").textContent = describe(result);
  await refresh();
}

function describeRetry(result) {
  return `Queued again as ${result.new_id}.`;
}

function actions({ id, state: jobState }) {
  const cancel = careful("Cancel", () =>
    change({ op: "cancel", id }, (result) => (result.was_running ? "Its handler is asked to stop." : "Cancelled.")),
  );
  if (jobState === "running") return [cancel];
  if (jobState !== "failed") return [plain("Run now", () => change({ op: "run-now", id }, () => "It is due now.")), cancel];
  return [
    plain("Retry", () => change({ op: "retry", id }, describeRetry)),
    careful("Discard", () => change({ op: "discard", id }, () => "Discarded.")),
  ];
}

// These two yield the results of each request. A job that the queue refuses to change has a reason, and does not stop the others.
async function* retryAll(name) {
  let step = { run: 0 };
  do {
    step = await call({ op: "retry-all", function: name, run: step.run });
    yield step.results;
  } while (step.run);
}

async function* discardAll(name) {
  let page = { cursor: "" };
  do {
    page = await call({ op: "list", function: name, state: "failed", cursor: page.cursor, limit: 1000 });
    for (const { id } of page.jobs) {
      try {
        yield [await call({ op: "discard", id })];
      } catch (error) {
        if (!error.status) throw error;
        yield [{ id, reason: error.message }];
      }
    }
  } while (page.cursor);
}

async function changeAll(steps, name, word) {
  const n = { changed: 0, left: 0 };
  let refusal = "";
  view.isChangingAll = true;
  const stop = plain("Stop", () => (view.isChangingAll = false));
  fill($("#bulk"), stop);
  try {
    for await (const results of steps(name)) {
      for (const { id, reason } of results) {
        if (reason) {
          n.left++;
          refusal ||= `${id}: ${reason}`;
        } else n.changed++;
      }
      fill(
        $("#done"),
        `${word} ${plural(n.changed, "job")} of ${name}. `,
        n.left > 0 && el("span", { className: "bad" }, `Left ${plural(n.left, "job")}. ${refusal}`),
      );
      if (!view.isChangingAll) return;
    }
  } catch (error) {
    $("#done").append(" ", el("span", { className: "bad" }, error.message));
  } finally {
    view.isChangingAll = false;
    await refresh();
  }
}

// ---- views

async function showJob(id) {
  const { job, now_ms } = await call({ op: "show", id });
  const time = (ms) => ms && `${instant(ms)} UTC (${relative(ms, now_ms)})`;
  const facts = [
    ["Function", job.function + (job.qualifier && `:${job.qualifier}`)],
    ["State", job.state],
    ["Attempts", String(job.attempts)],
    ["Queued", time(job.accepted_ms)],
    ["Due", time(job.due_ms)],
    ["Last failure", time(job.failed_ms)],
    ["Unique key", bytes(job, "unique_key")],
  ];
  const payload = el("pre", { id: "payload", tabIndex: 0 });
  show_text(payload, bytes(job, "payload"));
  const close = button("Close", () => $("#job").close(), { className: "end", autofocus: true });
  fill(
    $("#job"),
    line(el("h1", {}, job.id)),
    el(
      "table",
      {},
      facts.filter(([, value]) => value).map(([label, value]) => tr(el("th", { scope: "row" }, label), td(value))),
    ),
    lastError(job) ? [h2("Last error"), el("pre", { className: "bad", tabIndex: 0 }, lastError(job))] : null,
    h2(`Payload (${size(job.payload_bytes)})`),
    payload,
    line(actions(job), close),
  );
  $("#job").showModal();
}

function countsRow(counts, now) {
  const name = counts.function;
  const cell = (tab) => td(el("a", { href: link(name, tab), className: countClass(tab, counts[tab]) }, number(counts[tab])));
  const op = counts.paused ? "resume" : "pause";
  return el(
    "tr",
    { "aria-current": name === view.name && "true" },
    td(el("a", { href: link(name, ""), className: "mono" }, visible(name)), counts.paused && el("span", { className: "warn" }, "paused")),
    STATES.map(cell),
    td(counts.oldest_due_ms ? span(now - counts.oldest_due_ms) : "–"),
    td(plain(capital(op), () => change({ op, function: name }, () => `${capital(op)}d ${name}.`))),
  );
}

const errorCell = (entry) => el("td", { className: "text bad" }, ends(bytes(entry, "error_message")));

async function showOutboxErrors(cursor = "") {
  const page = await call({ op: "outbox", cursor, limit: PAGE_JOBS });
  const cells = (entry) => [td(entry.id), td(visible(entry.function)), el("td", { className: "text" }, bytes(entry, "payload")), errorCell(entry)];
  fill(
    $("#job"),
    line(el("h1", {}, "Outbox rows with errors")),
    small("A row whose function is missing runs when a worker has it. Correct any other row and set its error to NULL, or delete it."),
    el(
      "table",
      { className: "list waiting" },
      headings("ID", "Function", "Payload", "Error"),
      page.rows.map((entry) => tr(cells(entry))),
    ),
    line(
      button("Next", () => showOutboxErrors(page.cursor), { disabled: !page.cursor }),
      button("Close", () => $("#job").close(), { className: "end" }),
    ),
  );
  if (!$("#job").open) $("#job").showModal();
}

function showOtherCounts({ outbox, destinations, outbox_error, destinations_error, now_ms }) {
  const sendNow = () => change({ op: "run-records" }, (result) => `Made ${plural(result.records, "record")} due.`);
  const hasErrors = outbox.some((entry) => entry.errors > 0);
  fill(
    $("#outbox"),
    outbox.length > 0 && headings("Outbox", "Waiting", "Errors", hasErrors ? plain("Show rows with errors", () => showOutboxErrors()) : ""),
    outbox.map((entry) => tr(td(visible(entry.function)), td(number(entry.waiting)), td(number(entry.errors)), errorCell(entry))),
  );
  fill(
    $("#destinations"),
    destinations.length > 0 && headings("Destination", "Records", "Next attempt", "Last error", plain("Send all now", sendNow)),
    destinations.map((entry) => tr(td(visible(entry.destination)), td(number(entry.waiting)), td(relative(entry.due_ms, now_ms)), errorCell(entry), td(""))),
  );
  const problems = [outbox_error && `The rows of the outbox are not counted: ${outbox_error}`, destinations_error].filter(Boolean);
  $("#uncounted").textContent = visible(problems.join("; "));
  $("#uncounted").hidden = problems.length === 0;
}

// A unique key may look like an ID, so the text is tried as both.
async function findJob(text) {
  const isId = /^[0-9a-f-]{36}$/i.test(text);
  const found = await call({ op: "find", function: view.name, unique_key: text }).catch((error) => {
    if (!isId) throw error;
    return { id: text };
  });
  await showJob(found.id);
}

function countClass(tab, n) {
  if (n === 0) return "mute";
  return { retrying: "warn", failed: "bad" }[tab];
}

function jobRow(job, now) {
  const time = job.due_ms ?? job.failed_ms;
  return tr(
    td(button(job.id.slice(0, 8), () => showJob(job.id), { className: "plain", title: job.id })),
    el("td", { title: `${instant(time)} UTC` }, relative(time, now)),
    td(job.attempts),
    el("td", { className: "cut" }, bytes(job, "payload")),
    el("td", { className: "cut bad" }, ends(lastError(job))),
    td(actions(job)),
  );
}

function turnPage(cursors) {
  view.cursors = cursors;
  return refresh();
}

function showJobs(counts, page) {
  const first = (view.cursors.length - 1) * PAGE_JOBS;
  const total = counts[view.state];
  const tab = (name) =>
    el("a", { href: link(view.name, name), "aria-current": name === view.state && "page" }, `${capital(name)} ${number(counts[name])}`);
  const request = { op: "run-all", function: counts.function, state: view.state };
  const runAll = () => change(request, (result) => `Made ${plural(result.jobs, "job")} due.`);
  $("#title").textContent = visible(view.name);
  fill($("#states"), STATES.map(tab));
  fill(
    $("#pager"),
    button("Previous", () => turnPage(view.cursors.slice(0, -1)), { disabled: first === 0 }),
    button("Next", () => turnPage([...view.cursors, page.cursor]), { disabled: !page.cursor || (first === 0 && total <= PAGE_JOBS) }),
    small(page.jobs.length ? `${number(first + 1)}–${number(first + page.jobs.length)} of ${number(total)}` : `No ${view.state} jobs here.`),
  );
  if (!view.isChangingAll)
    fill(
      $("#bulk"),
      ["retrying", "scheduled"].includes(view.state) && total > 0 && careful("Run all now", runAll),
      view.state === "failed" &&
        total > 0 && [
          careful("Retry all", () => changeAll(retryAll, counts.function, "Retried")),
          careful("Discard all", () => changeAll(discardAll, counts.function, "Discarded")),
        ],
    );
  fill(
    $("#jobs"),
    page.jobs.length > 0 && headings("ID", view.state === "failed" ? "Failed" : "Due", "Attempts", "Payload", "Last error", ""),
    page.jobs.map((job) => jobRow(job, page.now_ms)),
  );
}

// ---- refreshing

// The rows must not move while somebody aims at a button, confirms, reads an error or selects a text.
const isInUse = () => document.hidden || $("#jobs button:hover, [data-sure], table .error") || !getSelection().isCollapsed;

function refreshLater(ms) {
  clearTimeout(view.timer);
  view.timer = setTimeout(() => (isInUse() ? refreshLater(ms) : refresh()), ms);
}

async function load(turn) {
  const counted = await call({ op: "count" });
  const { functions, now_ms, quarantined } = counted;
  if (turn !== view.turn) return;
  showOtherCounts(counted);
  const counts = functions.find((f) => f.function === view.name) ?? functions.find((f) => STATES.some((s) => f[s])) ?? functions[0];
  view.name = counts?.function ?? "";
  view.state ||= counts ? (STATES.findLast((s) => s !== "running" && counts[s]) ?? "due") : "";
  fill(
    $("#counts"),
    headings("Function", ...STATES.map(capital), "Oldest due", ""),
    functions.map((f) => countsRow(f, now_ms)),
  );
  $("#quarantine").hidden = !quarantined;
  $("#quarantine").textContent = `Quarantined jobs: ${quarantined}. To list them, run: lambdainvoke jobs FILE quarantine`;
  $("#source").textContent = SOURCES[view.source];
  if (!counts) return fill($("#pager"), small("This queue has no functions yet."));
  const page = await call({ op: "list", function: view.name, state: view.state, cursor: view.cursors.at(-1), limit: PAGE_JOBS });
  if (turn === view.turn) showJobs(counts, page);
}

// Without a program, each refresh reads the whole file and nothing changes by itself, so there is no timer.
async function refresh() {
  const turn = ++view.turn;
  const began = performance.now();
  let problem = "";
  await load(turn).catch((error) => (problem = error.message));
  if (turn !== view.turn) return;
  $("#gone").textContent = problem;
  $("#gone").hidden = !problem;
  clearTimeout(view.timer);
  if (problem || view.source !== "file") refreshLater(Math.max(REFRESH_MS, 10 * (performance.now() - began)));
}

function navigate() {
  const [token, name = "", tab] = location.hash.slice(1).split("/");
  Object.assign(view, { token, name, state: STATES.includes(tab) ? tab : "", cursors: [""] });
  $("#done").textContent = "";
  refresh();
}

$("#refresh").onclick = refresh;
$("#search").onsubmit = (event) => {
  event.preventDefault();
  attempt(event.target, async () => {
    await findJob(event.target.elements.job.value.trim());
    event.target.reset();
  });
};
addEventListener("hashchange", navigate);
document.addEventListener("visibilitychange", () => document.hidden || refresh());
navigate();
