// conflicts.js - saves changes without undoing those of another writer. The Code, Settings and Versions views use it.
//
// A save reloads the resource, applies only the person's edits to it, and sends the RevisionId that it has just read. It asks first if
// the other writer has changed the same file, field or environment variable.

async function confirm_overwrite(conflicts) {
  if (conflicts.length === 0) return;
  const message = `Conflict: ${conflicts.join(", ")} changed on the server after you began to edit.`;
  if (await confirmed(`${message}\n\nOverwrite that change with yours?`, "Overwrite")) return;
  throw new Error(`${message} Nothing was saved. Copy your input, and press “Discard changes” to see the newer version.`);
}

async function ask_with_revision(method, path, body, RevisionId) {
  try {
    return await ask(method, path, { ...body, RevisionId });
  } catch (error) {
    if (error.status !== 412) throw error;
    await live();
    throw new Error("Conflict: another change has reached the server first, so nothing was saved. Your input is still here; check it, and try again.");
  }
}
const put_revision = (path, body, revision) => ask_with_revision("PUT", path, body, revision);

const label_text = (field) => field.labels[0].textContent;

// Resolves to a polled form that edits existing settings. Its fields follow the server until the person edits them.
//   fields(data)        returns the rows, as for `form`
//   save(edited, data)  gets the edited fields by name. A field with the attribute data-merged finds its conflicts there
async function settings_form(scope, load, fields, save) {
  const box = el("div", { "data-draft": scope, oninput: () => show(box.data) });
  async function submit() {
    const data = await current_data(box);
    const edited = draft_fields(box).filter((field) => is_edited(field) && !field.readOnly);
    if (edited.length === 0) return "There are no changes to save.";
    const saved = new Map(edited.map((field) => [field.name, { value: field.value, initial: field.initial, label: label_text(field) }]));
    const conflicts = edited.filter((field) => field.initial !== field.given && !field.hasAttribute("data-merged"));
    await confirm_overwrite(conflicts.map(label_text));
    await save(Object.fromEntries(saved), data);
    forget_saved(scope, saved);
    await Promise.all([box.refresh(), live()]);
    return "Saved.";
  }
  function discard() {
    discard_drafts(scope);
    clear_messages($("button.main", box));
    show(box.data);
  }
  function show(data) {
    const fresh = form(fields(data), "Save", submit);
    if (drafts_of(scope).size > 0) fresh.lastChild.append(careful("Discard changes", discard, "Discard your changes to this form?"));
    fill(box, fresh);
  }
  await polled(box, load, show).poll();
  return box;
}
