// logs.js - shows the log of an invocation. A line that is a JSON object is shown as its level and its message, and can be expanded.

const LEVEL_TONES = { FATAL: "bad", CRITICAL: "bad", ERROR: "bad", WARN: "warn", WARNING: "warn" };
const PINO_LEVELS = { 10: "TRACE", 20: "DEBUG", 30: "INFO", 40: "WARN", 50: "ERROR", 60: "FATAL" };
// In the text format, the runtimes of Node.js and Python put the time, the request ID and the level before a line.
const LOG_PREFIX = /^(?:\[([A-Z]+)\]\t)?\d{4}-[\d-]+T[\d:.]+Z\t[^\t]*\t(?:([A-Z]+)\t)?/;

function log_line(text) {
  const [prefix = "", python_level, node_level] = LOG_PREFIX.exec(text) ?? [],
    json = text.slice(prefix.length).trim(),
    record = json.startsWith("{") && read(json) && read_exact(json);
  if (!record) return text + "\n";
  const given = record.level ?? record.levelname ?? record.severity ?? python_level ?? node_level,
    name = typeof given === "number" ? PINO_LEVELS[given] : given,
    level = typeof name === "string" ? name.toUpperCase() : "",
    message = record.message ?? record.msg ?? record.errorMessage ?? (record.record && record.type) ?? json;
  function ontoggle() {
    if (!this.lastChild.hasChildNodes()) this.lastChild.append(prefix, pretty(json));
  }
  return el(
    "details",
    { className: "json", ontoggle },
    el("summary", {}, level && el("b", { className: LEVEL_TONES[level] }, level + " "), typeof message === "string" ? message : JSON.stringify(message)),
    el("div", { "data-lazy": "" }),
  );
}

function log_block(text, props) {
  const pre = el("pre", { tabIndex: 0, ariaLabel: "Log", ...props });
  if (text.length > SHOWN) show_text(pre, text);
  else fill(pre, text.replace(/\n$/, "").split("\n").map(log_line));
  return pre;
}
