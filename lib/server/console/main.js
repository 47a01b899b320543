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

// ---- functions, on the left

async function load_functions() {
  const all = [];
  for (let n = 1000; n === 1000; n = state.place.Functions.length) {
    state.place = await get(own + "functions" + (all.length ? "?after=" + enc(all.at(-1).FunctionName) : ""));
    all.push(...state.place.Functions);
  }
  all.sort((a, b) => is_cdk_helper(a.FunctionName) - is_cdk_helper(b.FunctionName));
  const names = all.map((f) => f.FunctionName);
  const has_new_names = names.join() !== state.functions.map((f) => f.FunctionName).join();
  if (has_new_names) state.labels = short_names(names, NAME_WIDTH.list, 2);
  if (has_new_names || is_deleted_list_due()) await load_deleted(names);
  state.functions = all;
}

const find_function = (name) => state.functions.find((f) => f.FunctionName === name);
const is_from_template = (name) => Boolean(state.server.HasTemplate && find_function(name)?.IsFromTemplate);

function show_sums() {
  const sum = (key) => state.functions.reduce((n, f) => n + f[key], 0);
  const sums = [plural(sum("Invocations"), "invocation"), plural(sum("Errors"), "error"), plural(sum("Throttles"), "throttle"), `${sum("Waiting")} waiting`];
  fill($("#sums"), sums.join(" · "));
}

const LISTED = 1000;
function list_functions() {
  const wanted = $("#find").value.trim().toLowerCase(),
    all = state.functions;
  const found = wanted
    ? all.filter((f) => f.FunctionName.toLowerCase().includes(wanted) || f.Description.toLowerCase().includes(wanted))
    : all;
  const count = wanted ? `${found.length} of ${all.length}` : plural(all.length, "function");
  fill($("#found"), all.length === 0 ? "No functions yet." : count);
  const current = Math.max(
    0,
    found.findIndex((f) => f.FunctionName === state.name),
  );
  fill(
    $("#functions"),
    found.slice(0, LISTED).map((f, i) =>
      el(
        "li",
        { "data-key": f.FunctionName },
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
    state.deleted.filter(({ name }) => name.toLowerCase().includes(wanted)).slice(0, LISTED).map(deleted_item),
  );
}

// ---- one of them: its line, and a view

// The triggers of a function, the function, and its destinations.
function flow_of(name, { triggers, destinations, description }) {
  const link = (view, content, title) => el("a", { href: `#/${name}/${view}`, title }, content);
  const qualified = (qualifier) => (qualifier ? ` (${qualifier})` : "");
  const trigger_link = (t) => link("triggers", `${label_of(t.Kind)} ${cut_middle(source_of(t), NAME_WIDTH.list)}${qualified(qualifier_of(t))}`, t.SourceArn);
  const destination_link = ({ label, qualifier, arn }) =>
    link(arn.includes(":sqs:") ? "events" : "settings", `${label}${qualified(qualifier)}: ${cut_middle(short_arn(arn), NAME_WIDTH.list)}`, arn);
  return [
    el("p", { id: "about" }, description),
    el(
      "ul",
      { className: "flow", ariaLabel: "Triggers, function, destinations" },
      el(
        "li",
        {},
        triggers.length === 0 && link("triggers", "add a trigger"),
        triggers.slice(0, 3).map(trigger_link),
        triggers.length > 3 && link("triggers", `${triggers.length - 3} more`),
      ),
      el("li", {}, el("b", { title: name }, short_function(name))),
      el("li", {}, destinations.length === 0 && link("settings", "add a destination"), destinations.map(destination_link)),
    ),
  ];
}

async function function_head(name) {
  const head = el("div", { id: "head" });
  const load = async () => {
    const [triggers, destinations] = await Promise.all([load_triggers(name), load_destinations(name)]);
    return { triggers, destinations, description: find_function(name)?.Description };
  };
  await polled(head, load, (data) => fill(head, flow_of(name, data))).poll();
  return head;
}

const keys_form = () =>
  form(
    [
      ["Access key ID", text("id", ""), "A key from the server's --credentials file"],
      ["Secret access key", el("input", { name: "secret", type: "password", autocomplete: "off" }), "Stored only in this browser tab"],
    ],
    "Sign in",
    async (f) => {
      state.keys = [f.id.value.trim(), f.secret.value.trim()];
      await get(configuration_path(state.name)); // a wrong key leaves the form as it is
      sessionStorage.setItem("keys", JSON.stringify(state.keys));
      await draw();
    },
  );

const error_line = (error) => el("p", { className: "error", role: "alert" }, error.message);
const view_box = (...content) => el("div", { id: "view", "data-key": unique_key() }, content);

// With --auth sigv4, only the admin routes respond before the person has signed in. The Invocations view needs no others.
async function function_page(name, view) {
  const tabs = Object.entries(VIEWS).map(([each, [label]], i) =>
    el("a", { href: `#/${name}/${each}`, "aria-current": each === view ? "page" : undefined, title: `Shortcut: ${i + 1}` }, label),
  );
  const head = await function_head(name);
  const is_refused = head.failure?.status === 403;
  const content = is_refused && view !== "invocations" ? [error_line(head.failure), keys_form()] : await VIEWS[view][1]();
  return [el("h1", {}, name), !is_refused && head, problems_section(name), el("nav", { className: "tabs", ariaLabel: "Views" }, tabs), view_box(content)];
}

// The kind of page that the address stands for. It changes when a function is created or deleted.
function page_kind() {
  if (state.name === ALL) return "overview";
  if (state.name === "+") return "new";
  if (state.name === "") return state.functions.length === 0 ? "new" : "start";
  return find_function(state.name) ? "function" : "missing";
}

async function page_content(kind, name, view) {
  if (kind === "overview") return [el("h1", {}, PAGES[view][0]), view_box(await PAGES[view][1]())];
  if (kind === "new") return view_box(new_view());
  if (kind === "start") return quiet("Select a function on the left, or press / to search by name.");
  if (kind === "missing") return [el("h1", {}, name), view_box(await deleted_view(name))];
  return function_page(name, view);
}

// Builds the page for the address. From then on, its polled elements update themselves in place.
let drawn = {};
async function draw() {
  const { name, view } = state;
  const mine = (drawn = { kind: page_kind() });
  document.body.classList.toggle("inside", name !== "");
  document.title = (name ? (name === ALL ? PAGES[view][0] : name) + " · " : "") + "lambdainvoked";
  list_functions();
  for (const a of $("#pages").children) a.ariaCurrent = a.hash === `#/${name}/${view}` ? "page" : null;
  const content = await page_content(mine.kind, name, view).catch((error) => {
    mine.kind = "failed"; // so the next poll tries again
    return error_line(error);
  });
  if (mine !== drawn) return;
  clear_messages($("#main"));
  fill($("#main"), el("a", { id: "back", href: "#/" }, "‹ Functions"), content);
}

function go() {
  const [, name = "", view = "", detail = "", item = ""] = location.hash.split("/"),
    same = name === state.name && view === state.view;
  state.name = name;
  state.view = name === ALL ? (Object.hasOwn(PAGES, view) ? view : "application") : Object.hasOwn(VIEWS, view) ? view : "test";
  state.detail = detail;
  state.item = item;
  if (!same) $("#main").scrollTop = 0;
  list_journal();
  const drawing = draw();
  if (!same) $("#functions [aria-current]")?.scrollIntoView({ block: "nearest" });
  return drawing;
}

// ---- the clock

const ADVANCES = [
  ["minute", "+1 min", 6e4],
  ["hour", "+1 h", 36e5],
  ["day", "+1 day", 864e5],
];

function show_clock() {
  const { now_ms, next_deadline_ns, monotonic_ns, virtual } = state.clock;
  const has_timer = next_deadline_ns !== null;
  const due_ms = Math.max(0, Math.ceil((next_deadline_ns - monotonic_ns) / 1e6));
  const advance = (advance_ms) => action("POST", own + "clock", { advance_ms });
  const when = due_ms > 0 ? `in ${span(due_ms)}` : "now";
  fill($("#clock"), el("b", {}, instant(now_ms)), " UTC");
  fill($("#due"), has_timer ? `Next timer ${when}` : "No timers pending");
  fill(
    $("#hands"),
    virtual && [
      button("Skip to next timer", advance(Math.max(1, due_ms)), { id: "next", title: "Shortcut: n", disabled: !has_timer }),
      ADVANCES.map(([id, label, ms]) => button(label, advance(ms), { id })),
    ],
  );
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
        keyed_tr(
          l.seq,
          el("td", { className: "mute" }, instant(Date.parse(l.at))),
          el("td", { title: l.fn }, short_function(l.fn)),
          td(l.step),
          el("td", { className: tone(l.why) === "bad" ? "bad" : "" }, l.why),
          td(l.id && el("a", { href: `#/${l.fn.split(":")[0]}/events/${l.id}` }, l.id.slice(0, 8))),
        ),
      ),
  );
}

// Adds the new lines. It asks for the newest known line again, because that line is gone after a restart of the server.
async function load_journal() {
  const newest = state.journal[0];
  const text = await ask_text("GET", own + "journal?since=" + (newest ? newest.seq - 1 : 0));
  const lines = text.split("\n").filter(Boolean).map(read);
  if (newest && (lines[0]?.seq !== newest.seq || lines[0].at !== newest.at || lines[0].id !== newest.id)) {
    state.journal = [];
    return load_journal();
  }
  if (newest) lines.shift();
  state.journal = [...lines.reverse(), ...state.journal].slice(0, 1024);
}

// ---- polling

// Updates the whole page. Updates run one at a time, so an older response never replaces a newer one.
let last_update = Promise.resolve();
let n_updates = 0;
function live() {
  n_updates++;
  last_update = last_update.then(update_page).finally(() => n_updates--);
  return last_update;
}

// Returns the job of a button that sends one request. The page is also updated after a refusal, which often means that it was outdated.
const action = (method, path, body) => () => ask(method, path, body).finally(live);

let listed;
async function update_frame() {
  state.kinds ??= await get(own + "trigger-kinds");
  [state.clock, state.server, state.problems] = await Promise.all(["clock", "apis", "problems"].map((path) => get(own + path)));
  await Promise.all([load_journal(), load_functions()]);
  show_clock();
  const lists = JSON.stringify([state.functions, state.deleted, state.problems, state.journal[0]]);
  if (lists === listed) return;
  listed = lists;
  show_sums();
  list_functions();
  list_journal();
}

// The address is followed only once the functions are known.
function start() {
  if (!location.hash && state.functions.length && innerWidth > 760) history.replaceState(null, "", `#/${ALL}/application`);
  addEventListener("hashchange", go);
  return go();
}

async function update_page() {
  try {
    await update_frame();
    $("#gone").hidden = true;
    if (!drawn.kind) await start();
    else if (drawn.kind !== page_kind()) await draw();
    else await Promise.all([...document.querySelectorAll("[data-polled]")].map((e) => e.poll()));
  } catch (e) {
    fill($("#gone"), `${e.message} The page may be outdated. Retrying every second.`);
    $("#gone").hidden = false;
  }
}

// ---- keys

const KEYS = [
  ["/", "Find a function"],
  ["↓ ↑", "Move to the next or previous function"],
  ["1 … 7", "Switch tabs: Test, Code, Triggers, Events, Settings, Versions, Invocations"],
  ["a", "Show the application diagram"],
  ["i", "Show the invocations of all functions"],
  ["Ctrl Enter", "Invoke the function, or submit the form"],
  ["n", "Advance the virtual clock to the next timer"],
  ["Tab", "Indent, in an editor for code or JSON"],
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

// The main button that is nearest to the focus. Outside a form, it is that of the view only if the view has no other.
function main_button_for(focused) {
  const limit = $("dialog[open]") ?? $("#view");
  for (let at = limit?.contains(focused) ? focused : limit; at && limit.contains(at); at = at.parentNode) {
    const found = at.querySelectorAll("button.main");
    if (found.length > 0) return found.length === 1 ? found[0] : null;
  }
  return null;
}

document.addEventListener("keydown", (e) => {
  const at = e.target,
    links = [...document.querySelectorAll("#functions a")],
    names = Object.keys(VIEWS);
  if (e.key === "Enter" && (e.ctrlKey || e.metaKey))
    main_button_for(at)?.click();
  else if (e.key === "Escape" && is_field(at)) at.blur();
  else if ((e.key === "ArrowDown" || e.key === "ArrowUp") && (at.id === "find" || links.includes(at))) {
    const next = links[links.indexOf(at) + (e.key === "ArrowDown" ? 1 : -1)];
    (next ?? (e.key === "ArrowUp" ? $("#find") : at)).focus();
  } else if (e.key === "Enter" && at.id === "find") links[0]?.click();
  else if (is_field(at) || e.ctrlKey || e.metaKey || e.altKey || e.repeat || $("dialog[open]")) return;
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
live();
setInterval(() => document.hidden || n_updates > 0 || live(), 1000);
