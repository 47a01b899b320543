// Uses the page of `lambdainvoke jobs FILE web` in Chromium, on the queue that jobs_page.py has filled. At the end it kills the program.
import assert from "node:assert/strict";
import { browse } from "./jobs_browser.mjs";

await browse(async ({ page, url, shows, press, save, ask }) => {
  await page.goto(url);
  await shows("#counts", "100,000");
  await press("#counts", "webhook");
  await shows("#jobs", "HttpError: HTTP 503");
  await save("jobs");
  await press("#jobs", "Cancel");
  await press("#confirm", "Cancel");
  await shows("#states", "Retrying 11");
  await press("#bulk", "Run all now");
  await press("#confirm", "Run all now");
  await shows("#done", "Made 11 jobs due");

  await shows("#destinations", "call 1");
  await press("#destinations", "Send all now");
  await shows("#destinations", "call 2");
  await shows("#outbox", "function not found");
  await press("#outbox", "Show rows");
  await shows("#job", "<img src=x>");
  await save("outbox");
  await press("#job", "Close");

  await press("#counts", "100,000");
  await shows("#pager", "1–50 of 100,000");
  await press("#pager", "Next");
  await shows("#jobs", '{"order": 100}');
  await press("#pager", "Previous");
  await shows("#jobs", '{"order": 1}');

  await press("#states", "Scheduled");
  await shows("#jobs", "<img src=x onerror=document.title='ran'>\\u202e");
  await page.type("#search input", `${await page.$eval("#jobs button", (e) => e.title)}\n`);
  await shows("#payload", "<img src=x");
  assert.equal(await page.$("img"), null);
  await press("#job", "Run now");
  await shows("#states", "Due 100,001");

  await press("#counts", "export");
  await shows("#title", "export");
  await press("#states", "Running");
  await shows("#pager", "of 1");
  await press("#jobs", "Cancel");
  await press("#confirm", "Cancel");
  await shows("#states", "Running 0");

  await press("#counts tr:nth-child(3)", "Pause");
  await shows("#counts tr:nth-child(3)", "paused");
  await press("#counts", "invoice");
  await shows("#pager", "1–50 of 60");
  await save("failed");
  await page.type("#search input", "taken\n");
  await shows("#job", "Unique keytaken");
  await press("#job", "Close");
  await press("#jobs", "");
  await shows("#job", "Last error");
  await save("job");
  await press("#job", "Retry");
  await shows("#states", "Failed 59");
  await press("#jobs", "Discard");
  await press("#confirm", "Discard");
  await shows("#states", "Failed 58");
  await press("#bulk", "Retry all");
  await press("#confirm", "Retry all");
  await shows("#done", "Retried 55 jobs");
  await shows("#done", "Left 3 jobs");
  await shows("#done", "has its unique key");
  await shows("#pager", "1–3 of 3");
  await press("#bulk", "Discard all");
  await press("#confirm", "Discard all");
  await shows("#states", "Failed 0");
  await shows("#states", "Due 56");

  await ask("kill");
  await shows("#source", "No program is running");
  await press("#counts", "100,001");
  await shows("#pager", "of 100,001");
  await page.emulateMediaFeatures([{ name: "prefers-color-scheme", value: "dark" }]);
  await page.setViewport({ width: 420, height: 700 });
  await save("narrow");

  await page.goto(url.replace(/#.*/, "#wrong"));
  await shows("#gone", "The token is missing or wrong");
});
