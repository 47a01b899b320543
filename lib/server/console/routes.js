// routes.js - the table of API routes and function URLs in the Application view. A GET route is a link, and route_form.js sends any other request.

const ROUTES_SHOWN = 300;

// The method and the path of a trigger of API Gateway.
function route_of({ Kind, Options: o }) {
  if (Kind === "apigw-rest") return [o.method ?? "ANY", o.path ?? "/{proxy+}"];
  const key = o.routeKey ?? "$default",
    blank = key.indexOf(" ");
  if (Kind === "apigw-ws") return ["WebSocket", key];
  return blank < 0 ? ["ANY", "/{proxy+}"] : [key.slice(0, blank), key.slice(blank + 1)];
}

// An API of a template has a port of its own. Any other is served under the server's /_aws/ path.
const prefix_of = ({ Kind, Options: o }) => `/_aws/execute-api/${o.apiId}/${o.stage ?? (Kind === "apigw-http" ? "$default" : "prod")}`;
function base_url_of(t, ports) {
  const url = ports.get(t.Options.apiId)?.Url ?? location.origin + prefix_of(t);
  return t.Kind === "apigw-ws" ? url.replace(/^http/, "ws") : url;
}

// The trigger of a route whose protection is not supported says so even if --no-authorizers has opened it.
// A route behind a web ACL is served with --admin, which the console needs too.
function route_status(t, name) {
  const refusal = t.Options.unsupported,
    is_opened = state.problems.OpeningAdvice && refusal?.endsWith(state.problems.OpeningAdvice),
    has_stand_in = state.problems.StandInAdvice && refusal?.endsWith(state.problems.StandInAdvice);
  if (t.State === "DISABLED") return el("span", { className: "warn" }, "disabled");
  if (refusal && !is_opened && !has_stand_in) return el("small", { className: "bad", title: refusal }, "responds with 501");
  return stopped_mark(name?.split(":")[0]) || small(plural(t.Deliveries, "request"));
}

// The link of a route with parameters has 1 for each, and nothing for a greedy one.
function route_row({ trigger: t, method, path, base }) {
  const is_socket = t.Kind === "apigw-ws",
    example = path.replace(/\{[^}]*\+\}/, "").replace(/\{[^}]*\}/g, "1"),
    address = is_socket ? [small(base, " "), path] : [small(base), path],
    name = t.FunctionName && (t.FunctionName.startsWith("arn:") ? resource_name(t.FunctionName) : t.FunctionName),
    try_route = () => open_route_form({ trigger: t, method, route: path, prefix: prefix_of(t), path: example, name: name?.split(":")[0] });
  return keyed_tr(
    t.Id,
    td(method),
    mono(method === "GET" || method === "ANY" ? el("a", { href: base + example, target: "_blank", rel: "noreferrer" }, address) : address),
    mono(name ? el("a", { href: `#/${name.split(":")[0]}/invocations`, title: name }, short_function(name)) : small("no function")),
    td(route_status(t, name)),
    td(!is_socket && button("Try", try_route, { className: "plain", ariaLabel: `Try ${method} ${path}` })),
  );
}

// Both forms of a function URL. Under its own host name, a web page has working absolute links, and another origin than the console's.
function function_url_links(id) {
  const port = location.port && ":" + location.port,
    by_host = `${location.protocol}//${id}.lambda-url.${state.place.Region}.localhost${port}/`;
  return [
    el("div", {}, el("a", { className: "url", href: by_host, target: "_blank", rel: "noreferrer" }, by_host)),
    small(`or, if a client cannot resolve that name: ${location.origin}/_aws/lambda-url/${id}/`),
  ];
}

function url_row({ FunctionName: name, Qualifier, Id }) {
  const label = short_function(name) + (Qualifier && ":" + Qualifier);
  return keyed_tr(
    Id,
    td("ANY"),
    mono(function_url_links(Id)),
    mono(el("a", { href: `#/${name}/invocations`, title: name }, label)),
    td(stopped_mark(name) || small("function URL")),
    td(),
  );
}

function routes_table(triggers, apis, urls) {
  const ports = new Map(apis.map((api) => [api.ApiId, api]));
  const routes = triggers
    .filter((t) => /^apigw-(rest|http|ws)$/.test(t.Kind))
    .map((trigger) => {
      const [method, path] = route_of(trigger);
      return { trigger, method, path, base: base_url_of(trigger, ports) };
    })
    .sort((a, b) => a.base.localeCompare(b.base) || a.path.localeCompare(b.path) || a.method.localeCompare(b.method));
  const n = urls.length + routes.length;
  if (n === 0) return [];
  return [
    h2("Routes"),
    rows("routes", [...routes, ...urls].slice(0, ROUTES_SHOWN).map((each) => (each.trigger ? route_row(each) : url_row(each)))),
    n > ROUTES_SHOWN && quiet(`These are the first ${ROUTES_SHOWN} of ${plural(n, "route")}.`),
  ];
}
