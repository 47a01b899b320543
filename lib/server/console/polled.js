// polled.js - elements that load their own data, and update themselves in place. main.js polls them every second, and after each action.

let n_keys = 0;
// An element with such a key is replaced as a whole, so its handlers may refer to it through a variable.
const unique_key = () => `#${++n_keys}`;

// A failed request leaves the element's content and input as they are. The frame of the page says if the server does not respond.
function show_failure(e, error) {
  e.failure = error;
  if (!error || error.is_offline) return e.failure_line?.remove();
  e.failure_line ??= Object.assign(el("p", { className: "bad", role: "alert" }), { about: e });
  fill(e.failure_line, error.message);
  if (e.failure_line.parentNode !== e) e.prepend(e.failure_line);
}

// Gives `e` the method poll(), which calls `show` with the result of `load` if that has changed. refresh() calls it in any case.
function polled(e, load, show) {
  let shown;
  let last = Promise.resolve();
  let next;
  async function update() {
    next = undefined;
    try {
      const data = await load();
      const text = JSON.stringify(data);
      e.data = data;
      if (text !== shown) await show(data);
      shown = text;
      restore_drafts(e);
      show_failure(e, undefined);
    } catch (error) {
      show_failure(e, error);
    }
  }
  e.dataset.polled = "";
  e.dataset.key = unique_key();
  e.poll = () => (last = next ??= last.then(update)); // the calls that come during one update share the next
  e.refresh = () => {
    last.then(() => (shown = undefined));
    shown = undefined;
    return e.poll();
  };
  return e;
}

// Resolves to a polled section once it has its first content. `content` turns the data into its children.
async function polled_section(label, load, content) {
  const section = el("section", { ariaLabel: label });
  await polled(section, load, (data) => fill(section, content(data))).poll();
  return section;
}

// Polls `e`, and returns the data that it then shows. A change must not be based on older data, so a failure is thrown.
async function current_data(e) {
  await e.poll();
  if (e.failure) throw e.failure;
  return e.data;
}

const first_only = (n_shown, total) => total > n_shown && quiet(`These are the first ${n_shown} of ${total.toLocaleString("en")}.`);
