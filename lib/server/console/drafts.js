// drafts.js - stores the input of forms and editors until it is saved or discarded, so that it outlasts a change of view and a reload.
//
// The attribute data-draft of an element names the scope of the fields in it. A draft is the { value, initial } of an edited field.
// Drafts are in sessionStorage, so each browser tab has its own.

const DRAFT_PREFIX = "draft ";
const all_drafts = new Map(); // by scope, and then by the field's name
const unstored_scopes = new Set(); // those for which sessionStorage had no space
for (const key of Object.keys(sessionStorage).filter((each) => each.startsWith(DRAFT_PREFIX)))
  all_drafts.set(key.slice(DRAFT_PREFIX.length), new Map(read(sessionStorage.getItem(key))));

const drafts_of = (scope) => new Map(all_drafts.get(scope));
const has_drafts = (pattern) => [...all_drafts.keys()].some((scope) => pattern.test(scope));
const has_unstored_drafts = () => unstored_scopes.size > 0;

// An undefined draft deletes the stored one.
function store_draft(scope, name, draft) {
  const drafts = drafts_of(scope);
  if (draft) drafts.set(name, draft);
  else drafts.delete(name);
  all_drafts.delete(scope);
  unstored_scopes.delete(scope);
  sessionStorage.removeItem(DRAFT_PREFIX + scope);
  if (drafts.size === 0) return;
  all_drafts.set(scope, drafts);
  try {
    sessionStorage.setItem(DRAFT_PREFIX + scope, JSON.stringify([...drafts]));
  } catch {
    unstored_scopes.add(scope);
  }
}

const scope_of = (field) => field.name && field.closest("[data-draft]")?.dataset.draft;
const draft_name = (field) => (field.type === "checkbox" ? `${field.name} ${field.value}` : field.name);
const draft_fields = (root) => [...root.querySelectorAll("input, textarea, select")].filter(scope_of);
const fields_in_scope = (scope) => draft_fields(document).filter((field) => scope_of(field) === scope);

function note_input(field) {
  if (!is_field(field) || !scope_of(field)) return;
  const value = value_of(field);
  if (value === field.given) field.initial = value;
  // Input that was undone would otherwise stand in for a value that another writer has set meanwhile.
  if (!is_edited(field)) reset_field(field);
  store_draft(scope_of(field), draft_name(field), is_edited(field) ? { value, initial: field.initial } : undefined);
  for (const done of field.closest("form, section, dialog").querySelectorAll("span.good[role=status]")) done.remove();
}
for (const type of ["input", "change"]) addEventListener(type, (event) => note_input(event.target), true);

// Sets a field as if the person had typed the value.
function type_into(field, value) {
  field.value = value;
  note_input(field);
}

function reset_field(field) {
  set_value(field, field.given);
  field.initial = field.given;
}

function restore_drafts(root) {
  for (const field of draft_fields(root)) {
    const draft = all_drafts.get(scope_of(field))?.get(draft_name(field));
    if (!draft || is_edited(field)) continue;
    if (draft.value === field.given) {
      store_draft(scope_of(field), draft_name(field), undefined);
      continue;
    }
    set_value(field, draft.value);
    field.initial = draft.initial;
  }
}

function with_drafts(scope, e) {
  e.dataset.draft = scope;
  restore_drafts(e);
  return e;
}

function discard_drafts(scope) {
  for (const name of drafts_of(scope).keys()) store_draft(scope, name, undefined);
  fields_in_scope(scope).forEach(reset_field);
}

// Forgets the drafts in `saved`, which the server now has. Input that came during the request stays, and starts from the saved value.
function forget_saved(scope, saved) {
  for (const [name, { value }] of saved) {
    const newer = all_drafts.get(scope)?.get(name);
    store_draft(scope, name, newer && newer.value !== value ? { value: newer.value, initial: value } : undefined);
  }
  for (const field of fields_in_scope(scope)) if (saved.has(draft_name(field))) field.initial = saved.get(draft_name(field)).value;
}

// Runs a job that creates something from the fields in `root`, and then empties the fields that have not changed meanwhile.
async function submit_drafts(root, job) {
  const sent = draft_fields(root).map((field) => [field, value_of(field)]);
  const result = await job();
  for (const [field, value] of sent) {
    if (value_of(field) !== value) continue;
    store_draft(scope_of(field), draft_name(field), undefined);
    reset_field(field);
  }
  return result;
}

// As `form`, for a job that creates something.
function draft_form(scope, fields, text, job) {
  const submit = (elements) => submit_drafts(elements[0].form, () => job(elements));
  return with_drafts(scope, form(fields, text, submit));
}
