// changes.js - the buttons that change one job, a function, or all jobs of a list. tables.js and dialog.js show them.
//
// Results and errors go to #done, because the row of a button may be gone by then.

const BATCH_JOBS = 80; // so many IDs and the longest NAME@TENANT fit into a request
const bulk = { isBusy: false, isRunning: false, shouldStop: false }; // it is busy from the click, and runs from the confirmation

const report = (text, problem) => fill($("#done"), text, problem && el("span", { className: "bad" }, text && " ", visible(problem)));

// `what` completes "Could not", and `describe` words the result.
async function change(request, what, describe) {
  try {
    report(describe(await call(request)));
  } catch (error) {
    report("", `Could not ${what}: ${error.message}`);
  }
  if (request.id) closeDialogOf(request.id);
  await refreshRows();
}

// With its text as the key, a button that has the focus never turns into another one.
function keyed(control) {
  control.dataset.key = control.textContent;
  return control;
}

function jobButtons(job) {
  const name = jobName(job);
  const act = (op, verb, describe) => () => change({ op, id: job.id }, `${verb} ${name}`, describe);
  const cancel = act("cancel", "cancel", (result) => (result.was_running ? `Asked the handler of ${name} to stop.` : `Cancelled ${name}.`));
  const runNow = act("run-now", "run", () => `Made ${name} due.`);
  const retry = act("retry", "retry", (result) => `Queued ${name} again as ${result.new_id}.${orderKey(job) && " It is now last in its order key."}`);
  const discard = act("discard", "discard", () => `Discarded ${name}.`);
  if (job.state === "failed") return [plain("Retry", retry), careful("Discard", discard, `Discard ${name}? This cannot be undone.`)].map(keyed);
  const cancelButton = keyed(careful("Cancel", cancel, `Cancel ${name}? This cannot be undone.`));
  return job.state === "running" ? [cancelButton] : [keyed(plain("Run now", runNow)), cancelButton];
}

function pauseButton(counts) {
  const op = counts.paused ? "resume" : "pause";
  const name = visible(counts.function);
  return plain(capital(op), () => change({ op, function: counts.function }, `${op} ${name}`, () => `${capital(op)}d ${name}.`));
}

function sendRecordsButton() {
  return plain("Send all now", () => change({ op: "run-records" }, "send the records", (result) => `Made ${plural(result.records, "record")} due.`));
}

// ---- all jobs of a list
//
// A plan collects the jobs before the page asks, so the question has their exact number, and later jobs are not affected. It returns
// that number, and steps that yield { changed, left, reason, isReordered }. A job that the queue refuses to change does not stop the others.

async function collectIds(name, jobState) {
  const ids = new Set();
  for await (const job of eachJob(name, jobState)) ids.add(job.id);
  return [...ids];
}

async function planRetry(name) {
  let { run, jobs } = await call({ op: "retry-begin", function: name });
  async function* steps() {
    while (run) {
      const step = await call({ op: "retry-step", run });
      const left = step.results.filter((result) => result.reason);
      const isReordered = step.results.some((result) => result.last_in_order_key);
      run = step.run;
      yield { changed: step.results.length - left.length, left: left.length, reason: left[0] && `${left[0].id}: ${left[0].reason}`, isReordered };
    }
  }
  return { total: jobs, steps };
}

async function planDiscard(name) {
  const ids = await collectIds(name, "failed");
  async function* steps() {
    for (const id of ids) {
      try {
        await call({ op: "discard", id });
        yield { changed: 1, left: 0 };
      } catch (error) {
        if (!error.status) throw error;
        yield { changed: 0, left: 1, reason: `${id}: ${error.message}` };
      }
    }
  }
  return { total: ids.length, steps };
}

async function planRun(name, jobState) {
  const ids = await collectIds(name, jobState);
  async function* steps() {
    for (let first = 0; first < ids.length; first += BATCH_JOBS) {
      const batch = ids.slice(first, first + BATCH_JOBS);
      const { jobs } = await call({ op: "run-batch", function: name, ids: batch });
      yield { changed: jobs, left: batch.length - jobs, reason: "They have started or ended meanwhile." };
    }
  }
  return { total: ids.length, steps };
}

const RUN_ALL = { text: "Run all now", plan: planRun, ask: (jobs) => `Run ${jobs} now?`, describe: (jobs, name) => `Made ${jobs} due for ${name}.` };
const BULK_ACTIONS = {
  scheduled: [RUN_ALL],
  retrying: [RUN_ALL],
  failed: [
    { text: "Retry all", plan: planRetry, ask: (jobs) => `Retry ${jobs}?`, describe: (jobs, name) => `Retried ${jobs} of ${name}.` },
    { text: "Discard all", plan: planDiscard, ask: (jobs) => `Discard ${jobs}? This cannot be undone.`, describe: (jobs, name) => `Discarded ${jobs} of ${name}.` },
  ],
};

const stopButton = () => keyed(plain("Stop", () => (bulk.shouldStop = true)));

async function runSteps(plan, describe) {
  const sum = { changed: 0, left: 0, reason: "", note: "" };
  const tell = (end) => report(describe(plural(sum.changed, "job")) + sum.note, [sum.left > 0 && `Left ${plural(sum.left, "job")}. ${sum.reason}`, end].filter(Boolean).join(" "));
  Object.assign(bulk, { isRunning: true, shouldStop: false });
  fill($("#bulk"), stopButton());
  try {
    for await (const step of plan.steps()) {
      sum.changed += step.changed;
      sum.left += step.left;
      if (step.left > 0) sum.reason ||= step.reason;
      if (step.isReordered) sum.note = " Those with an order key are now last in their keys.";
      if (bulk.shouldStop) return tell("Stopped.");
      tell();
    }
  } catch (error) {
    tell(error.message);
  } finally {
    bulk.isRunning = false;
  }
}

async function changeAll(action, name, jobState) {
  if (bulk.isBusy) return;
  bulk.isBusy = true;
  try {
    fill($("#done"), small("Counting the jobs…"));
    const plan = await action.plan(name, jobState);
    report("");
    const jobs = `${plural(plan.total, `${jobState} job`)} of ${visible(name)}`;
    if (plan.total === 0) report("", `No ${jobState} jobs of ${name} are left.`);
    else if (await confirmed(action.ask(jobs), action.text)) await runSteps(plan, (changed) => action.describe(changed, visible(name)));
  } catch (error) {
    report("", error.message);
  }
  bulk.isBusy = false;
  refreshRows();
}

// `counts` is undefined if the page shows no list.
function bulkButtons(counts, jobState) {
  if (bulk.isRunning) return stopButton();
  if (!counts || counts[jobState] === 0) return [];
  return (BULK_ACTIONS[jobState] ?? []).map((action) => keyed(plain(action.text, () => changeAll(action, counts.function, jobState))));
}
