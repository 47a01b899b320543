// mappings.js - event source mappings in the Triggers view: it turns the form into a CreateEventSourceMapping request, and shows the
// progress of a mapping.

const mappings = "/2015-03-31/event-source-mappings";
const MEMBERS = {
  batchSize: "BatchSize",
  window: "MaximumBatchingWindowInSeconds",
  startingPosition: "StartingPosition",
  parallelization: "ParallelizationFactor",
  retries: "MaximumRetryAttempts",
  maxAge: "MaximumRecordAgeInSeconds",
  bisect: "BisectBatchOnFunctionError",
  tumbling: "TumblingWindowInSeconds",
  enabled: "Enabled",
};
const SOURCES = { sqs: "queue", kinesis: "stream", dynamodb: "stream", msk: "cluster", mq: "broker", documentdb: "cluster" };
const is_polled = (kind) => kind.group !== "push";
const lines_of = (field) => (field?.value ?? "").split("\n").filter((l) => l.trim());
const some = (o) => (Object.values(o).some((v) => v !== undefined) ? o : undefined);

// As the AWS CLI reads a time: in UTC unless it names a zone, or in seconds since 1970.
function seconds_of(text) {
  const time = text.replace(" ", "T").replace(" ", "");
  const seconds = /^[\d.]+$/.test(text) ? +text : Date.parse(/T[\d:.]+$/i.test(time) ? time + "Z" : time) / 1000;
  if (Number.isNaN(seconds)) throw new Error(`"${text}" is not a valid time. Use a format like 2026-01-01T12:00:00Z`);
  return seconds;
}

// values: the result of read_fields. fields: the form's elements.
function mapping_body(function_name, kind, values, fields) {
  const said = Object.fromEntries(Object.entries(values).map(([name, json]) => [name, read(json)]));
  const access = [
    said.secret && { Type: said.auth ?? (kind.kind === "msk" ? "SASL_SCRAM_512_AUTH" : "BASIC_AUTH"), URI: said.secret },
    said.virtualHost && { Type: "VIRTUAL_HOST", URI: said.virtualHost },
  ].filter(Boolean);
  const filters = lines_of(fields.filters).map((Pattern) => ({ Pattern }));
  const group = some({ ConsumerGroupId: said.consumerGroup });
  if (fields.startingPosition) said.startingPosition ??= fields.startingPosition.value; // AWS has no default for it
  return JSON.stringify({
    FunctionName: said.qualifier ? `${function_name}:${said.qualifier}` : function_name,
    EventSourceArn: said[SOURCES[kind.kind]],
    ...Object.fromEntries(Object.entries(MEMBERS).map(([name, member]) => [member, said[name]])),
    StartingPositionTimestamp: said.timestamp && seconds_of(said.timestamp),
    FunctionResponseTypes: said.reportBatchItemFailures ? ["ReportBatchItemFailures"] : undefined,
    FilterCriteria: filters.length > 0 ? { Filters: filters } : undefined,
    ScalingConfig: some({ MaximumConcurrency: said.maxConcurrency }),
    ProvisionedPollerConfig: some({ MinimumPollers: said.minPollers, MaximumPollers: said.maxPollers }),
    DestinationConfig: said.onFailureArn ? { OnFailure: { Destination: said.onFailureArn } } : undefined,
    Topics: said.topic ? [said.topic] : undefined,
    Queues: kind.kind === "mq" && said.queue ? [said.queue] : undefined,
    SelfManagedEventSource: said.bootstrapServers ? { Endpoints: { KAFKA_BOOTSTRAP_SERVERS: said.bootstrapServers } } : undefined,
    SourceAccessConfigurations: access.length > 0 ? access : undefined,
    AmazonManagedKafkaEventSourceConfig: kind.kind === "msk" ? group : undefined,
    SelfManagedKafkaEventSourceConfig: kind.kind === "kafka" ? group : undefined,
    DocumentDBEventSourceConfig: some({ DatabaseName: said.database, CollectionName: said.collection, FullDocument: said.fullDocument }),
  });
}

function mapping_help(function_name, kind, body) {
  const command = `aws lambda create-event-source-mapping --endpoint-url ${location.origin} --cli-input-json '${body.replaceAll("'", "'\\''")}'`;
  return [
    h2("Preview"),
    el("p", {}, `An event source mapping will poll ${kind.label} and invoke ${function_name} with batches of records.`),
    h2("Equivalent command"),
    el("pre", { id: "command" }, command),
    copy(() => command),
  ];
}

function partition_line(p) {
  const age = p.AgeMs === undefined ? "unknown" : `${Math.round(p.AgeMs / 1000)} s`;
  return el(
    "div",
    { className: "partition" },
    el("small", {}, `${p.Name}: lag ${p.Lag ?? "unknown"}, oldest ${age}, position ${p.Position ?? "unknown"}`),
    p.Stalled && el("b", { className: "bad" }, " stalled"),
    p.Error && el("small", { className: "bad" }, ` (failed attempts: ${p.Attempts}) ${p.Error}`),
  );
}
