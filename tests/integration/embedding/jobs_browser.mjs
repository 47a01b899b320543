// Opens Chromium for the scripts that jobs_page.py runs, and gives them their helpers.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import puppeteer from "puppeteer-core";

export async function browse(steps) {
  const [chromium, url] = process.argv.slice(2);
  const input = createInterface({ input: process.stdin });
  const replies = input[Symbol.asyncIterator]();
  const browser = await puppeteer.launch({
    executablePath: chromium,
    timeout: 120000,
    args: ["--no-sandbox", "--disable-background-networking", "--disable-component-update", "--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1"],
  });
  const page = await browser.newPage();
  const errors = [];
  const text = (selector) => page.$eval(selector, (e) => e.textContent);
  const until = (condition, ...values) => page.waitForFunction(condition, { polling: 50 }, ...values);
  const shows = (selector, wanted) => until((s, t) => document.querySelector(s)?.textContent.includes(t), selector, wanted);
  // Waits for an enabled link or button whose text begins with `label`.
  const find = (selector, label) =>
    until((s, t) => [...(document.querySelector(s)?.querySelectorAll("a, button") ?? [])].find((e) => e.textContent.startsWith(t) && !e.disabled), selector, label);
  const press = async (selector, label) => (await find(selector, label)).evaluate((e) => e.click());
  const save = (name) => process.env.SCREENSHOTS && page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png` });
  // Calls a helper of jobs_page.py.
  async function ask(...words) {
    console.log(JSON.stringify(words));
    return JSON.parse((await replies.next()).value);
  }
  try {
    page.on("pageerror", (error) => errors.push(error));
    page.setDefaultTimeout(120000);
    await page.setViewport({ width: 1000, height: 560 });
    await steps({ browser, page, url, text, until, shows, find, press, save, ask });
    assert.deepEqual(errors, []);
  } catch (error) {
    console.error(errors, await page.evaluate(() => document.body.innerText.slice(0, 2000)));
    throw error;
  } finally {
    input.close();
    await browser.close();
  }
}
