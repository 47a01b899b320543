// settings.js - the Settings and Versions views, which show and change a function's configuration, versions and aliases.

const number = (name, value, placeholder) => el("input", { name, type: "number", value, placeholder });
const text = (name, value, placeholder) => el("input", { name, value, placeholder, spellcheck: false, autocomplete: "off" });
const at_path = (date, name, rest) => `/${date}/functions/${enc(name)}/${rest}`;
const async_path = (name, rest = "") => at_path("2019-09-25", name, "event-invoke-config" + rest);
const url_path = (name, rest = "url") => at_path("2021-10-31", name, rest);

const DEAD_LETTER_TYPES = ["queue", "topic"],
  DESTINATION_TYPES = ["queue", "topic", "function"];

async function settings_view() {
  const name = state.name,
    config = await get(lambda + enc(name) + "/configuration");
  const [concurrency, events, urls, resources] = await Promise.all([
    get(at_path("2019-09-30", name, "concurrency")),
    get(async_path(name, "/list")),
    get(url_path(name, "urls")),
    load_resources(),
  ]);
  const queue = events.FunctionEventInvokeConfigs.find((c) => c.FunctionArn.endsWith("$LATEST")) ?? {},
    to = queue.DestinationConfig ?? {};
  const offers = el("div");
  const target = (field, value, types = DESTINATION_TYPES) => {
    const e = text(field, value ?? "", "name or arn:…");
    offers.append(offer(e, names_of(resources, types)));
    return e;
  };
  const arn_in = (field, label, types = DESTINATION_TYPES) => complete_arn(resources, types, label, field.value.trim());
  const variables = Object.entries(config.Environment?.Variables ?? {})
    .map(([k, v]) => `${k}=${/[\r\n]|^"/.test(v) ? JSON.stringify(v) : v}`)
    .join("\n");
  const url = urls.FunctionUrlConfigs[0];

  return [
    offers,
    el(
      "div",
      { className: "two" },
      el(
        "section",
        {},
        h2("General configuration"),
        form(
          [
            ["Description", text("description", config.Description)],
            ["Timeout", number("timeout", config.Timeout), "seconds"],
            ["Memory", number("memory", config.MemorySize), "MB"],
            ["Runtime", text("runtime", config.Runtime)],
            ["Handler", text("handler", config.Handler)],
            [
              "Environment variables",
              el("textarea", { name: "environment", value: variables, spellcheck: false, placeholder: "NAME=VALUE, one per line" }),
              'Write a multi-line value as a JSON string: "line 1\\nline 2"',
            ],
            ["Dead-letter queue", target("dead", config.DeadLetterConfig?.TargetArn, DEAD_LETTER_TYPES), "Receives asynchronous events that failed all attempts"],
          ],
          "Save",
          async (f) => {
            const lines = f.environment.value.split("\n").filter((l) => l.trim()),
              bad = lines.find((l) => !l.includes("="));
            if (bad) throw new Error(`Environment variables: “${bad}” must have the form NAME=VALUE.`);
            const Variables = {};
            for (const l of lines) {
              const at = l.indexOf("="),
                value = l.slice(at + 1);
              try {
                Variables[l.slice(0, at)] = value[0] === '"' ? String(JSON.parse(value)) : value;
              } catch {
                throw new Error(`Environment variables: ${value} begins with a quote, so it must be a valid JSON string.`);
              }
            }
            await ask("PUT", lambda + enc(name) + "/configuration", {
              Description: f.description.value,
              Timeout: +f.timeout.value,
              MemorySize: +f.memory.value,
              Runtime: f.runtime.value || undefined,
              Handler: f.handler.value || undefined,
              DeadLetterConfig: { TargetArn: arn_in(f.dead, "Dead-letter queue", DEAD_LETTER_TYPES) },
              Environment: { Variables },
            });
            head();
          },
        ),
      ),
      el(
        "section",
        {},
        h2("Function URL"),
        url
          ? [
              el("div", { id: "url" }, function_url_links(url.FunctionUrl.split("/").at(-2))),
              line(
                small(
                  `Auth type: ${url.AuthType}, invoke mode: ${url.InvokeMode}`,
                ),
                careful("Remove", async () => {
                  await ask("DELETE", url_path(name));
                  await draw();
                }),
              ),
            ]
          : form(
              [
                [
                  "Auth type",
                  choice("auth", [
                    ["NONE", "NONE (public)"],
                    ["AWS_IAM", "AWS_IAM (signed requests)"],
                  ]),
                ],
                [
                  "Invoke mode",
                  choice("mode", [
                    ["BUFFERED", "BUFFERED"],
                    ["RESPONSE_STREAM", "RESPONSE_STREAM (response streaming)"],
                  ]),
                ],
              ],
              "Create function URL",
              async (f) => {
                await ask("POST", url_path(name), { AuthType: f.auth.value, InvokeMode: f.mode.value });
                await draw();
              },
            ),
        h2("Asynchronous invocation"),
        form(
          [
            [
              "Retry attempts",
              number("retries", queue.MaximumRetryAttempts ?? 2),
              "The first retry waits one minute, and the second two minutes",
            ],
            ["Maximum event age", number("age", queue.MaximumEventAgeInSeconds ?? 21600), "seconds; older events are discarded"],
            ["On success", target("good", to.OnSuccess?.Destination), "Destination: a queue, topic or function, or the ARN of an event bus"],
            ["On failure", target("bad", to.OnFailure?.Destination), "Destination: as above, or the ARN of an S3 bucket"],
          ],
          "Save",
          async (f) => {
            const destination = (e, label) => (e.value.trim() ? { Destination: arn_in(e, label) } : {});
            await ask("PUT", async_path(name), {
              MaximumRetryAttempts: +f.retries.value,
              MaximumEventAgeInSeconds: +f.age.value,
              DestinationConfig: { OnSuccess: destination(f.good, "On success"), OnFailure: destination(f.bad, "On failure") },
            });
            head();
          },
        ),
        h2("Concurrency"),
        form(
          [
            [
              "Reserved concurrency",
              number("reserved", concurrency.ReservedConcurrentExecutions, "none"),
              "Guaranteed and maximum concurrent invocations; 0 throttles them all",
            ],
          ],
          "Save",
          async (f) => {
            const path = at_path("2017-10-31", name, "concurrency");
            if (f.reserved.value === "") await ask("DELETE", path);
            else await ask("PUT", path, { ReservedConcurrentExecutions: +f.reserved.value });
          },
        ),
        h2("Delete"),
        line(
          careful("Delete this function", async () => {
            await ask("DELETE", lambda + enc(name));
            location.hash = "#/";
          }),
        ),
      ),
    ),
  ];
}

async function versions_view() {
  const name = state.name,
    path = lambda + enc(name);
  const [{ Versions }, { Aliases }] = await Promise.all([get(path + "/versions"), get(path + "/aliases")]);
  const numbers = Versions.map((v) => v.Version);
  const weights = (a) =>
    Object.entries(a.RoutingConfig?.AdditionalVersionWeights ?? {})
      .map(([v, w]) => `, ${Math.round(w * 100)} % to ${v}`)
      .join("");

  const publish = form([["Description", text("description", "")]], "Publish", async (f) => {
    await ask("POST", path + "/versions", { Description: f.description.value || undefined });
    await draw();
  });
  const remove = (alias) => async () => {
    await ask("DELETE", `${path}/aliases/${enc(alias)}`);
    await draw();
  };
  const set = form(
    [
      ["Name", text("name", "", "live")],
      ["Version", choice("version", numbers)],
      ["Additional version", choice("other", [["", "none"], ...numbers.filter((n) => n !== "$LATEST")])],
      ["Weight", number("share", 10), "Percentage of invocations that go to the additional version"],
    ],
    "Save alias",
    async (f) => {
      const alias = f.name.value.trim(),
        is_there = Aliases.some((a) => a.Name === alias);
      const weight = f.other.value ? { [f.other.value]: f.share.value / 100 } : {};
      const body = { FunctionVersion: f.version.value, RoutingConfig: { AdditionalVersionWeights: weight } };
      if (is_there) await ask("PUT", `${path}/aliases/${enc(alias)}`, body);
      else await ask("POST", path + "/aliases", { Name: alias, ...body });
      await draw();
    },
  );
  return el(
    "div",
    { className: "two" },
    el(
      "section",
      {},
      h2("Versions"),
      rows(
        "versions",
        Versions.toReversed().map((v) => tr(mono(v.Version), el("td", { className: "long" }, v.Description), td(v.LastModified.slice(0, 19).replace("T", " ")))),
      ),
      h2("Publish a new version"),
      publish,
    ),
    el(
      "section",
      {},
      h2("Aliases"),
      Aliases.length > 0
        ? rows(
            "aliases",
            Aliases.map((a) =>
              tr(mono(a.Name), td(a.FunctionVersion + weights(a)), td(a.Description), td(careful("Remove", remove(a.Name)))),
            ),
          )
        : quiet("No aliases yet. An alias is a named pointer to a version. Publish a version, then create an alias below."),
      h2("Create or update an alias"),
      set,
    ),
  );
}
