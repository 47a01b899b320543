// code.js - the Code view and the New function dialog. Both edit a short Python or JavaScript handler, and upload it as a zip built in the
// browser.

const LANGUAGES = {
  python: [
    "python3.13",
    "index.py",
    'def handler(event, context):\n    print("called with", event)\n    return {"hello": event.get("name", "world")}\n',
  ],
  nodejs: [
    "nodejs22.x",
    "index.mjs",
    'export async function handler(event) {\n  console.log("called with", event);\n  return { hello: event.name ?? "world" };\n}\n',
  ],
  durable: [
    "python3.13",
    "index.py",
    'from aws_durable_execution_sdk_python import durable_execution\nfrom aws_durable_execution_sdk_python.config import Duration\n\n@durable_execution\ndef handler(event, context):\n    name = context.step(lambda _: event.get("name", "world"), name="greet")\n    context.wait(Duration.from_days(14), name="sleep")\n    return {"hello": name}\n',
    { ExecutionTimeout: 2592000 },
  ],
};

function checksum(bytes) {
  let c = ~0;
  for (const b of bytes) {
    c ^= b;
    for (let i = 0; i < 8; i++) c = (c >>> 1) ^ (0xedb88320 & -(c & 1));
  }
  return ~c >>> 0;
}
const new_file = (name, text, mode = 0o100644 * 65536) => {
  const data = new TextEncoder().encode(text);
  return { name, data, mode, method: 0, crc: checksum(data), size: data.length };
};

// Numbers as a zip has them: [bytes, value] …
function numbers(list) {
  const v = new DataView(new ArrayBuffer(list.reduce((n, [w]) => n + w, 0)));
  list.reduce((at, [w, value]) => {
    v[w === 2 ? "setUint16" : "setUint32"](at, value, true);
    return at + w;
  }, 0);
  return v;
}
function zip(files) {
  const parts = [],
    index = [];
  let at = 0;
  for (const f of files) {
    const name = new TextEncoder().encode(f.name);
    const both = [
      [2, 20],
      [2, 0x800],
      [2, f.method],
      [4, 0x210000],
      [4, f.crc],
      [4, f.data.length],
      [4, f.size],
      [2, name.length],
      [2, 0],
    ];
    index.push(numbers([[4, 0x02014b50], [2, 0x314], ...both, [2, 0], [2, 0], [2, 0], [4, f.mode], [4, at]]), name);
    parts.push(numbers([[4, 0x04034b50], ...both]), name, f.data);
    at += 30 + name.length + f.data.length;
  }
  const n = files.length,
    size = index.reduce((sum, p) => sum + p.byteLength, 0);
  const blob = new Blob([
    ...parts,
    ...index,
    numbers([
      [4, 0x06054b50],
      [4, 0],
      [2, n],
      [2, n],
      [4, size],
      [4, at],
      [2, 0],
    ]),
  ]);
  return new Promise((done) => {
    const reader = new FileReader();
    reader.onload = () => done(reader.result.split(",")[1]);
    reader.readAsDataURL(blob);
  });
}

// The files of a zip, their bytes as they lie there; text_of gives one as text.
function unzip(buffer) {
  const v = new DataView(buffer),
    files = [];
  let end = buffer.byteLength - 22;
  while (v.getUint32(end, true) !== 0x06054b50) end--;
  for (let at = v.getUint32(end + 16, true), n = v.getUint16(end + 10, true); n > 0; n--) {
    const u2 = (i) => v.getUint16(at + i, true),
      u4 = (i) => v.getUint32(at + i, true),
      from = u4(42);
    const data = new Uint8Array(buffer, from + 30 + v.getUint16(from + 26, true) + v.getUint16(from + 28, true), u4(20));
    files.push({
      name: new TextDecoder().decode(new Uint8Array(buffer, at + 46, u2(28))),
      data,
      mode: u4(38),
      method: u2(10),
      crc: u4(16),
      size: u4(24),
    });
    at += 46 + u2(28) + u2(30) + u2(32);
  }
  return files;
}
const text_of = (f) =>
  new Response(f.method === 0 ? f.data : new Blob([f.data]).stream().pipeThrough(new DecompressionStream("deflate-raw"))).text();

async function code_view() {
  const name = state.name,
    f = await get(lambda + enc(name)),
    at = f.Code?.Location,
    handler = f.Configuration.Handler;
  if (!at) return quiet(`${name} has no deployment package to edit. Its handler, ${handler}, is compiled code that the server has loaded.`);
  const files = unzip(await (await send("GET", new URL(at).pathname)).arrayBuffer()),
    module = handler.slice(0, handler.lastIndexOf("."));
  const first = files.find((g) => g.name.replace(/\.\w+$/, "") === module) ?? files[0],
    code = editor("    ", { id: "code", ariaLabel: "Code" });
  const pick = choice(
      "file",
      files.filter((g) => !g.name.endsWith("/")).map((g) => [g.name, `${g.name}, ${size(g.size)}`]),
      first.name,
    ),
    done = el("span", { className: "good", role: "status" });
  const open = async () => {
    const file = files.find((g) => g.name === pick.value);
    code.disabled = file.size > SHOWN;
    code.value = code.disabled ? "This file is too large to edit in the web console." : await text_of(file);
  };
  pick.onchange = () => attempt(pick, open);
  pick.ariaLabel = "File";
  await open();
  return [
    code_warning(),
    line(pick, small(`${f.Configuration.Runtime}, ${handler}`)),
    code,
    line(
      button(
        "Save",
        async () => {
          done.textContent = "";
          const i = files.findIndex((g) => g.name === pick.value);
          if (!code.disabled) files[i] = new_file(pick.value, code.value, files[i].mode);
          await ask("PUT", lambda + enc(name) + "/code", { ZipFile: await zip(files) });
          done.textContent = "Saved. The next invocation runs the new code.";
        },
        { className: "main", title: "Ctrl+Enter" },
      ),
      done,
    ),
  ];
}

// The server stores uploaded code in any case, and refuses it only at the first invocation.
const code_warning = () =>
  !state.allows_code &&
  el("p", { id: "no-code", className: "warn" }, "This server does not run code that you write here. To run it, start the server again with --allow-code.");

function new_view() {
  const code = editor("    ", { id: "code", name: "code", value: LANGUAGES.python[2] });
  const language = choice("language", [
    ["python", "Python"],
    ["nodejs", "Node.js"],
    ["durable", "Python, durable"],
  ]);
  language.onchange = () => {
    if (Object.values(LANGUAGES).some((l) => l[2] === code.value)) code.value = LANGUAGES[language.value][2];
  };
  return [
    el("h1", {}, "New function"),
    code_warning(),
    form(
      [
        ["Name", text("name", "", "hello")],
        ["Language", language, "A durable function needs the package aws-durable-execution-sdk-python"],
        ["Code", code],
      ],
      "Create function",
      async (f) => {
        const [Runtime, file, , DurableConfig] = LANGUAGES[language.value],
          FunctionName = f.name.value.trim();
        if (!FunctionName) throw new Error("Enter a function name. It may contain letters, digits, - and _.");
        await ask("POST", lambda.slice(0, -1), {
          FunctionName,
          Runtime,
          Handler: "index.handler",
          Role: "arn:aws:iam::000000000000:role/lambdainvoke",
          DurableConfig,
          Code: { ZipFile: await zip([new_file(file, code.value)]) },
        });
        await functions();
        location.hash = `#/${FunctionName}/test`;
      },
    ),
  ];
}
