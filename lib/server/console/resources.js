// resources.js - the server's own queues, streams, tables and topics. The forms of triggers.js and settings.js offer their names, and complete
// a name to the ARN that the API wants.

const own_arn = (service, name) => `arn:${state.place.Partition}:${service}:${state.place.Region}:${state.place.Account}:${name}`;
// The ARN for a name that is not listed, because the resource may be in an emulator. That of a table's stream cannot be derived.
const ARN_OF_NAME = {
  queue: (name) => own_arn("sqs", name),
  stream: (name) => own_arn("kinesis", "stream/" + name),
  topic: (name) => own_arn("sns", name),
};

// Returns a list of { Name, Arn } for each type.
async function load_resources() {
  const [{ Queues }, { Streams }, { Tables }, { Topics }, { Logs }] = await Promise.all(
    ["queues", "streams", "tables", "topics", "logs"].map((path) => get(own + path)),
  );
  return {
    queue: Queues.map(({ Name }) => ({ Name, Arn: ARN_OF_NAME.queue(Name) })),
    stream: Streams,
    table: Tables.map(({ Name, StreamArn }) => ({ Name, Arn: StreamArn })),
    topic: Topics,
    "Kafka topic": Logs,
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

// Gives an input field a list to choose from, and returns that list for the page.
function offer(input, values) {
  const list = el("datalist", { id: `offers-${++offer.count}` }, [...new Set(values)].map((value) => el("option", { value })));
  input.setAttribute("list", list.id);
  return list;
}
offer.count = 0;
const names_of = (resources, types) => types.flatMap((type) => resources[type]).map((r) => r.Name);
