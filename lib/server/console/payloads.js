// payloads.js - shows events, responses and messages with all digits of their numbers, and downloads their original bytes. A payload is
// a string or a Uint8Array.

const from_base64 = (base64) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));

// Returns undefined for binary data. A byte order mark stays in the text.
function text_of(payload) {
  if (typeof payload === "string") return payload;
  if (payload.includes(0)) return undefined;
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(payload);
  } catch {
    return undefined;
  }
}

function download_button(title, payload) {
  const extension = text_of(payload) === undefined ? "bin" : "txt";
  const save = () => download(`${title.toLowerCase()}.${extension}`, payload);
  return button("Download", save, { className: "plain", ariaLabel: `Download the ${title.toLowerCase()}` });
}

// transform: changes the text that is shown, but not the download.
function payload_block(payload, props, transform = (text) => text) {
  const pre = el("pre", { tabIndex: 0, ...props });
  const text = text_of(payload);
  if (text === undefined) fill(pre, small(`${size(payload.length)} of binary data`));
  else show_text(pre, pretty(transform(text)), payload);
  return pre;
}

// The members whose strings often hold JSON: the body of an SQS message or an HTTP request or response, and the Message of SNS.
const NESTED_MEMBER = /^"(body|Message|MessageBody|Detail)"$/;

// Puts the objects and arrays in those strings in their place. It works on the text, for the same reason as `pretty`.
function expanded(text, depth = 0) {
  if (text.length > SHOWN || depth > 4 || read(text) === undefined) return text;
  let previous = ["", ""];
  return text.replace(/"(?:[^"\\]|\\.)*"|[^"\s]/g, (token) => {
    const is_nested = token[0] === '"' && previous[1] === ":" && NESTED_MEMBER.test(previous[0]),
      inner = is_nested ? JSON.parse(token) : "";
    previous = [previous[1], token];
    return /^\s*[{[]/.test(inner) && read(inner) !== undefined ? expanded(inner, depth + 1) : token;
  });
}

// A section with a payload that never changes. A function gets a body as a string, so the heading says when it is shown as JSON, and
// can turn that off.
function nested_payload(title, payload, note) {
  const text = text_of(payload);
  const block = (transform) => payload_block(payload, { ariaLabel: title }, transform);
  const box = el("div", {}, block(expanded));
  const toggle = el("input", { type: "checkbox", checked: true, onchange: () => fill(box, block(toggle.checked ? expanded : undefined)) });
  const is_nested = text !== undefined && expanded(text) !== text;
  const heading = h2(title, note, download_button(title, payload), is_nested && el("label", {}, toggle, "Parse JSON in strings"));
  return el("section", { "data-key": title, "data-lazy": "" }, heading, box);
}
