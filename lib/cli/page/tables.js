// tables.js - shows the counts and the list of jobs. page.js calls it at each refresh, and the rows are updated in place.

// At a phone's width the headings are hidden, and each cell shows its label.
const labelled = (label, ...list) => el("td", { "data-label": label }, ...list);
const errorCell = (entry) => el("td", { className: "text bad" }, firstAndLastLine(memberText(entry, "error_message")));

// ---- counts

function countClass(tab, n) {
  if (n === 0) return "mute";
  return { retrying: "warn", failed: "bad" }[tab];
}

// A tenant counts as paused while its function is, so its own pause is unknown then, and it has no button.
function countsRow(counts, now) {
  const name = counts.function;
  const followsFunction = name.includes("@") && view.functions.some((each) => each.function === plainName(name) && each.paused);
  const cell = (tab) => labelled(capital(tab), el("a", { href: link(name, tab), className: countClass(tab, counts[tab]) }, number(counts[tab])));
  return el(
    "tr",
    { "data-key": name, "aria-current": name === view.name && "true" },
    td(el("a", { href: link(name, ""), className: "mono" }, visible(name)), counts.paused && el("span", { className: "warn" }, "paused")),
    STATES.map(cell),
    labelled("Oldest due", counts.oldest_due_ms ? span(now - counts.oldest_due_ms) : "–"),
    td(!followsFunction && pauseButton(counts)),
  );
}

function showOutboxCounts(outbox) {
  const hasErrors = outbox.some((entry) => entry.errors > 0);
  const cells = (entry) => [td(visible(entry.function)), labelled("Waiting", number(entry.waiting)), labelled("Errors", number(entry.errors)), errorCell(entry)];
  fill(
    $("#outbox"),
    outbox.length > 0 && headings("Outbox", "Waiting", "Errors", hasErrors ? plain("Show rows with errors", () => openOutbox("")) : ""),
    outbox.map((entry) => keyed_tr(entry.function, cells(entry))),
  );
}

function showDestinations(destinations, now) {
  const cells = (entry) => [
    td(visible(entry.destination)),
    labelled("Records", number(entry.waiting)),
    labelled("Next attempt", relative(entry.due_ms, now)),
    errorCell(entry),
    td(""),
  ];
  fill(
    $("#destinations"),
    destinations.length > 0 && headings("Destination", "Records", "Next attempt", "Last error", sendRecordsButton()),
    destinations.map((entry) => keyed_tr(entry.destination, cells(entry))),
  );
}

function showNotice(selector, text) {
  fill($(selector), text);
  $(selector).hidden = !text;
}

function showCounts({ functions, outbox, destinations, outbox_error, destinations_error, quarantined, now_ms }) {
  const problems = [outbox_error && `The rows of the outbox are not counted: ${outbox_error}`, destinations_error].filter(Boolean);
  fill(
    $("#counts"),
    headings("Function", ...STATES.map(capital), "Oldest due", ""),
    functions.map((counts) => countsRow(counts, now_ms)),
  );
  showOutboxCounts(outbox);
  showDestinations(destinations, now_ms);
  showNotice("#uncounted", visible(problems.join("; ")));
  showNotice("#quarantine", quarantined > 0 && `Quarantined jobs: ${quarantined}. To list them, run: lambdainvoke jobs FILE quarantine`);
}

// ---- jobs

// While the pointer is on a row's buttons, no row comes or goes. Otherwise another job's button could move under it.
const jobList = { jobs: [], pointed: null, isReleased: true };
const releaseRows = () => (jobList.isReleased = true);
addEventListener("pointerover", (event) => (jobList.pointed = event.target));
addEventListener("pointerout", () => (jobList.pointed = null));

function chooseRows(jobs) {
  const isHeld = !jobList.isReleased && jobList.pointed?.isConnected && jobList.pointed.closest("#jobs td:has(button)");
  const fresh = new Map(jobs.map((job) => [job.id, job]));
  const shown = isHeld ? jobList.jobs.map((job) => fresh.get(job.id) ?? job) : jobs;
  const isBehind = shown.length !== jobs.length || shown.some((job, i) => job !== jobs[i]);
  Object.assign(jobList, { jobs: shown, isReleased: false });
  $("#held").hidden = !isBehind;
  return shown;
}

// A list has only the beginning of a long payload.
function payloadPreview(job) {
  const isCut = memberBytes(job, "payload").length < job.payload_bytes;
  return memberText(job, "payload") + (isCut ? "…" : "");
}

const jobLink = (job) => button(shortId(job), () => openJob(job.id), { className: "plain", title: job.id });

const tenantCell = (job) => el("td", { className: "key" }, job.tenant && el("a", { href: link(withTenant(job.function, job.tenant), job.state) }, visible(job.tenant)));

// `columns` says which of the optional columns the list has.
function jobRow(job, now, columns) {
  const time = job.due_ms ?? job.failed_ms;
  return keyed_tr(
    job.id,
    td(jobLink(job)),
    columns.hasTenant && tenantCell(job),
    columns.hasOrderKey && el("td", { className: "key" }, orderKey(job)),
    el("td", { title: `${instant(time)} UTC` }, relative(time, now)),
    labelled("Attempts", job.attempts),
    el("td", { className: "cut" }, payloadPreview(job)),
    el("td", { className: "cut bad" }, firstAndLastLine(lastError(job))),
    td(jobButtons(job)),
  );
}

function showTabs(counts) {
  const tab = (name) => el("a", { href: link(view.name, name), "aria-current": name === view.state && "page" }, `${capital(name)} ${number(counts[name])}`);
  fill($("#title"), visible(view.name));
  fill($("#states"), counts && STATES.map(tab));
}

// Jobs of earlier pages may have come or gone, so only the positions on the first and the last page are exact.
function describeRange(page, total) {
  const n = page.jobs.length;
  if (n === 0) return `No ${view.state} jobs here.`;
  const before = (page.cursors.length - 1) * PAGE_JOBS;
  const isLast = before > 0 && !page.cursor;
  const first = Math.max(0, isLast ? total - n : Math.min(before, total - n));
  return `${number(first + 1)}–${number(first + n)} of ${number(Math.max(total, n))}`;
}

function turnPage(cursors) {
  view.cursors = cursors;
  return refreshRows();
}

function showJobs(counts, page) {
  const jobs = chooseRows(page.jobs);
  const columns = { hasTenant: jobs.some((job) => job.tenant), hasOrderKey: jobs.some(orderKey) };
  const optional = [columns.hasTenant && "Tenant", columns.hasOrderKey && "Order key"].filter(Boolean);
  showTabs(counts);
  fill(
    $("#pager"),
    button("Previous", () => turnPage(page.cursors.slice(0, -1)), { disabled: page.cursors.length === 1 }),
    button("Next", () => turnPage([...page.cursors, page.cursor]), { disabled: !page.cursor }),
    small(describeRange(page, counts[view.state])),
  );
  fill($("#bulk"), bulkButtons(counts, view.state));
  fill(
    $("#jobs"),
    jobs.length > 0 && headings("ID", ...optional, view.state === "failed" ? "Failed" : "Due", "Attempts", "Payload", "Last error", ""),
    jobs.map((job) => jobRow(job, page.now_ms, columns)),
  );
}

// `counts` is undefined if the queue does not have the function.
function showNoJobs(counts, reason) {
  releaseRows();
  chooseRows([]);
  showTabs(counts);
  fill($("#pager"), small(reason));
  fill($("#bulk"), bulkButtons());
  fill($("#jobs"));
}
