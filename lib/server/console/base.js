"use strict";
// base.js - the foundation of the web console, which the other files use: shared state, requests to the server, and formatting.

const own = "/_lambdainvoke/",
  lambda = "/2015-03-31/functions/";
const enc = encodeURIComponent;

// The page as it stands. view: of the function; journal: its newest lines.
const state = {
  functions: [],
  labels: new Map(), // the short name of each function
  deleted: [], // the functions that no longer exist, but still have events or triggers
  server: {}, // its options
  place: {},
  name: "",
  view: "test",
  journal: [],
  clock: {},
  samples: null,
  kinds: null,
  keys: JSON.parse(sessionStorage.getItem("keys")),
};

// With --auth sigv4 the operations of AWS want a signature, from this page as from any client.
const hex = (buffer) => [...new Uint8Array(buffer)].map((b) => b.toString(16).padStart(2, "0")).join("");
const utf8 = (text) => new TextEncoder().encode(text);
const hash = async (text) => hex(await crypto.subtle.digest("SHA-256", utf8(text)));
const mac = async (key, text) =>
  crypto.subtle.sign("HMAC", await crypto.subtle.importKey("raw", key, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]), utf8(text));
async function sign(method, target, body, headers) {
  const [id, secret] = state.keys,
    [path, query = ""] = target.split("?"),
    algorithm = "AWS4-HMAC-SHA256";
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, ""),
    scope = [time.slice(0, 8), state.place.Region, "lambda", "aws4_request"];
  headers["X-Amz-Date"] = time;
  const all = Object.entries({ ...headers, Host: location.host })
      .map(([k, v]) => [k.toLowerCase(), v])
      .sort(),
    names = all.map((h) => h[0]).join(";");
  const asked = [
    method,
    path.split("/").map(enc).join("/"),
    query.split("&").sort().join("&"),
    ...all.map((h) => h.join(":")),
    "",
    names,
    await hash(body ?? ""),
  ];
  let key = utf8("AWS4" + secret);
  for (const part of scope) key = await mac(key, part);
  const signature = hex(await mac(key, [algorithm, time, scope.join("/"), await hash(asked.join("\n"))].join("\n")));
  headers.Authorization = `${algorithm} Credential=${id}/${scope.join("/")}, SignedHeaders=${names}, Signature=${signature}`;
}

const offline_error = () => Object.assign(new Error("The server is not responding. Is lambdainvoked still running?"), { is_offline: true });

// Sends a request to the server, and returns its response with any status.
async function send(method, path, body, headers = {}, signal = undefined) {
  if (body !== undefined) headers["Content-Type"] ??= "application/json";
  if (body !== undefined && typeof body !== "string") body = JSON.stringify(body);
  if (state.keys && !path.startsWith("/_")) await sign(method, path, body, headers);
  try {
    return await fetch(path, { method, headers, body, signal });
  } catch {
    throw offline_error();
  }
}
const read = (text) => {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
};
// As `read`, but JSON.stringify gives each number of the result its original digits. Such a number may be an object.
const read_exact = (text) =>
  JSON.parse(text, (_, value, { source } = {}) => (typeof value === "number" && source && source !== String(value) ? JSON.rawJSON(source) : value));

// AWS's message for a bad name quotes a regular expression. These say it in words, by the API's name for the member.
const NAME_RULES = {
  functionName: "function name. Use 1 to 64 letters, digits, hyphens and underscores",
  name: "name. Use letters, digits, hyphens and underscores, and not only digits",
  handler: "handler. Use the form FILE.FUNCTION, without spaces",
};
function explain_pattern(message) {
  const [, value, member] = /Value '(.*?)' at '([\w.]+)' failed to satisfy constraint: Member must satisfy regular expression/s.exec(message) ?? [];
  if (!member) return message;
  return `“${value}” is not a valid ${NAME_RULES[member] ?? `value for ${member}. Check its spelling and its form`}.`;
}

// Returns the text of a successful response, and throws the server's message otherwise. A GET has a timeout, so that polling outlasts
// a server that hangs.
const GET_TIMEOUT_MS = 10000;
async function ask_text(method, path, body) {
  const response = await send(method, path, body, {}, method === "GET" ? AbortSignal.timeout(GET_TIMEOUT_MS) : undefined);
  const text = await response.text().catch(() => Promise.reject(offline_error()));
  if (response.ok) return text;
  const error = read(text);
  const message = error?.Message ?? error?.message ?? (text || `The server returned status ${response.status}.`);
  throw Object.assign(new Error(explain_pattern(message)), { status: response.status });
}
const ask = async (method, path, body) => read(await ask_text(method, path, body));
const get = (path) => ask("GET", path);

// Returns the array `member` of all pages of a list in the Lambda API.
async function get_all(path, member) {
  let page = await get(path);
  const all = page[member];
  while (page.NextMarker) {
    page = await get(`${path}?Marker=${enc(page.NextMarker)}`);
    all.push(...page[member]);
  }
  return all;
}

// ---- how things are written

const plural = (n, word) => `${n.toLocaleString("en")} ${word}${n === 1 ? "" : "s"}`;
const instant = (ms) => new Date(ms).toISOString().replace("T", " ").slice(0, 19);
function span(ms) {
  const s = Math.round(ms / 1000);
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  if (s < 120) return `${s} s`;
  if (s < 7200) return `${Math.floor(s / 60)} min${s % 60 ? ` ${s % 60} s` : ""}`;
  return s < 172800 ? `${Math.floor(s / 3600)} h ${Math.floor((s % 3600) / 60)} min` : `${Math.floor(s / 86400)} days`;
}
const from_now = (ms) => (ms > state.clock.now_ms ? `in ${span(ms - state.clock.now_ms)}` : "now");
const size = (n) => (n < 1024 ? plural(n, "byte") : n < 1 << 20 ? `${(n / 1024).toFixed(1)} KB` : `${(n / (1 << 20)).toFixed(1)} MB`);
const short_arn = (arn) => arn.replace(/^arn:[^:]*:([^:]*):[^:]*:[^:]*:/, "$1 ");

// Saves `bytes`, which are a Uint8Array, an ArrayBuffer or a string for UTF-8, as a file.
function download(name, bytes) {
  const link = el("a", { href: URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" })), download: name });
  link.click();
  URL.revokeObjectURL(link.href);
}

// Laying out megabytes would stop the page, so a long text is cut, and has a button that downloads `original`.
const SHOWN = 100000;
function show_text(pre, text, original = text) {
  const save = () => download("payload.txt", original);
  fill(pre, text.slice(0, SHOWN), text.length > SHOWN && button(`… Download all ${size(new Blob([original]).size)}`, save));
}

// Indents JSON. It works on the text, because JSON.parse rounds large numbers, reorders keys and drops duplicate ones.
function pretty(text) {
  if (text.length > SHOWN || read(text) === undefined) return text;
  let depth = 0;
  const next_line = (change) => "\n" + "  ".repeat(Math.min((depth += change), 40));
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") return token + next_line(1);
    if (token === "}" || token === "]") return next_line(-1) + token;
    return token === "," ? "," + next_line(0) : token === ":" ? ": " : token.trim();
  });
}
