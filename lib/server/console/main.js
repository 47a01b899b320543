// main.js - starts the web console and draws its frame: the function list, the clock, the journal and the keyboard shortcuts. It selects
// the view.

const VIEWS = {
  test: ["Test", test_view],
  code: ["Code", code_view],
  triggers: ["Triggers", triggers_view],
  events: ["Events", events_view],
  settings: ["Settings", settings_view],
  versions: ["Versions", versions_view],
  invocations: ["Invocations", invocations_view],
};
// The views that are not about one function. In the address, ALL stands where the name of a function would.
const PAGES = {
  application: ["Application", application_view],
  invocations: ["Invocations", invocations_view],
};

async function qualifiers(name) {
  const path = lambda + enc(name),
    [{ Versions }, { Aliases }] = await Promise.all([get(path + "/versions"), get(path + "/aliases")]);
  return [...Versions.map((v) => v.Version), ...Aliases.map((a) => a.Name)];
}

// ---- functions, on the left

async function functions() {
  const all = [];
  for (let n = 1000; n === 1000; n = state.place.Functions.length) {
    state.place = await get(own + "functions" + (all.length ? "?after=" + enc(all.at(-1).FunctionName) : ""));
    all.push(...state.place.Functions);
  }
  state.functions = all.sort((a, b) => is_cdk_helper(a.FunctionName) - is_cdk_helper(b.FunctionName));
  state.labels = short_names(all.map((f) => f.FunctionName), NAME_WIDTH.list, 2);
  list_functions();
  const sum = (key) => all.reduce((n, f) => n + f[key], 0);
  $("#sums").textContent =
    `${plural(sum("Invocations"), "invocation")} · ${plural(sum("Errors"), "error")} · ${plural(sum("Throttles"), "throttle")} · ${sum("Waiting")} waiting`;
}

const LISTED = 1000;
function list_functions() {
  const wanted = $("#find").value.trim().toLowerCase(),
    all = state.functions;
  const found = wanted
    ? all.filter((f) => f.FunctionName.toLowerCase().includes(wanted) || f.Description.toLowerCase().includes(wanted))
    : all;
  $("#found").textContent =
    all.length === 0 ? "No functions yet." : wanted ? `${found.length} of ${all.length}` : plural(all.length, "function");
  const current = Math.max(
    0,
    found.findIndex((f) => f.FunctionName === state.name),
  );
  fill(
    $("#functions"),
    found.slice(0, LISTED).map((f, i) =>
      el(
        "li",
        {},
        el(
          "a",
          {
            href: `#/${f.FunctionName}/${state.view in VIEWS ? state.view : "test"}`,
            title: f.FunctionName,
            tabIndex: i === current ? 0 : -1, // Tab passes the list in one step, arrows go through it
            "aria-current": f.FunctionName === state.name ? "page" : undefined,
          },
          el("span", {}, list_label(short_function(f.FunctionName))),
          f.Waiting + f.Running > 0 && el("small", { title: "Pending or running events" }, String(f.Waiting + f.Running)),
          stopped_mark(f.FunctionName),
          is_cdk_helper(f.FunctionName) && el("small", { title: "CDK has added this function for its deployments" }, "CDK"),
          f.IsPaused && el("small", { className: "warn" }, "paused"),
        ),
      ),
    ),
    found.length > LISTED && el("li", { className: "empty" }, `… and ${found.length - LISTED} more; use the search field to find them`),
  );
}

// ---- one of them: its line, and a view

// Where the results of a function go, as [word, ARN] …, and its description.
async function ends_of(name) {
  const [{ FunctionEventInvokeConfigs: configs }, config] = await Promise.all([
    get(async_path(name, "/list")),
    get(lambda + enc(name) + "/configuration"),
  ]);
  const to = configs.find((c) => c.FunctionArn.endsWith("$LATEST"))?.DestinationConfig ?? {};
  const ends = [
    ["on success", to.OnSuccess?.Destination],
    ["on failure", to.OnFailure?.Destination],
    ["dead-letter queue", config.DeadLetterConfig?.TargetArn],
  ];
  return [ends.filter((e) => e[1]), config.Description];
}

// What invokes it, the function, and where its results go.
async function flow_of(name) {
  const [{ Triggers: all }, [ends, about]] = await Promise.all([get(own + "triggers?FunctionName=" + enc(name)), ends_of(name)]);
  const link = (view, content, title) => el("a", { href: `#/${name}/${view}`, title }, content);
  const triggers = all.slice(0, 3).map((t) => link("triggers", `${label_of(t.Kind)} ${cut_middle(source_of(t), NAME_WIDTH.list)}`, t.SourceArn));
  return [
    el("p", { id: "about" }, about),
    el(
      "ul",
      { className: "flow", ariaLabel: "Triggers, function, destinations" },
      el(
        "li",
        {},
        all.length === 0 && link("triggers", "add a trigger"),
        triggers,
        all.length > 3 && link("triggers", `${all.length - 3} more`),
      ),
      el("li", {}, el("b", { title: name }, short_function(name))),
      el(
        "li",
        {},
        ends.length === 0 && link("settings", "add a destination"),
        ends.map(([word, arn]) => link(arn.includes(":sqs:") ? "events" : "settings", `${word}: ${cut_middle(short_arn(arn), NAME_WIDTH.list)}`, arn)),
      ),
    ),
  ];
}
const head = async () => fill($("#head"), await flow_of(state.name));

const keys_form = () =>
  form(
    [
      ["Access key ID", text("id", ""), "A key from the server's --credentials file"],
      ["Secret access key", el("input", { name: "secret", type: "password", autocomplete: "off" }), "Stored only in this browser tab"],
    ],
    "Sign in",
    async (f) => {
      state.keys = [f.id.value.trim(), f.secret.value.trim()];
      sessionStorage.setItem("keys", JSON.stringify(state.keys));
      await draw();
    },
  );

let drawn = 0;
async function draw() {
  const mine = ++drawn,
    main = $("#main"),
    name = state.name;
  document.body.classList.toggle("inside", name !== "");
  document.title = (name ? (name === ALL ? PAGES[state.view][0] : name) + " · " : "") + "lambdainvoked";
  list_functions();
  for (const a of $("#pages").children) a.ariaCurrent = a.hash === `#/${name}/${state.view}` ? "page" : null;
  if (name === ALL) {
    const [title, view] = PAGES[state.view],
      content = await view();
    if (mine === drawn) fill(main, el("a", { id: "back", href: "#/" }, "‹ Functions"), el("h1", {}, title), el("div", { id: "view", "data-key": mine }, content));
    return;
  }
  if (name === "+" || state.functions.length === 0)
    return fill(main, el("a", { id: "back", href: "#/" }, "‹ Functions"), el("div", { id: "view", "data-key": mine }, new_view()));
  if (!name) return fill(main, quiet("Select a function on the left, or press / to search by name."));
  const tabs = Object.entries(VIEWS).map(([view, [label]], i) =>
    el("a", { href: `#/${name}/${view}`, "aria-current": view === state.view ? "page" : undefined, title: `Shortcut: ${i + 1}` }, label),
  );
  const [flow, content] = await Promise.all([
    flow_of(name).catch(() => []),
    VIEWS[state.view][1]().catch((e) => [el("p", { className: "error", role: "alert" }, e.message), e.status === 403 && keys_form()]),
  ]);
  if (mine !== drawn) return; // another one was chosen meanwhile
  fill(
    main,
    el("a", { id: "back", href: "#/" }, "‹ Functions"),
    el("h1", {}, name),
    el("div", { id: "head" }, flow),
    problems_section(name),
    el("nav", { className: "tabs", ariaLabel: "Views" }, tabs),
    el("div", { id: "view", "data-key": mine }, content),
  );
}

function go() {
  const [, name = "", view = "", detail = "", item = ""] = location.hash.split("/"),
    same = name === state.name && view === state.view;
  state.name = name;
  state.view = name === ALL ? (view in PAGES ? view : "application") : view in VIEWS ? view : "test";
  state.detail = detail;
  state.item = item;
  if (!same) $("#main").scrollTop = 0;
  list_journal();
  const drawing = draw();
  if (!same) $("#functions [aria-current]")?.scrollIntoView({ block: "nearest" });
  return drawing;
}

// ---- the clock and its hand

async function clock() {
  const c = (state.clock = await get(own + "clock")),
    due = c.next_deadline_ns === null ? null : Math.max(0, Math.ceil((c.next_deadline_ns - c.monotonic_ns) / 1e6));
  fill($("#clock"), el("b", {}, instant(c.now_ms)), " UTC");
  $("#due").textContent = due === null ? "No timers pending" : `Next timer ${due ? `in ${span(due)}` : "now"}`;
  if (!c.virtual) return;
  if (!$("#hands").children.length) {
    fill(
      $("#hands"),
      [
        ["next", "Skip to next timer"],
        ["minute", "+1 min", 6e4],
        ["hour", "+1 h", 36e5],
        ["day", "+1 day", 864e5],
      ].map(([id, word, ms]) =>
        button(
          word,
          async () => {
            await ask("POST", own + "clock", { advance_ms: ms ?? Math.max(1, state.clock.due) });
            await live();
          },
          { id, title: ms ? undefined : "Shortcut: n" },
        ),
      ),
    );
  }
  c.due = due;
  $("#next").disabled = due === null;
}

// ---- the journal

function list_journal() {
  const all = $("#all").checked || !state.name || state.name === ALL;
  fill(
    $("#journal"),
    state.journal
      .filter((l) => all || l.fn.split(":")[0] === state.name)
      .slice(0, 200)
      .map((l) =>
        el(
          "tr",
          {},
          el("td", { className: "mute" }, instant(Date.parse(l.at))),
          el("td", { title: l.fn }, short_function(l.fn)),
          td(l.step),
          el("td", { className: tone(l.why) === "bad" ? "bad" : "" }, l.why),
          td(l.id && el("a", { href: `#/${l.fn.split(":")[0]}/events/${l.id}` }, l.id.slice(0, 8))),
        ),
      ),
  );
}

// What is new. The newest line that is known is asked for again: if it is not there, the host has begun anew.
async function journal() {
  const newest = state.journal[0],
    from = newest ? newest.seq - 1 : 0;
  let lines = (await (await send("GET", own + "journal?since=" + from)).text())
    .split("\n")
    .filter(Boolean)
    .map((l) => JSON.parse(l));
  if (newest && (lines[0]?.seq !== newest.seq || lines[0].at !== newest.at || lines[0].id !== newest.id)) {
    state.journal = [];
    return journal();
  }
  if (newest) lines = lines.slice(1);
  state.journal = [...lines.reverse(), ...state.journal].slice(0, 1024);
  return lines.length > 0;
}

// Look what is new, one look after the other. While a button is held down nothing moves away under the pointer.
let turn = Promise.resolve(),
  n_looks = 0,
  is_stale = true,
  is_held = false;
const live = () => {
  n_looks++;
  return (turn = turn.then(look).finally(() => n_looks--));
};
async function look() {
  try {
    await clock();
    is_stale = (await journal()) || is_stale;
    is_stale = (await load_problems()) || is_stale;
    $("#gone").hidden = true;
    if (!is_held) for (const e of document.querySelectorAll("[data-polled]")) await e.poll();
    if (!is_stale || is_held) return;
    is_stale = false;
    list_journal();
    await functions();
    for (const e of document.querySelectorAll("[data-live]")) await e.news();
  } catch (e) {
    $("#gone").textContent = `${e.message} Retrying every second.`;
    $("#gone").hidden = false;
  }
}
addEventListener("pointerdown", () => (is_held = true), true);
for (const name of ["pointerup", "pointercancel"]) addEventListener(name, () => (is_held = false), true);

// ---- keys

const KEYS = [
  ["/", "Find a function"],
  ["↓ ↑", "Move to the next or previous function"],
  ["1 … 7", "Switch tabs: Test, Code, Triggers, Events, Settings, Versions, Invocations"],
  ["a", "Show the application diagram"],
  ["i", "Show the invocations of all functions"],
  ["Ctrl Enter", "Invoke the function, or submit the form"],
  ["n", "Advance the virtual clock to the next timer"],
  ["Esc", "Leave the input field"],
  ["?", "Show these shortcuts"],
];
function keys() {
  const d = $("#keys");
  fill(
    d,
    el(
      "table",
      {},
      KEYS.map(([key, what]) => tr(td(el("kbd", {}, key)), td(what))),
    ),
    el("form", { method: "dialog" }, el("button", {}, "Close")),
  );
  d.showModal();
}
document.addEventListener("keydown", (e) => {
  const at = e.target,
    links = [...document.querySelectorAll("#functions a")],
    names = Object.keys(VIEWS);
  if (e.key === "Enter" && (e.ctrlKey || e.metaKey))
    (at.closest("form, section, #view") ?? $("#view"))?.querySelector("button.main")?.click();
  else if (e.key === "Escape" && is_field(at)) at.blur();
  else if ((e.key === "ArrowDown" || e.key === "ArrowUp") && (at.id === "find" || links.includes(at))) {
    const next = links[links.indexOf(at) + (e.key === "ArrowDown" ? 1 : -1)];
    (next ?? (e.key === "ArrowUp" ? $("#find") : at)).focus();
  } else if (e.key === "Enter" && at.id === "find") links[0]?.click();
  else if (is_field(at) || e.ctrlKey || e.metaKey || e.altKey || $("dialog[open]")) return;
  else if (e.key === "/") $("#find").focus();
  else if (e.key === "?") keys();
  else if (e.key === "n") $("#next")?.click();
  else if (e.key === "a") location.hash = `#/${ALL}/application`;
  else if (e.key === "i") location.hash = `#/${ALL}/invocations`;
  else if (state.name && state.name !== ALL && names[e.key - 1]) location.hash = `#/${state.name}/${names[e.key - 1]}`;
  else return;
  e.preventDefault();
});

$("#help").onclick = keys;
$("#find").oninput = list_functions;
$("#all").onchange = list_journal;
$("#fold").onclick = () => ($("#fold").ariaExpanded = String(document.body.classList.toggle("journal")));
(async () => {
  [state.kinds, { AllowsCode: state.allows_code }] = await Promise.all([get(own + "trigger-kinds"), get(own + "apis"), live()]);
  if (!location.hash && state.functions.length && innerWidth > 760) history.replaceState(null, "", `#/${ALL}/application`);
  addEventListener("hashchange", go); // not before it is known which functions there are
  await go();
  setInterval(() => document.hidden || n_looks > 0 || live(), 1000);
})();
