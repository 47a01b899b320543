// settings.js - the Settings view, which shows and changes a function's configuration, URLs, destinations and concurrency.

const number = (name, value, placeholder) => el("input", { name, type: "number", value, placeholder });
const text = (name, value, placeholder) => el("input", { name, value, placeholder, spellcheck: false, autocomplete: "off" });
const at_path = (date, name, rest) => `/${date}/functions/${enc(name)}/${rest}`;
const configuration_path = (name) => lambda + enc(name) + "/configuration";
const async_path = (name, rest = "") => at_path("2019-09-25", name, "event-invoke-config" + rest);
const url_path = (name, rest = "url") => at_path("2021-10-31", name, rest);

const DEAD_LETTER_TYPES = ["queue", "topic"],
  DESTINATION_TYPES = ["queue", "topic", "function"];

// The version or alias of a URL or an event invoke configuration, or undefined for $LATEST.
function qualifier_in({ FunctionArn }) {
  const [, qualifier] = split_function(FunctionArn);
  return qualifier === "$LATEST" ? undefined : qualifier;
}

// ---- reading the edited fields of settings_form. Each of these returns undefined for a field that is not edited

function filled_text(edit) {
  if (edit?.value.trim() === "") throw new Error(`${edit.label} is empty. Enter a value, or press “Discard changes”.`);
  return edit?.value.trim();
}
const filled_number = (edit) => edit && Number(filled_text(edit));
const edited_arn = (edit, resources, types) => edit && complete_arn(resources, types, edit.label, edit.value.trim());

const confirm_targets = (resources, arns) => confirm_unknown(resources, arns.filter(Boolean).map(own_resource));
const target_field = (name, value, resources, types) => with_offers(text(name, value ?? "", "name or arn:…"), names_of(resources, types));

// ---- environment variables

const format_variables = (variables) =>
  Object.entries(variables)
    .map(([name, value]) => `${name}=${/[\r\n]|^"/.test(value) ? JSON.stringify(value) : value}`)
    .join("\n");

function parse_variables(lines) {
  const variables = new Map();
  for (const each of lines.split("\n").filter((l) => l.trim())) {
    const [, name, written] = /^([^=]*)=(.*)$/s.exec(each) ?? [];
    if (name === undefined) throw new Error(`Environment variables: “${each}” must have the form NAME=VALUE.`);
    if (variables.has(name)) throw new Error(`Environment variables: ${name} is set twice. Remove one of its lines.`);
    const value = written.startsWith('"') ? read(written) : written;
    if (value === undefined) throw new Error(`Environment variables: ${written} begins with a quote, so it must be a valid JSON string.`);
    variables.set(name, value);
  }
  return variables;
}

// The API replaces all variables at once, so the person's changes are applied to those that the function has now.
async function merge_variables(edit, current) {
  const before = parse_variables(edit.initial);
  const mine = parse_variables(edit.value);
  const merged = new Map(Object.entries(current));
  const changed = [...new Set([...before.keys(), ...mine.keys()])].filter((name) => before.get(name) !== mine.get(name));
  const invalid = changed.find((name) => mine.has(name) && !/^[a-zA-Z]\w+$/.test(name));
  if (invalid !== undefined)
    throw new Error(`Environment variables: “${invalid}” is not a valid name. Use a letter, followed by one or more letters, digits or underscores.`);
  await confirm_overwrite(changed.filter((name) => ![before.get(name), mine.get(name)].includes(merged.get(name))));
  for (const name of changed) {
    if (mine.has(name)) merged.set(name, mine.get(name));
    else merged.delete(name);
  }
  return Object.fromEntries(merged);
}

// ---- the general configuration

const LOCKED = "Read-only: the template sets this. To change it here, start the server with --allow-code";

function general_fields({ config, resources, is_locked }) {
  const lockable = (label, field, help) => [label, Object.assign(field, { readOnly: is_locked }), is_locked ? LOCKED : help];
  const value = format_variables(config.Environment?.Variables ?? {});
  const variables = el("textarea", { name: "environment", value, spellcheck: false, placeholder: "NAME=VALUE, one per line", "data-merged": "" });
  const layers = (config.Layers ?? []).map((layer) => layer.Arn).join("\n");
  const layers_field = el("textarea", { name: "layers", value: layers, readOnly: true, placeholder: "none" });
  const layers_help = is_locked ? "Read-only: the template sets this. To change it through the API, start the server with --allow-code" : "Change these through the API";
  return [
    ["Description", text("description", config.Description)],
    ["Timeout", number("timeout", config.Timeout), "seconds"],
    ["Memory", number("memory", config.MemorySize), "MB"],
    lockable("Runtime", text("runtime", config.Runtime)),
    lockable("Handler", text("handler", config.Handler)),
    (is_locked || layers !== "") && ["Layers", layers_field, layers_help],
    lockable("Environment variables", variables, 'Write a multi-line value as a JSON string: "line 1\\nline 2"'),
    ["Dead-letter queue", target_field("dead", config.DeadLetterConfig?.TargetArn, resources, DEAD_LETTER_TYPES), "Receives asynchronous events that failed all attempts"],
  ].filter(Boolean);
}

function general_form(name) {
  const load = async () => {
    const [config, resources] = await Promise.all([get(configuration_path(name)), load_resources()]);
    return { config, resources, is_locked: is_from_template(name) && !state.server.AllowsCode };
  };
  async function save(edited, { config, resources }) {
    const TargetArn = edited_arn(edited.dead, resources, DEAD_LETTER_TYPES);
    const changes = {
      Description: edited.description?.value,
      Timeout: filled_number(edited.timeout),
      MemorySize: filled_number(edited.memory),
      Runtime: filled_text(edited.runtime),
      Handler: filled_text(edited.handler),
      DeadLetterConfig: edited.dead && { TargetArn },
      Environment: edited.environment && { Variables: await merge_variables(edited.environment, config.Environment?.Variables ?? {}) },
    };
    await confirm_targets(resources, [TargetArn]);
    await put_revision(configuration_path(name), changes, config.RevisionId);
  }
  return settings_form(`${name} general`, load, general_fields, save);
}

// ---- function URLs

const load_urls = (name) => get_all(url_path(name, "urls"), "FunctionUrlConfigs");

// The API deletes a URL by its qualifier, which may have got another URL while the dialog was open.
async function remove_url(name, url) {
  const qualifier = qualifier_in(url);
  try {
    if (!(await load_urls(name)).some((each) => each.FunctionUrl === url.FunctionUrl)) throw new Error(`The URL ${url.FunctionUrl} has been removed already.`);
    await ask("DELETE", url_path(name) + (qualifier ? `?Qualifier=${enc(qualifier)}` : ""));
  } finally {
    await live();
  }
}

function url_entry(name, url) {
  const target = [name, qualifier_in(url)].filter(Boolean).join(":");
  const question = `Remove the function URL of ${target}? A new URL gets another address.`;
  return el(
    "div",
    { className: "function-url", "data-key": url.FunctionUrl },
    el("b", { className: "mono" }, target),
    function_url_links(url.FunctionUrl.split("/").at(-2)),
    line(small(`Auth type: ${url.AuthType}, invoke mode: ${url.InvokeMode}`), careful("Remove", () => remove_url(name, url), question)),
  );
}

function url_form(name) {
  const auth_types = [
    ["NONE", "NONE (public)"],
    ["AWS_IAM", "AWS_IAM (signed requests)"],
  ];
  const modes = [
    ["BUFFERED", "BUFFERED"],
    ["RESPONSE_STREAM", "RESPONSE_STREAM (response streaming)"],
  ];
  const fields = [
    ["Auth type", choice("auth", auth_types)],
    ["Invoke mode", choice("mode", modes)],
  ];
  const create = (f) => action("POST", url_path(name), { AuthType: f.auth.value, InvokeMode: f.mode.value })().then(() => "");
  return form(fields, "Create function URL", create);
}

function urls_section(name) {
  const content = (urls) => [
    urls.length > 0 && el("div", { id: "url" }, urls.map((url) => url_entry(name, url))),
    urls.every(qualifier_in) && el("div", { "data-draft": `${name} url` }, url_form(name)),
  ];
  return polled_section("Function URLs", () => load_urls(name), content);
}

// ---- asynchronous invocation

const load_event_configs = (name) => get_all(async_path(name, "/list"), "FunctionEventInvokeConfigs");

const destinations_in = (config) =>
  [
    { label: "on success", qualifier: qualifier_in(config), arn: config.DestinationConfig?.OnSuccess?.Destination },
    { label: "on failure", qualifier: qualifier_in(config), arn: config.DestinationConfig?.OnFailure?.Destination },
  ].filter(({ arn }) => arn);

// Returns the destinations of a function and of its versions and aliases, and its dead-letter queue.
async function load_destinations(name) {
  const [configs, { DeadLetterConfig }] = await Promise.all([load_event_configs(name), get(configuration_path(name))]);
  const dead_letters = DeadLetterConfig?.TargetArn ? [{ label: "dead-letter queue", arn: DeadLetterConfig.TargetArn }] : [];
  return [...configs.flatMap(destinations_in), ...dead_letters];
}

const ASYNC_DEFAULTS = { MaximumRetryAttempts: 2, MaximumEventAgeInSeconds: 21600 };

function async_fields({ config, resources }) {
  const { MaximumRetryAttempts, MaximumEventAgeInSeconds, DestinationConfig: to } = { ...ASYNC_DEFAULTS, ...config };
  const target = (name, destination) => target_field(name, destination?.Destination, resources, DESTINATION_TYPES);
  return [
    ["Retry attempts", number("retries", MaximumRetryAttempts), "The first retry waits one minute, and the second two minutes (default: 2)"],
    ["Maximum event age", number("age", MaximumEventAgeInSeconds), "seconds; older events are discarded (default: 21600)"],
    ["On success", target("good", to?.OnSuccess), "Destination: a queue, topic or function, or the ARN of an event bus"],
    ["On failure", target("bad", to?.OnFailure), "Destination: as above, or the ARN of an S3 bucket"],
  ];
}

// These settings have no RevisionId, but POST changes only the members that it is given. PUT creates the configuration.
function async_form(name) {
  const load = async () => {
    const [configs, resources] = await Promise.all([load_event_configs(name), load_resources()]);
    return { config: configs.find((config) => !qualifier_in(config)), resources };
  };
  async function save(edited, { resources }) {
    const arns = [edited.good, edited.bad].map((edit) => edited_arn(edit, resources, DESTINATION_TYPES));
    const [OnSuccess, OnFailure] = arns.map((arn) => (arn === undefined ? undefined : { Destination: arn || undefined }));
    const changes = {
      MaximumRetryAttempts: filled_number(edited.retries),
      MaximumEventAgeInSeconds: filled_number(edited.age),
      DestinationConfig: some({ OnSuccess, OnFailure }),
    };
    await confirm_targets(resources, arns);
    const exists = (await load_event_configs(name)).some((config) => !qualifier_in(config));
    await ask(exists ? "POST" : "PUT", async_path(name), changes);
  }
  return settings_form(`${name} async`, load, async_fields, save);
}

// The form above is for $LATEST. A version or an alias has settings of its own.
function qualified_async_section(name) {
  const row = (config) => {
    const { MaximumRetryAttempts, MaximumEventAgeInSeconds } = { ...ASYNC_DEFAULTS, ...config };
    const destinations = destinations_in(config).map(({ label, arn }) => el("div", { title: arn }, `${label}: ${short_arn(arn)}`));
    const limits = `retry attempts: ${MaximumRetryAttempts}, maximum age: ${MaximumEventAgeInSeconds} s`;
    return keyed_tr(config.FunctionArn, mono(`${name}:${qualifier_in(config)}`), el("td", { className: "long" }, limits, destinations));
  };
  const content = (configs) => configs.length > 0 && [h2("Asynchronous invocation of versions and aliases"), rows("qualified", configs.map(row))];
  return polled_section("Versions and aliases", async () => (await load_event_configs(name)).filter(qualifier_in), content);
}

// ---- the view

function concurrency_form(name) {
  const fields = ({ ReservedConcurrentExecutions: n }) => [
    ["Reserved concurrency", number("reserved", n, "none"), "Guaranteed and maximum concurrent invocations; 0 throttles them all"],
  ];
  const path = at_path("2017-10-31", name, "concurrency");
  const save = ({ reserved }) => (reserved.value === "" ? ask("DELETE", path) : ask("PUT", path, { ReservedConcurrentExecutions: Number(reserved.value) }));
  return settings_form(`${name} concurrency`, async () => (await get(at_path("2019-09-30", name, "concurrency"))) ?? {}, fields, save);
}

function delete_button(name) {
  const remove = async () => {
    await ask("DELETE", lambda + enc(name));
    for (const part of ["code", "general", "async", "concurrency"]) discard_drafts(`${name} ${part}`);
    await live();
  };
  const question = `Delete the function ${name} with its code, versions and aliases? Its pending events will fail, and its triggers stay until you remove them.`;
  return careful("Delete this function", remove, question);
}

async function settings_view() {
  const name = state.name;
  const parts = [general_form, urls_section, async_form, qualified_async_section, concurrency_form];
  const [general, urls, asynchronous, qualified, concurrency] = await Promise.all(parts.map((part) => part(name)));
  const note = is_from_template(name) && quiet("The template deploys this function, so its next deployment can replace the changes that you make here.");
  return el(
    "div",
    { className: "two" },
    el("section", {}, h2("General configuration"), note, general),
    el("section", {}, h2("Function URLs"), urls, h2("Asynchronous invocation"), asynchronous, qualified, h2("Concurrency"), concurrency, h2("Delete"), line(delete_button(name))),
  );
}
