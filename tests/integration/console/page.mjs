// The page at /, used in a real Chromium. Nothing here sleeps: each step waits for what it wants to see.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import puppeteer from "puppeteer-core";

const [chromium, host, signed, has_python, durable] = process.argv.slice(2),
  markup = "<img src=x onerror=alert(1)>",
  wrong = [];
const ask = async (method, path, body) => (await fetch(host + path, { method, body: body && JSON.stringify(body) })).json();
const browser = await puppeteer.launch({
  executablePath: chromium,
  timeout: 120000,
  args: [
    "--no-sandbox",
    "--disable-background-networking",
    "--disable-component-update",
    "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1, EXCLUDE localhost, EXCLUDE *.localhost",
  ],
});
const page = await browser.newPage();
page.setDefaultTimeout(60000);
page.on("console", (m) => wrong.push(`console: ${m.text()}`));
page.on("pageerror", (e) => wrong.push(`error: ${e.message}`));
page.on("dialog", (d) => {
  wrong.push(`dialog: ${d.message()}`);
  d.dismiss();
});

// What is found is clicked at once: a list may be shown anew at any time.
const click = (selector) =>
  page.waitForFunction(
    (s) => {
      const e = document.querySelector(s + ":not(:disabled)");
      e?.click();
      return e !== null;
    },
    {},
    selector,
  );
const fill = async (selector, text) =>
  (await page.waitForSelector(selector)).evaluate((e, t) => {
    e.value = t;
    e.dispatchEvent(new Event("input", { bubbles: true }));
  }, text);
const sees = (selector, text) =>
  page.waitForFunction((s, t) => [...document.querySelectorAll(s)].some((e) => e.textContent.includes(t)), {}, selector, text);
const open = async (place) => {
  await page.evaluate((hash) => {
    location.hash = hash;
  }, "#/" + place);
  await page.waitForFunction((view) => document.querySelector(".tabs [aria-current]")?.getAttribute("href") === view, {}, "#/" + place);
};

const stories = {
  async "what is asked for before the functions are known is waited for"() {
    const early = await browser.newPage();
    await early.setRequestInterception(true);
    let is_held = false;
    const held = new Promise((resolve) =>
      early.on("request", (r) => {
        if (is_held || !r.url().endsWith("/functions")) return r.continue();
        is_held = true;
        return resolve(r);
      }),
    );
    await early.goto(host, { waitUntil: "domcontentloaded" });
    const list = await held;
    await early.evaluate(
      () =>
        new Promise((resolve) => {
          addEventListener("hashchange", () => setTimeout(resolve));
          location.hash = "#/echo/code";
        }),
    );
    assert.equal(await early.$("h1"), null, "no form for a new function");
    await list.continue();
    await early.waitForFunction(() => document.querySelector("h1")?.textContent === "echo");
    await early.close();
  },
  async "a function is found by typing and invoked by keys"() {
    await page.goto(host, { waitUntil: "load" });
    await page.waitForSelector("#functions a");
    await page.keyboard.press("/");
    await page.keyboard.type("e");
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("Enter");
    await sees("h1", "orders");
    await page.keyboard.press("/");
    await fill("#find", "echo");
    await page.keyboard.press("Enter");
    await sees("h1", "echo");
    await fill("#event", `{"text":"${markup}"}`);
    await page.focus("#event");
    await page.keyboard.down("Control");
    await page.keyboard.press("Enter");
    await page.keyboard.up("Control");
    await sees("#said", "Succeeded");
    await sees("#answer", markup);
    await sees("#log", "REPORT RequestId");
  },
  async "a sample event of a service is one choice away"() {
    await page.select("#sample", "s3/put");
    await page.waitForFunction(() => document.querySelector("#event").value.includes("ObjectCreated:Put"));
  },
  async "a log line and a description stay text"() {
    await page.setRequestInterception(true);
    const answer = (r) =>
      r.url().includes("/invocations")
        ? r.respond({ status: 200, body: "{}", headers: { "X-Amz-Log-Result": Buffer.from(markup).toString("base64") } })
        : r.continue();
    page.on("request", answer);
    await page.click("#go");
    await sees("#log", markup);
    page.off("request", answer);
    await page.setRequestInterception(false);
    const Variables = { KEY: "-----\nYWJj==\n-----", QUOTED: '"a"', PLAIN: 'b="c"' };
    await ask("PUT", "/2015-03-31/functions/echo/configuration", { Environment: { Variables } });
    await open("echo/settings");
    await fill("[name=description]", markup);
    await click("#view form button.main");
    await sees("#about", markup);
    const saved = await ask("GET", "/2015-03-31/functions/echo/configuration");
    assert.equal(saved.Description, markup);
    assert.deepEqual(saved.Environment.Variables, Variables, "all else is as it was");
    assert.equal(await page.$("img"), null);
  },
  async "an invocation is found, its payloads and its log stay text, and it runs again"() {
    const big = "12345678901234567890",
      headers = { "X-Amzn-Trace-Id": `Root=${markup}` };
    await fetch(host + "/2015-03-31/functions/echo/invocations", { method: "POST", headers, body: `{"text":"${markup}","n":${big}}` });
    await page.evaluate((Log) => {
      const real = (window.real_fetch = window.fetch); // the handler does not log its event, so the markup is put into its log here
      window.fetch = async (url, options) =>
        /invocations\/\d+$/.test(url) ? Response.json({ ...(await (await real(url, options)).json()), Log }) : real(url, options);
    }, markup);
    await open("echo/invocations");
    await click("#invocations a");
    for (const part of ["Event", "Response", "Log"]) await sees(`#timeline pre[aria-label=${part}]`, markup);
    await sees("#timeline pre", big);
    assert.equal(await page.$("img"), null);
    await page.evaluate(() => void (window.fetch = window.real_fetch));
    await click("button.rerun");
    await sees("#timeline summary", "Run again");
    await sees("#timeline pre[aria-label=Log]", "REPORT RequestId");
  },
  async "the diagram counts invocations as they happen, and leads to them"() {
    const calls = (await ask("GET", "/_lambdainvoke/functions")).Functions.find((f) => f.FunctionName === "echo").Invocations,
      node = "a.node[href='#/echo/invocations']";
    await click("#pages a");
    await sees(node, `${calls} calls`);
    await ask("POST", "/2015-03-31/functions/echo/invocations", {});
    await sees(node, `${calls + 1} calls`);
    await click(node);
    await sees("#invocations", "Run again");
    await open("echo/settings");
  },
  async "a function gets a URL, which has an origin of its own"() {
    await click("#view section + section form button.main");
    const { href } = await (await page.waitForSelector("#url a")).evaluate((a) => ({ href: a.href }));
    assert.notEqual(new URL(href).origin, host);
    const other = await browser.newPage();
    await other.goto(href);
    assert.ok((await other.content()).includes("rawPath"), await other.content());
    await other.close();
  },
  async "a schedule is added, an hour passes, and it fires"() {
    await open("stream/triggers");
    await fill("#o-expression", "rate(1 hours)");
    await sees("#wrong", "singular");
    await fill("#o-expression", "rate(1 hour)");
    await sees("#command", "lambdainvoke trigger add schedule");
    await click("#add");
    await sees("#triggers", "rate(1 hour)");
    await click("#hour");
    await sees("#triggers", "1 sent");
    await sees("#clock", "2026-01-01 01:00:00");
  },
  async "a stream is mapped by the form, stopped and removed"() {
    await open("crash/triggers");
    await page.select("#kind", "kinesis");
    await fill("#o-stream", "arn:aws:kinesis:us-east-1:000000000000:stream/orders");
    await sees("#wrong", "no stream named “orders”");
    await ask("PUT", "/_lambdainvoke/streams/orders", {});
    await sees("#command", "create-event-source-mapping");
    await page.emulateTimezone("America/New_York"); // a time without a zone is one of UTC, as for the AWS CLI
    for (const time of ["2025-12-31 23:00", "2025-12-31T23:00:00", "2025-12-31T18:00-05:00", "1767222000"]) {
      await fill("#o-timestamp", "");
      await page.waitForFunction(() => !document.querySelector("#command")?.textContent.includes("StartingPositionTimestamp"));
      await fill("#o-timestamp", time);
      await sees("#command", '"StartingPositionTimestamp":1767222000}');
    }
    await fill("#o-timestamp", "yesterday");
    await sees("#wrong", '"yesterday" is not a valid time');
    await fill("#o-timestamp", "");
    await sees("#command", "create-event-source-mapping");
    await click("#add");
    await sees("#triggers", "stream/orders");
    await sees("#triggers .partition", "shardId-000000000000: lag 0, oldest 0 s");
    const [made] = (await ask("GET", "/2015-03-31/event-source-mappings?FunctionName=crash")).EventSourceMappings;
    assert.equal(made.StartingPosition, "LATEST");
    await click("#triggers button");
    await sees("#triggers", "disabled");
    await ask("DELETE", "/2015-03-31/event-source-mappings/" + made.UUID);
  },
  async "an event that fails waits, is due, ends, and is sent again"() {
    await open("fail/test");
    await page.select("[name=kind]", "Event");
    await click("#go");
    await sees("#outcome", "waiting");
    await open("fail/events");
    await sees("#waiting", "in 60 s");
    await click("#hour");
    await sees("#ended", "dropped");
    await click("#failed button");
    await sees("#waiting", "in 60 s");
    await click("#waiting button");
    await click("#confirm .danger");
    await sees("#ended", "cancelled");
    await page.keyboard.press("6");
    await sees("#versions", "$LATEST");
  },
  async "a function is made of a few lines, and they are changed"() {
    await page.evaluate(() => {
      location.hash = "#/+";
    });
    await fill("[name=name]", "hello");
    await click("#view button.main");
    await sees("h1", "hello");
    await click("#go");
    if (has_python) await sees("#answer", '"hello": "world"');
    await open("hello/code");
    await page.waitForFunction(() => document.querySelector("#code")?.value.startsWith("def handler"));
    const size = async () => (await ask("GET", "/2015-03-31/functions/hello")).Configuration.CodeSize,
      before = await size();
    await fill("#code", "def handler(event, context):");
    await page.focus("#code");
    await page.keyboard.press("Enter");
    await page.keyboard.type("return 'changed'"); // further in, by itself
    await click("#view button.main");
    await sees("#view", "Saved.");
    assert.notEqual(await size(), before);
    await open("hello/test");
    await click("#go");
    if (has_python) await sees("#answer", "changed");
  },
  async "a durable function is made of a few lines, and sleeps for two weeks"() {
    await page.evaluate(() => {
      location.hash = "#/+";
    });
    await fill("[name=name]", "sleeper");
    await page.select("[name=language]", "durable");
    await click("#view button.main");
    await sees("h1", "sleeper");
    assert.equal((await ask("GET", "/2015-03-31/functions/sleeper/configuration")).DurableConfig.ExecutionTimeout, 2592000);
    await page.select("[name=kind]", "Event");
    await click("#go");
    if (has_python) await sees("#execution .operation", "wait · until");
  },
  async "a host that checks signatures gets them"() {
    await page.goto(signed + "/#/echo/test", { waitUntil: "load" });
    await page.waitForSelector("[name=secret]");
    assert.ok(wrong.length > 0 && wrong.every((w) => w.includes("403")), "each refusal is told by the browser");
    wrong.length = 0;
    await fill("[name=id]", "AKIDEXAMPLE");
    await fill("[name=secret]", "s3cr3t/+x");
    await click("#view button.main");
    await click("#go");
    await sees("#said", "Succeeded");
  },
  async "an execution is bars over time, its texts stay text, and a person answers its callback"() {
    await page.goto(durable + "/#/order/test", { waitUntil: "load" });
    await fetch(durable + "/2015-03-31/functions/order/invocations?Qualifier=%24LATEST", {
      method: "POST",
      headers: { "X-Amz-Invocation-Type": "Event" },
      body: "{}",
    });
    await open("order/events");
    await click("#executions a");
    await sees("#execution .operation", "until 2026-01-15 00:00:00");
    await fetch(durable + "/_lambdainvoke/clock", { method: "POST", body: '{"advance_ms":1209601000}' });
    await sees("#execution", "signed is waiting for a result");
    const [waited, asked] = await page.evaluate(() =>
      [...document.querySelectorAll("#execution .wait, #execution .track .open")].map((e) => e.getBoundingClientRect().toJSON()),
    );
    assert.ok(waited.width > 2 * asked.width && Math.abs(waited.right - asked.left) < 5, "14 days, and then 5");
    assert.equal(await page.$("#execution details[open]"), null, "children are folded in");
    await click("#execution summary");
    await sees("#execution pre", '"charged": 1');
    await sees("#execution .operation", "<i>label</i>");
    assert.equal(await page.$("#execution summary i i"), null);
    for (const status of ["PAUSED", "RUNNING"]) {
      await click("#status ~ button:first-of-type");
      await sees("#status", status);
    }
    assert.equal(await page.evaluate(() => document.querySelector("#detail").checkVisibility()), false, "its event is folded in, too");
    await click("#execution p.row button.answer");
    await fill("#result", JSON.stringify(markup));
    await click("#answering button.main");
    await sees("#status", "SUCCEEDED");
    assert.equal(await page.$("img"), null);
  },
  async "a durable function that is tried is shown as it goes, and one that waits for long says where to look"() {
    await open("order/test");
    await page.select("[name=kind]", "Event");
    await click("#go");
    await sees("#execution .operation", "until 2026-");
    assert.equal(await page.$("#view .error"), null);
    await page.select("[name=kind]", "RequestResponse");
    await click("#go");
    await sees("#view", "No response yet. To see what a durable function is waiting for, open Events.");
  },
  async "long names of operations keep their end, and are whole when one is opened"() {
    await fetch(durable + "/2015-03-31/functions/names/invocations?Qualifier=%24LATEST", { method: "POST", headers: { "X-Amz-Invocation-Type": "Event" }, body: "{}" });
    await open("names/events");
    await click("#executions a");
    await sees("#execution .operation", "parallel-branch");
    await page.setViewport({ width: 700, height: 600 });
    const seen = await page.evaluate(() => {
      // The view may be rendered again at any time, so elements are found and measured in one step.
      const name = [...document.querySelectorAll("#execution summary > .mono")].find((e) => e.textContent === "parallel-branch-number-17"),
        [start] = name.children,
        end = document.createRange(),
        right = (e) => e.getBoundingClientRect().right;
      end.selectNode(name.lastChild);
      const closed = [start.scrollWidth > start.clientWidth, right(end) <= right(name) + 1];
      name.closest("details").open = true;
      return [...closed, name.scrollWidth <= name.clientWidth && right(start) <= right(name) + 1];
    });
    assert.deepEqual(seen, [true, true, true]);
    await page.setViewport({ width: 800, height: 600 });
  },
  async "of an execution whose turns fail it says why, and when they are over"() {
    const call = (path, body) => fetch(durable + path, { method: "POST", headers: { "X-Amz-Invocation-Type": "Event" }, body });
    await call("/2015-03-31/functions/ends/invocations?Qualifier=%24LATEST", "{}");
    await open("ends/events");
    await click("#executions a");
    await sees("#execution .error", "The last invocation failed and will be retried: Runtime.ExitError");
    await call("/_lambdainvoke/clock", '{"advance_ms":60000}');
    await sees("#status", "FAILED");
    await sees("#execution", "exit status 3");
  },
  async "a page of another origin gets nothing and changes nothing"() {
    const server = createServer((_, answer) =>
      answer.writeHead(200, { "Content-Type": "text/html" }).end("<!doctype html><title>other</title>"),
    );
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
    const newest = async () => (await (await fetch(host + "/_lambdainvoke/journal")).text()).trim().split("\n").at(-1),
      before = await newest();
    for (const name of ["127.0.0.1", "localhost"]) {
      const other = await browser.newPage();
      await other.goto(`http://${name}:${server.address().port}/`);
      const got = await other.evaluate(async (to) => {
        const invoke = "/2015-03-31/functions/echo/invocations",
          text = (r) => r.text();
        const all = await Promise.allSettled([
          fetch(to).then(text),
          fetch(to + "/2015-03-31/functions").then(text),
          fetch(to + "/_lambdainvoke/journal").then(text),
          fetch(to + invoke, { method: "POST", body: "{}" }).then(text),
          fetch(to + invoke, { method: "POST", body: "{}", mode: "no-cors" }).then(text),
          fetch(to + "/_lambdainvoke/clock", { method: "POST", body: '{"advance_ms":1000}', mode: "no-cors" }).then(text),
        ]);
        const frame = document.body.appendChild(Object.assign(document.createElement("iframe"), { src: to }));
        await new Promise((resolve) => {
          frame.onload = resolve;
        });
        let inside = null;
        try {
          inside = frame.contentDocument;
        } catch {
          /* what is wanted */
        }
        return [...all.map((a) => a.value ?? ""), inside ? "a frame" : ""].join("");
      }, host);
      assert.equal(got, "", name);
      await other.close();
    }
    server.close();
    assert.equal(await newest(), before);
  },
};

try {
  for (const [name, story] of Object.entries(stories)) {
    try {
      await story();
      assert.deepEqual(wrong, []);
    } catch (e) {
      const shown = await page.evaluate(() => document.querySelector("#main")?.innerText.slice(0, 1500)).catch(() => "");
      throw new Error(`${name}: ${e.message}\n${wrong.join("\n")}\n${shown}`);
    }
  }
  console.log(`${Object.keys(stories).length} stories`);
} finally {
  await browser.close();
}
