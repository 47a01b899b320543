// The page of jobs says when PostgreSQL is down, and recovers by itself. jobs_page.py has scheduled three jobs.
import assert from "node:assert/strict";
import { browse } from "./jobs_browser.mjs";

await browse(async ({ page, url, text, shows, press, ask }) => {
  await page.goto(url);
  await shows("#states", "Scheduled 3");
  await shows("#source", "Connected to PostgreSQL");
  await ask("stop");
  await shows("#source", "The queue cannot be read. The counts are from");
  assert.notEqual(await text("#gone"), "");
  await ask("start");
  await shows("#source", "Connected to PostgreSQL");
  assert.equal(await text("#gone"), "");
  await press("#bulk", "Run all now");
  await press("#confirm", "Run all now");
  await shows("#states", "Due 3");
});
