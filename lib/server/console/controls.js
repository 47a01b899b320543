// controls.js - the buttons, forms and confirmations of the web console and of the page of jobs. Each acts once, and shows its error.

// The second click of a double click never presses a button, whichever is under the pointer by then. Neither does a click on a button
// whose text has changed since the pointer went down, nor an Enter key that is held.
let pressed_text;
function ignore(event) {
  event.preventDefault();
  event.stopPropagation();
}
function guard_pointer(event) {
  const target = event.target.closest?.("button");
  if (event.type === "mousedown") pressed_text = target?.textContent;
  if (!target || event.detail === 0) return;
  if (event.detail > 1 || target.textContent !== pressed_text) ignore(event);
}
function guard_key(event) {
  const is_new_line = event.target.nodeName === "TEXTAREA" && !event.ctrlKey && !event.metaKey;
  if (event.repeat && event.key === "Enter" && !is_new_line) ignore(event);
}
addEventListener("mousedown", guard_pointer, true);
addEventListener("click", guard_pointer, true);
addEventListener("keydown", guard_key, true);

const row_of = (place) => place.closest(".row, tr, form, p") ?? place;

// Shows an error below the row of `place`, or at the top of the page if that row is gone.
function show_error(place, message) {
  const row = row_of(place);
  const error = el("p", { className: "error", role: "alert" }, message);
  error.about = place.isConnected ? place : $("main");
  if (!place.isConnected) $("main").prepend(error);
  else if (row.nodeName === "TR") row.lastElementChild.append(error);
  else row.after(error);
}

// Removes the messages of earlier actions in the row of `place`, and those at the top of the page.
function clear_messages(place) {
  const is_outdated = ({ about }) => about && (about === $("main") || row_of(about) === row_of(place));
  for (const message of [...document.querySelectorAll(".error, .good")].filter(is_outdated)) message.remove();
}

// Runs the job of the button or form `place`, unless it is still running. The job gets `place`.
async function attempt(place, job) {
  if (place.busy) return;
  const had_focus = place === document.activeElement;
  clear_messages(place);
  place.busy = { disabled: place.disabled };
  place.disabled = true;
  try {
    await job(place);
  } catch (e) {
    show_error(place, e.message);
  }
  place.disabled = place.busy.disabled;
  place.busy = null;
  if (had_focus && document.activeElement === document.body) place.focus({ preventScroll: true });
}

// Says beside a button that its job has succeeded.
function show_done(place, message) {
  const done = el("span", { className: "good", role: "status" }, message);
  done.about = place;
  place.parentNode?.append(done);
}

function button(text, job, props) {
  function onclick() {
    attempt(this, job);
  }
  return el("button", { type: "button", ...props, onclick }, text);
}
const plain = (text, job) => button(text, job, { className: "plain" });

// Asks in a modal dialog, and resolves to whether the person has pressed the button `action`. The other button has the focus.
function confirmed(question, action) {
  return new Promise((resolve) => {
    const answer = (is_confirmed) => {
      dialog.close();
      dialog.remove();
      resolve(is_confirmed);
    };
    const dialog = el(
      "dialog",
      { id: "confirm", role: "alertdialog", "aria-labelledby": "question", onclose: () => answer(false) },
      el("p", { id: "question" }, question),
      line(
        el("button", { type: "button", className: "end", autofocus: true, onclick: () => answer(false) }, "Go back"),
        el("button", { type: "button", className: "danger", onclick: () => answer(true) }, action),
      ),
    );
    dialog.onmousedown = (event) => event.detail > 1 && event.preventDefault(); // a double click leaves the focus where it is
    document.body.append(dialog);
    dialog.showModal();
  });
}

// A button for an action that cannot be undone. The job is the one that the button had when it asked.
function careful(text, job, question = `${text}?`) {
  async function onclick() {
    if (!$("#confirm") && (await confirmed(question, text))) attempt(this, job);
  }
  return el("button", { type: "button", className: "plain", onclick }, text);
}

// A form with rows of [label, control, help]. The job gets the form's elements, and may return what to say in place of "Saved."
function form(fields, text, job) {
  function onsubmit(event) {
    event.preventDefault();
    attempt($("button.main", this), async (submit) => show_done(submit, (await job(this.elements)) ?? "Saved."));
  }
  const row = ([label, control, help]) => {
    const [field] = [control].flat();
    field.id ||= "f-" + (field.name ?? label);
    return [el("label", { htmlFor: field.id }, label), el("div", { "data-key": field.id }, control, help && small(help))];
  };
  return el("form", { onsubmit }, el("div", { className: "form" }, fields.map(row)), line(el("button", { className: "main" }, text)));
}

// These edits go through execCommand, so that the browser can undo them.
const insert_text = (text) => document.execCommand("insertText", false, text);

function insert_line(field, step) {
  const last = field.value.slice(0, field.selectionStart).split("\n").at(-1);
  insert_text("\n" + last.match(/^[ \t]*/)[0] + (/[:{[(]$/.test(last) ? step : ""));
}

// Indents the selected lines, or inserts one step at the cursor.
function indent(field, step) {
  const { value, selectionStart, selectionEnd } = field;
  if (selectionStart === selectionEnd) return insert_text(step);
  const start = value.slice(0, selectionStart).lastIndexOf("\n") + 1;
  const lines = value.slice(start, selectionEnd).replace(/^(?=.)/gm, step);
  field.setSelectionRange(start, selectionEnd);
  insert_text(lines);
  field.setSelectionRange(start, start + lines.length);
}

// A field for code or JSON, which indents by `step`. Shift+Tab and Escape leave it.
const editor = (step, props) =>
  el("textarea", {
    spellcheck: false,
    ...props,
    onkeydown(e) {
      const is_tab = e.key === "Tab" && !e.shiftKey;
      if (this.readOnly || e.isComposing || e.ctrlKey || e.metaKey || e.altKey || !(is_tab || e.key === "Enter")) return;
      e.preventDefault();
      if (is_tab) indent(this, step);
      else insert_line(this, step);
    },
  });
const choice = (name, values, now, props) =>
  el(
    "select",
    { name, ...props },
    values.map((v) => {
      const [value, text] = Array.isArray(v) ? v : [v, v];
      return el("option", { value, selected: value === now }, text);
    }),
  );
const copy = (text) => plain("Copy", () => navigator.clipboard.writeText(text()));
