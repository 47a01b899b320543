// Writes to the buckets of bucket_cors.py from pages in Chromium, in each way that a page has. A key is HOST-WAY.
// It prints the keys of the uploads whose ETag the page could read.
import { createServer } from "node:http";
import puppeteer from "puppeteer-core";

const site = createServer((_, response) => response.setHeader("Content-Type", "text/html").end("<body>"));
await new Promise((resolve) => site.listen(5173, "127.0.0.1", resolve));
const browser = await puppeteer.launch({
  executablePath: process.argv[2],
  timeout: 120000,
  args: ["--no-sandbox", "--disable-background-networking", "--host-resolver-rules=MAP *.test 127.0.0.1"],
});

async function upload(url, host) {
  const form = (key) => {
    const body = new FormData();
    body.append("key", key);
    body.append("file", new Blob(["text"]), "a");
    return body;
  };
  const quietly = (promise) => promise.catch(() => null);
  const put = await quietly(fetch(`${url}/${host}-put`, { method: "PUT", body: "text" }));
  await quietly(fetch(`${url}/${host}-header`, { method: "PUT", body: "text", headers: { "X-Other": "1" } }));
  await quietly(fetch(url, { method: "POST", mode: "no-cors", body: form(`${host}-form`) }));
  await quietly(fetch(url, { method: "POST", mode: "no-cors", referrerPolicy: "no-referrer", body: form(`${host}-null`) }));
  return put?.headers.get("ETag") ? [`${host}-put`] : [];
}

try {
  const page = await browser.newPage();
  const read = [];
  for (const host of ["localhost", "app.shop.test", "other.test"]) {
    await page.goto(`http://${host}:5173/`, { timeout: 120000 });
    for (const url of ["http://127.0.0.1:4566/closed", "http://shop.localhost:4566", "http://127.0.0.1:9001/relayed"])
      read.push(...(await page.evaluate(upload, url, host)));
  }
  console.log(JSON.stringify(read));
} finally {
  await browser.close();
  site.close();
}
