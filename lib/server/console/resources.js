// resources.js - the server's own queues, streams, tables and topics. The forms of triggers.js and settings.js offer their names, complete
// a name to the ARN that the API wants, and ask before they use one that does not exist.

const own_arn = (service, name) => `arn:${state.place.Partition}:${service}:${state.place.Region}:${state.place.Account}:${name}`;
// The ARN for a name that is not listed, because the resource may be in an emulator. That of a table's stream cannot be derived.
const ARN_OF_NAME = {
  queue: (name) => own_arn("sqs", name),
  stream: (name) => own_arn("kinesis", "stream/" + name),
  topic: (name) => own_arn("sns", name),
};

// Returns a list of { Name, Arn } for each type. The forms of a view poll at the same time, so they share the requests.
let loading_resources;
const load_resources = () => (loading_resources ??= request_resources().finally(() => (loading_resources = undefined)));

async function request_resources() {
  const [{ Queues }, { Streams }, { Tables }, { Topics }, { Logs }, { Triggers }, { Links }] = await Promise.all(
    ["queues", "streams", "tables", "topics", "logs", "triggers", "links"].map((path) => get(own + path)),
  );
  const named = ({ Name, Arn }) => ({ Name, Arn });
  // The server has no buckets of its own, and knows only those that a trigger or a function uses.
  const bucket_arns = [...Triggers.map((t) => t.SourceArn), ...Links.map((link) => link.To)].filter((arn) => arn.split(":")[2] === "s3");
  return {
    bucket: [...new Set(bucket_arns)].map((Arn) => ({ Name: Arn.split(":")[5].split("/")[0], Arn })),
    queue: Queues.map(({ Name }) => ({ Name, Arn: ARN_OF_NAME.queue(Name) })),
    stream: Streams.map(named),
    table: Tables.map(({ Name, StreamArn }) => ({ Name, Arn: StreamArn })),
    topic: Topics,
    "Kafka topic": Logs.map(named),
    // All of them are in one cluster, whose ARN is part of theirs.
    cluster: Logs.slice(0, 1).map(({ Arn }) => ({ Name: "local", Arn: Arn.replace(/:topic(\/.*)\/[^/]*$/, ":cluster$1") })),
    function: state.functions.map(({ FunctionName: Name }) => ({ Name, Arn: own_arn("lambda", "function:" + Name) })),
  };
}

// Returns the ARN for an ARN, a name or a queue's URL. types: what the field accepts.
function complete_arn(resources, types, label, given) {
  if (given === "" || given.startsWith("arn:")) return given;
  const url = types.includes("queue") && /^https?:.*\/(\d{12})\/([^/]+)$/.exec(given);
  if (url) {
    const region = /\/sqs\.([\w-]+)\./.exec(given)?.[1] ?? state.place.Region;
    return `arn:${state.place.Partition}:sqs:${region}:${url[1]}:${url[2]}`;
  }
  const found = types.flatMap((type) => resources[type]).filter((r) => r.Name === given);
  if (found.length === 1) return found[0].Arn;
  if (found.length > 1) throw new Error(`${label}: several resources have that name. Enter ${found.map((r) => r.Arn).join(" or ")}.`);
  if (types.length === 1 && types[0] in ARN_OF_NAME) return ARN_OF_NAME[types[0]](given);
  throw new Error(`${label}: the server has no ${types.join(" or ")} named “${given}”. Choose a name from the list, or enter an ARN.`);
}

const is_own_arn = (arn) => arn.startsWith(own_arn(arn.split(":")[2], ""));

// Returns the { type, name } of the queue, stream or topic that an ARN names in the server's own account, or else undefined.
function own_resource(arn) {
  const [, , service, , , resource = ""] = arn.split(":");
  if (!is_own_arn(arn)) return undefined;
  if (service === "sqs") return { type: "queue", name: resource };
  if (service === "sns") return { type: "topic", name: resource };
  if (service === "kinesis") return { type: "stream", name: resource.split("/")[1] };
  return undefined;
}

const NAMES_SHOWN = 10;
// Returns a message for the { type, name } in `wanted` that the server does not know, or "" if it knows all.
function describe_unknown(resources, wanted) {
  const describe = ({ type, name }) => {
    const known = names_of(resources, [type]);
    if (known.includes(name)) return "";
    const others = known.length > 0 ? ` It has: ${known.slice(0, NAMES_SHOWN).join(", ")}${known.length > NAMES_SHOWN ? ", …" : "."}` : "";
    return `The server knows no ${type} named “${name}”.${others}`;
  };
  return wanted.filter(Boolean).map(describe).filter(Boolean).join("\n");
}

// The API creates a missing queue, stream or Kafka topic at its first use, so a mistyped name needs a confirmation.
async function confirm_unknown(resources, wanted) {
  const message = describe_unknown(resources, wanted);
  const question = `${message}\n\nUse the name anyway? The server then creates a missing queue, stream or Kafka topic, unless an emulator has it.`;
  if (message && !(await confirmed(question, "Use this name"))) throw new Error(`${message} Nothing was saved or created.`);
}

// Returns an input field together with a list of values to choose from.
function with_offers(input, values) {
  const id = "offers-" + input.name;
  input.setAttribute("list", id);
  return [input, el("datalist", { id }, [...new Set(values)].map((value) => el("option", { value })))];
}
const names_of = (resources, types) => types.flatMap((type) => resources[type]).map((r) => r.Name);
