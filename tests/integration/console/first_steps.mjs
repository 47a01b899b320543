// A new user's first steps in the web console, in a real Chromium. Each step waits for what it expects to see.
import assert from "node:assert/strict";
import puppeteer from "puppeteer-core";

const [chromium, server, without_code] = process.argv.slice(2),
  errors = [];
const browser = await puppeteer.launch({
  executablePath: chromium,
  timeout: 120000,
  protocolTimeout: 300000,
  defaultViewport: { width: 1400, height: 1000 },
  args: ["--no-sandbox", "--disable-background-networking", "--disable-component-update"],
});
const page = await browser.newPage();
page.setDefaultTimeout(100000);
page.on("pageerror", (e) => errors.push(e.message));

const sees = (selector, text) =>
  page.waitForFunction((s, t) => [...document.querySelectorAll(s)].some((e) => e.textContent.includes(t)), {}, selector, text);
// A list may be drawn again at any time, so the element is found and clicked in one step.
const press = (selector, text = "") =>
  page.waitForFunction(
    (s, t) => {
      const e = [...document.querySelectorAll(s)].find((each) => each.textContent.includes(t) && !each.disabled);
      e?.click();
      return Boolean(e);
    },
    {},
    selector,
    text,
  );
const press_in_row = (table, text, selector) =>
  page.waitForFunction(
    (rows, t, s) => {
      const e = [...document.querySelectorAll(rows)].find((row) => row.textContent.includes(t))?.querySelector(s);
      e?.click();
      return Boolean(e);
    },
    {},
    `${table} tr`,
    text,
    selector,
  );
const fill = async (selector, text) =>
  (await page.waitForSelector(selector)).evaluate((e, t) => {
    e.value = t;
    e.dispatchEvent(new Event("input", { bubbles: true }));
  }, text);
async function open_tab(label) {
  await press(".tabs a", label);
  await sees(".tabs [aria-current]", label);
}
async function post(path, body) {
  const response = await fetch(`${server}/_lambdainvoke/${path}`, { method: "POST", body: JSON.stringify(body) });
  assert.ok(response.ok, await response.text());
}

// Adds a trigger, and waits until the form says so. is_new: its resource is unknown, so the console asks first.
async function add(kind, fields, is_new = false) {
  await page.select("#kind", kind);
  for (const [name, value] of Object.entries(fields)) await (value === true ? press(`#o-${name}`) : fill(`#o-${name}`, value));
  await press("#add");
  if (is_new) await press("#confirm .danger");
  await page.waitForSelector("#add + .good, form .error");
  assert.deepEqual(await page.$$eval("form .error", (all) => all.map((e) => e.textContent)), [], kind);
}
async function simulate(label, event) {
  await press_in_row("#triggers", label, "button");
  await fill("#occurrence", JSON.stringify({ ...JSON.parse(await page.$eval("#occurrence", (e) => e.value)), ...event }));
  await press("button", "Send event");
  await sees("[role=status]", "1 trigger matched");
}
// Opens the invocation that a trigger has caused, and reads its log.
async function read_log(source, text) {
  await open_tab("Invocations");
  await press_in_row("#invocations", source, "a");
  await sees("#timeline .moment .good", "success");
  await page.$eval("#timeline details", (e) => e.open || e.querySelector("summary").click());
  await page.waitForFunction(
    (t) => [...document.querySelectorAll("#timeline pre")].some((e) => e.textContent.includes("called with") && e.textContent.includes(t)),
    {},
    text,
  );
  await open_tab("Triggers");
}
const offered = (selector) => page.$eval(selector, (e) => [...e.list.options].map((o) => o.value).sort());
const count_columns = (selector) =>
  page.$$eval(`${selector} .form > div > :is(input, select, textarea, .many)`, (all) => new Set(all.map((e) => e.getBoundingClientRect().left)).size);

const stories = {
  async "New function says beforehand that it needs --allow-code"() {
    await page.goto(without_code + "/#/+");
    await sees("#view .warn", "--allow-code");
  },
  async "both forms of a function URL are listed, and a redirect works"() {
    await page.goto(server);
    await sees("#routes", `${server}/_aws/lambda-url/`);
    await page.goto(await page.$eval("#routes a.url", (a) => a.href));
    await sees("h1", "Sign in");
  },
  async "a function is created and invoked"() {
    await page.goto(server);
    await sees("h1", "Application");
    await press("a", "New function");
    await fill("[name=name]", "hello");
    assert.equal(await page.$("#view .warn"), null);
    await press("button", "Create function");
    await sees("h1", "hello");
    await open_tab("Settings");
    await fill("[name=dead]", "failed");
    await press("button", "Save");
    await sees("#head", "dead-letter queue: sqs failed");
    assert.equal(await count_columns(".two > :last-child"), 1);
    await open_tab("Test");
    await press("#view button.main");
    await sees("#log", "called with");
    await open_tab("Triggers");
  },
  async "the fields of each form are lined up"() {
    for (const kind of await page.$$eval("#kind option", (all) => all.map((o) => o.value))) {
      await page.select("#kind", kind);
      await press("form summary");
      assert.equal(await count_columns("form"), 1, kind);
    }
  },
  async "errors name the labels"() {
    await page.select("#kind", "s3");
    assert.deepEqual(await page.$$eval("[name=events]:checked", (all) => all.map((e) => e.value)), ["s3:ObjectCreated:*"]);
    await press("[name=events]:checked");
    await press("#add");
    await sees("form .error", "“Bucket”, “Event types”, “I know that");
    await press("[name=events][value='s3:ObjectCreated:*']");
    await page.select("#kind", "sns");
    await fill("#o-topic", "arn:wrong");
    await press("#add");
    await sees("form .error", "Topic: ");
    await sees("#wrong", "Topic: ");
    await page.select("#kind", "dynamodb");
    await fill("#o-stream", "absent");
    await sees("#wrong", "Table's stream: the server has no table named");
    await page.select("#kind", "sqs");
    await fill("#o-queue", "orders");
    await fill("#o-batchSize", "0");
    await press("#add");
    await sees("form .error", "Batch size");
  },
  async "a queue is offered, and found by its name or its URL"() {
    assert.deepEqual(await offered("#o-queue"), ["failed", "orders"]);
    await fill("#o-queue", `${server}/000000000000/failed`);
    await sees("#command", '"arn:aws:sqs:us-east-1:000000000000:failed"');
    await add("sqs", { queue: "orders", batchSize: "" });
    await post("queues/orders/messages", { MessageBody: "first order" });
    await read_log("SQS", "first order");
  },
  async "a Kinesis stream"() {
    await add("kinesis", { stream: "clicks", startingPosition: "TRIM_HORIZON", onFailureArn: "news" });
    assert.deepEqual(await offered("#o-stream"), ["clicks"]);
    await post("streams/clicks/records?key=a", "click");
    await read_log("Kinesis", "aws:kinesis");
  },
  async "a table's stream"() {
    await add("dynamodb", { stream: "notes", startingPosition: "TRIM_HORIZON" });
    await post("tables/notes/records", { NewImage: { id: { S: "first note" } } });
    await read_log("DynamoDB", "first note");
  },
  async "a Kafka topic"() {
    await add("msk", { cluster: "local", topic: "prices", batchSize: "1", window: "0", startingPosition: "TRIM_HORIZON" });
    const { EventSourceMappings: all } = await (await fetch(`${server}/2015-03-31/event-source-mappings`)).json();
    assert.equal(all.find((mapping) => mapping.Topics).MaximumBatchingWindowInSeconds, 0);
    await post("logs/prices/records", "price");
    await read_log("MSK", "aws:kafka");
  },
  async "an SNS topic"() {
    await add("sns", { topic: "news", deadLetterArn: "failed" });
    assert.deepEqual(await offered("#o-topic"), ["news"]);
    await simulate("SNS", { message: "first news" });
    await read_log("SNS", "first news");
  },
  async "a bucket"() {
    await add("s3", { bucket: "files", recursiveAck: true }, true);
    await simulate("S3", { key: "first.txt" });
    await read_log("S3", "first.txt");
  },
  async "an EventBridge rule"() {
    await add("events", { ruleName: "sales", pattern: '{"source": ["shop"]}' });
    await simulate("EventBridge", { source: "shop", detailType: "first sale", detail: {} });
    await read_log("EventBridge", "first sale");
  },
  async "a route of an HTTP API"() {
    await add("apigw-http", { apiId: "shop" });
    await simulate("API Gateway HTTP", { method: "GET", target: "/first-page" });
    await read_log("API Gateway HTTP", "/first-page");
  },
  async "a route of a REST API"() {
    await add("apigw-rest", { apiId: "blog" });
    await simulate("API Gateway REST", { method: "GET", target: "/first-post" });
    await read_log("API Gateway REST", "/first-post");
  },
  async "a field is required only while its condition holds"() {
    await page.select("#kind", "alexa");
    await press("#add");
    await sees("form .error", "Skill id is required");
    await add("alexa", { skillIdVerification: "disable" });
  },
  async "a schedule"() {
    await add("schedule", { expression: "rate(1 day)" });
    await post("clock", { advance_ms: 864e5 });
    await read_log("Schedule", "Scheduled Event");
  },
};

try {
  for (const [name, story] of Object.entries(stories)) {
    await story();
    console.log(name);
  }
  assert.deepEqual(errors, []);
} catch (error) {
  console.error(await page.$eval("body", (body) => body.innerText.slice(0, 3000)));
  throw error;
} finally {
  await browser.close();
}
