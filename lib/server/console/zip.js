// zip.js - reads and writes the zip files of the Code view. An entry that is not edited keeps its compressed bytes, name, mode and time.

const ZIP = { local: 0x04034b50, central: 0x02014b50, end: 0x06054b50, stored: 0, deflated: 8, utf8_name: 0x800, has_descriptor: 8 };

function checksum(bytes) {
  let c = ~0;
  for (const b of bytes) {
    c ^= b;
    for (let i = 0; i < 8; i++) c = (c >>> 1) ^ (0xedb88320 & -(c & 1));
  }
  return ~c >>> 0;
}

const with_content = (entry, data) => ({ ...entry, data, method: ZIP.stored, crc: checksum(data), size: data.length });

// A regular file that is made on Unix, and dated 1980-01-01.
const new_entry = (name, text) =>
  with_content({ raw_name: utf8(name), made_by: 0x314, flags: ZIP.utf8_name, time: 0x210000, mode: 0o100644 * 65536 }, utf8(text));

// Packs a list of [width in bytes, value] in little-endian order.
function numbers(list) {
  const v = new DataView(new ArrayBuffer(list.reduce((n, [w]) => n + w, 0)));
  list.reduce((at, [w, value]) => {
    v[w === 2 ? "setUint16" : "setUint32"](at, value, true);
    return at + w;
  }, 0);
  return v;
}

// Returns the zip file in base64.
function zip(entries) {
  const parts = [];
  const index = [];
  let at = 0;
  for (const { raw_name, made_by, flags, method, time, crc, data, size, mode } of entries) {
    const common = [[2, 20], [2, flags], [2, method], [4, time], [4, crc], [4, data.length], [4, size], [2, raw_name.length], [2, 0]];
    index.push(numbers([[4, ZIP.central], [2, made_by], ...common, [2, 0], [2, 0], [2, 0], [4, mode], [4, at]]), raw_name);
    parts.push(numbers([[4, ZIP.local], ...common]), raw_name, data);
    at += 30 + raw_name.length + data.length;
  }
  const index_size = index.reduce((sum, part) => sum + part.byteLength, 0);
  const end = numbers([[4, ZIP.end], [4, 0], [2, entries.length], [2, entries.length], [4, index_size], [4, at], [2, 0]]);
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result.split(",")[1]);
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(new Blob([...parts, ...index, end]));
  });
}

// Returns the entries of a zip file, still compressed. It refuses ZIP64, because `zip` could not write it back.
function unzip(buffer) {
  const view = new DataView(buffer);
  const u2 = (at) => view.getUint16(at, true);
  const u4 = (at) => view.getUint32(at, true);
  const unreadable = new Error("The web console cannot read this deployment package, because it is not a plain zip file. It may use ZIP64.");
  let end = buffer.byteLength - 22;
  while (end >= 0 && u4(end) !== ZIP.end) end--;
  if (end < 0 || u2(end + 10) === 0xffff) throw unreadable;
  const entries = [];
  let at = u4(end + 16);
  while (entries.length < u2(end + 10)) {
    if (at > end || u4(at) !== ZIP.central || [20, 24, 42].some((field) => u4(at + field) === 0xffffffff)) throw unreadable;
    const local = u4(at + 42);
    const raw_name = new Uint8Array(buffer, at + 46, u2(at + 28));
    entries.push({
      name: new TextDecoder().decode(raw_name),
      raw_name,
      made_by: u2(at + 4),
      flags: u2(at + 8) & ~ZIP.has_descriptor,
      method: u2(at + 10),
      time: u4(at + 12),
      crc: u4(at + 16),
      size: u4(at + 24),
      mode: u4(at + 38),
      data: new Uint8Array(buffer, local + 30 + u2(local + 26) + u2(local + 28), u4(at + 20)),
    });
    at += 46 + u2(at + 28) + u2(at + 30) + u2(at + 32);
  }
  return entries;
}

const is_symbolic_link = (entry) => ((entry.mode >>> 16) & 0o170000) === 0o120000;

async function content_of(entry) {
  if (entry.method === ZIP.stored) return entry.data;
  const stream = new Blob([entry.data]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}
