/** Test a serverless application in one process, on a virtual clock. Durations are in seconds unless their name says otherwise. */

declare global {
  interface SymbolConstructor {
    readonly dispose: unique symbol
  }
}

/** The context of a handler. It can be passed wherever the `Context` of `@types/aws-lambda` is expected. */
export interface Context {
  functionName: string
  functionVersion: string
  invokedFunctionArn: string
  memoryLimitInMB: string
  awsRequestId: string
  logGroupName: string
  logStreamName: string
  clientContext?: any
  identity?: any
  tenantId?: string
  callbackWaitsForEmptyEventLoop: boolean
  done(error?: Error | string | null, result?: unknown): void
  succeed(result?: unknown): void
  fail(error?: Error | string): void
  getRemainingTimeInMillis(): number
}

export type Handler<E = any, R = any> =
  | ((event: E, context: Context) => R | Promise<R>)
  | ((
      event: E,
      context: Context,
      callback: (error?: Error | string | null, result?: R) => void
    ) => void | Promise<R | void>)

/** A handler of any other type, such as one that middy or `awslambda.streamifyResponse` has wrapped. */
export type AnyHandler = (event: any, context: any, third: any) => unknown

/** Resources by name. A wrong name throws an error that lists the valid ones. */
export type Collection<T> = Readonly<Record<string, T>>

type Path = string | { readonly href: string; readonly protocol: string }
type Scalar = string | number | boolean
type Attributes = Record<string, Scalar | Scalar[] | Uint8Array>
type Target = Queue | Topic | Bus | LambdaFunction | string

export interface Duration {
  days?: number
  hours?: number
  minutes?: number
  seconds?: number
}
export interface ErrorDocument {
  errorType?: string
  errorMessage?: string
  trace?: string[]
}

/** One run of a handler. */
export interface Run<E = any, R = any> {
  /** The logical ID of a template's function, or else the function's name. */
  readonly function: string
  readonly event: E
  readonly result: R | undefined
  /** What the handler threw. */
  readonly exception: any
  /** Lambda's error response, also for a timeout. */
  readonly error: ErrorDocument | undefined
  readonly log: string
  readonly at: Date
  /** Undefined while the handler runs. */
  readonly durationMs: number | undefined
  readonly isCold: boolean
  readonly requestId: string
  /** The payloads of an SQS, SNS, Kinesis or Kafka event as text, or the `dynamodb` member of each record of a table's stream. */
  readonly bodies: any[]
}

export interface Attempt {
  /** Seconds since the event was accepted. */
  at: number
  took: number
  status: number
  failed: boolean
}

export interface LambdaEvent {
  readonly requestId: string
  readonly state: 'waiting' | 'running' | 'succeeded' | 'delivered' | 'dropped'
  readonly attempts: Attempt[]
}

export interface Resource {
  readonly name: string
  readonly arn: string
}

export interface SendOptions {
  attributes?: Attributes
  group?: string
  deduplicationId?: string
  delay?: number
}

export interface Queue extends Resource {
  readonly url: string
  readonly messages: any[]
  /** The last of several arguments may be `SendOptions`. */
  send(...bodies: unknown[]): void
}

export interface Topic extends Resource {
  readonly published: any[]
  subscribe(
    subscriber: Queue | LambdaFunction,
    options?: {
      filter?: Record<string, unknown>
      filterScope?: 'MessageAttributes' | 'MessageBody'
      raw?: boolean
      deadLetter?: Queue
    }
  ): this
  publish(
    message: unknown,
    options?: { attributes?: Attributes; subject?: string; group?: string; deduplicationId?: string }
  ): void
}

export interface Bus extends Resource {
  readonly published: Array<{ source: string; detailType: string; detail: any }>
  put(source: string, detailType: string, detail?: object): void
}

export interface Stream extends Resource {
  readonly streamArn: string
  /** The last of several arguments may be `{ key }`, the partition key. */
  put(...records: unknown[]): void
}

/** The stream of a table. The engine stores no items. */
export interface Table extends Resource {
  readonly streamArn: string | undefined
  insert(item: object): void
  modify(oldItem: object, newItem: object): void
  remove(item: object): void
}

export interface RequestOptions {
  json?: unknown
  body?: string | Uint8Array
  headers?: Record<string, Scalar | Scalar[]>
  query?: Record<string, Scalar | Scalar[]>
  /** An identity for a route or a function URL with IAM authorization. */
  iam?: IamIdentity
  /** Claims for a JWT or Cognito authorizer, in place of a token. */
  claims?: Record<string, unknown>
}

/** The members of requestContext.authorizer.iam. Those that are left out get values that fit userArn. */
export interface IamIdentity {
  userArn?: string
  accountId?: string
  accessKey?: string
  userId?: string
  callerId?: string
  principalOrgId?: string | null
  cognitoIdentity?: { identityId: string; identityPoolId: string; amr: string[] } | null
}

export interface HttpResponse {
  readonly status: number
  /** Names are case-insensitive. */
  readonly headers: Readonly<Record<string, string | undefined>>
  readonly cookies: string[]
  readonly body: Uint8Array
  readonly text: string
  json(): any
}

type Method = 'get' | 'post' | 'put' | 'patch' | 'delete' | 'head' | 'options'

export interface Http extends Record<Method, (path: string, options?: RequestOptions) => Promise<HttpResponse>> {
  request(method: string, path: string, options?: RequestOptions): Promise<HttpResponse>
}

export interface Api extends Http {
  readonly name: string
  readonly routes: string[]
}

export interface Callback {
  readonly id: string
  succeed(value?: unknown): void
  fail(error?: string | Error): void
  heartbeat(): void
}

export interface Execution extends Resource {
  readonly status: 'RUNNING' | 'SUCCEEDED' | 'FAILED' | 'TIMED_OUT' | 'STOPPED' | 'PAUSING' | 'PAUSED'
  readonly result: any
  readonly error: ErrorDocument | undefined
  /** The names of the steps that have succeeded. */
  readonly steps: string[]
  /** The events of GetDurableExecutionHistory. */
  readonly history: any[]
  /** The open callback of this name, or the first open one. */
  callback(name?: string): Callback
}

export interface Call<R> {
  payload?: R
  error?: ErrorDocument
  log: string
  requestId: string
  durationMs: number
}

export interface StreamOptions {
  batch?: number
  window?: number
  bisect?: boolean
  retries?: number
  maxAge?: number
  onFailure?: Queue | Topic | string
  partial?: boolean
  filters?: unknown[]
  parallelization?: number
  start?: 'TRIM_HORIZON' | 'LATEST'
}

export interface LambdaFunction<E = any, R = any> extends Resource {
  readonly logicalId?: string
  readonly runs: Array<Run<E, R>>
  readonly executions: Execution[]
  /** The function URL. */
  readonly http: Http
  invoke(event?: E, options?: { tenant?: string }): Promise<R>
  call(event?: E, options?: { tenant?: string }): Promise<Call<R>>
  send(event?: E, options?: { tenant?: string }): LambdaEvent
  /** Start a durable execution. */
  start(event?: unknown, options?: { name?: string }): Execution
  on(kind: string, options?: Record<string, unknown>): this
  onSchedule(expression: string, options?: Record<string, unknown>): this
  onQueue(queue: Queue, options?: { batch?: number; window?: number; filters?: unknown[]; partial?: boolean }): this
  onStream(stream: Stream | Table, options?: StreamOptions): this
}

export interface FunctionOptions {
  /** Seconds; 3 unless given. */
  timeout?: number
  memory?: number
  concurrency?: number
  retries?: number
  maxAge?: number
  onSuccess?: Target
  onFailure?: Target
  deadLetter?: Queue | Topic | string
  env?: Record<string, Scalar>
  durable?: boolean | { timeout?: number; retentionDays?: number }
  /** Whether a handler that is given by name runs under AWS's conditions (default: true). */
  strict?: boolean
}

export interface LoadOptions {
  parameters?: Record<string, Scalar | Scalar[]>
  /** Functions that take the place of the template's code, by logical ID. */
  handlers?: Record<string, AnyHandler>
  /** Environment variables for all functions, which take precedence over the template's. */
  env?: Record<string, Scalar>
  /** false serves all routes without authorizers, API keys and IAM authorization. */
  authorizers?: boolean
  /** The engine's region, if `load` is its first call (default: that of samconfig or of CDK's stacks, or else us-east-1). */
  region?: string
  /** The same for its account (default: that of CDK's stacks, or else 000000000000). */
  account?: string
  /** 'warn' (the default) reports what the template's roles and policies do not allow, 'enforce' also denies it, and 'off' checks nothing. */
  permissions?: 'warn' | 'enforce' | 'enforce-all' | 'off'
  /** true: functions that esbuild builds run as bundles, without module mocks. false: no warning if vitest or jest loads their source. */
  bundle?: boolean
  /** Whether the template's handlers run under AWS's conditions (default: true). */
  strict?: boolean
}

interface Resources {
  readonly functions: Collection<LambdaFunction>
  readonly queues: Collection<Queue>
  readonly topics: Collection<Topic>
  readonly buses: Collection<Bus>
  readonly streams: Collection<Stream>
  readonly tables: Collection<Table>
  /** The runs of all functions, oldest first. */
  readonly runs: Run[]
  /** Let time pass until no work is pending. Schedules do not count as pending. */
  settle(options?: { maxRuns?: number }): Promise<void>
  advance(time?: Duration): Promise<void>
}

/** A loaded project. Its collections are by logical ID. */
export interface App extends Resources {
  readonly engine: Engine
  readonly resources: Collection<Resource>
  readonly buckets: Collection<Resource>
  readonly apis: Collection<Api>
  /** Sends each request to the API that has its route. */
  readonly http: Http
  readonly outputs: Collection<string>
  readonly skipped: Array<{ logicalId: string; type: string; reason: string }>
  /** Problems of the template, and what would fail on AWS. It grows while functions run. */
  readonly warnings: string[]
  /** The work that the engine has lost. It is not in `warnings`. */
  readonly losses: string[]
}

export interface EngineOptions {
  realTime?: boolean
  start?: Date | number | 'now'
  /** Packages or scopes of which each execution environment gets its own copy, such as `['@opentelemetry/api']`. */
  copyPackages?: string[]
}

export interface Engine extends Resources {}

export class Engine {
  constructor(options?: EngineOptions)
  /** Load a template, a project's folder, `cdk.out` or `.serverless`. */
  load(path: Path | Path[], options?: LoadOptions): Promise<App>
  function<E = any, R = any>(
    name: string,
    handler: (
      event: E,
      context: Context,
      callback: (error?: Error | string | null, result?: R) => void
    ) => R | Promise<R | void> | void,
    options?: FunctionOptions
  ): LambdaFunction<E, Awaited<R>>
  function<E = any, R = any>(
    name: string,
    handler: Handler<E, R>,
    options?: FunctionOptions
  ): LambdaFunction<E, Awaited<R>>
  function(name: string, handler: AnyHandler, options?: FunctionOptions): LambdaFunction
  /** The handler, such as `app.handler`, is loaded from the folder `code` at each cold start. */
  function<E = any, R = any>(
    name: string,
    handler: string,
    options: FunctionOptions & { code: Path; layers?: Path[]; runtime?: `nodejs${number}.x` }
  ): LambdaFunction<E, R>
  queue(
    name: string,
    options?: {
      maxReceives?: number
      deadLetter?: Queue
      visibility?: number
      delay?: number
      contentBasedDeduplication?: boolean
    }
  ): Queue
  topic(name: string): Topic
  bus(name?: string): Bus
  stream(name: string, options?: { shards?: number }): Stream
  tableStream(
    name: string,
    options?: { keys?: string[]; view?: 'NEW_AND_OLD_IMAGES' | 'NEW_IMAGE' | 'OLD_IMAGE' | 'KEYS_ONLY' }
  ): Table
  /** The `requestHandler` for an SDK client whose requests must go to this engine. */
  readonly requestHandler: {
    handle(request: any, options?: any): Promise<{ response: any }>
    updateHttpClientConfig(key: any, value: any): void
    httpHandlerConfigs(): {}
  }
  /** Send the SDK's requests for other services to an emulator. Call it before `load`. */
  useEmulator(url: Path): this
  /** Stop intercepting the SDK, and give the process your AWS identity until this engine is closed. */
  useNetwork(): this
  occur(
    kind: string,
    what?: Record<string, unknown>
  ): Promise<{ verdict: string; status: number; body?: any; nMatched: number }>
  faults(...faults: Array<Record<string, unknown>>): void
  set(name: string, value: number): void
  readonly now: Date
  readonly region: string
  readonly account: string
  /** The work that was lost, such as an event that has failed for good and has no destination. It has the first 1,000 losses. Those that a test has read are not printed. */
  readonly losses: string[]
  /** The failed runs, the handlers' output, the timeline, and lost and pending work, as a failed test shows them. */
  report(): string
  close(): void
  [Symbol.dispose](): void
}

export type Fault =
  | 'duplicate'
  | 'crash'
  | 'resend'
  | 'error'
  | 'delay'
  | 'cold_start'
  | 'batching'
  | 'stale_read'
  | 'lost_response'
  | 'http_crash'
  | 'http_delay'
  | 'http_error'
  | 'late_duplicate'
  | 'topic_duplicate'
  | 'partial_failure'

export type Release = `${number}.${number}`

export interface ExploreOptions {
  /** The most faults in one scenario, up to 3 (default: 1). */
  faults?: number
  /** The budget (default: 200). */
  scenarios?: number
  /** A release, such as '0.5', stands for the faults that it had (default: '0.6'). */
  only?: Fault | Release | Array<Fault | Release>
  skip?: Fault | Fault[]
  /** Also inject `crash` and `error` into an invocation whose caller waits for its result. */
  synchronous?: boolean
  /** Also make reads stale in an invocation that changes nothing and answers the test. */
  staleAnswers?: boolean
  /** Go on after a failure, and report each distinct finding once. */
  allFindings?: boolean
  /** Findings that do not fail the test, as a failure prints them, such as `crash: Notify: ses SendEmail`. Append ` (app.js:12)` or ` => message` to narrow one. */
  accept?: string | string[]
  /** The token of the only scenario to run (default: the environment variable `LAMBDAINVOKE_REPLAY`). */
  replay?: string
  /** The options of each scenario's `engine`. */
  engine?: ConstructorParameters<typeof Engine>[0]
}

export interface Scenario {
  /** A new engine. It is closed after the scenario, like any other that the test creates. */
  readonly engine: Engine
  /** Call a function after this scenario, before its engines are closed. */
  onTestFinished(cleanUp: () => unknown): void
}

export interface Exploration {
  /** `unstable`: the test does something different when it runs again, so nothing can be concluded. It counts as skipped, but a concurrent test of jest fails. */
  verdict: 'passes' | 'unstable'
  text: string
  nScenarios: number
  /** The scenarios that failed after a fault sent an event to a dead-letter queue or failure destination. */
  nDeadLetters: number
  /** Whether all possible scenarios ran. */
  isComplete: boolean
  /** The texts that accept the bugs that were found. The error of a failed search has this member, too. */
  findings: string[]
}

/**
 * Run a test once without faults, and then once for each fault that can happen on AWS. The test must create its own state. If it fails in a
 * scenario, the promise rejects with that error, whose message also has the timeline, the faults and the command for a replay.
 */
export function explore(test: (scenario: Scenario) => unknown, options?: ExploreOptions): Promise<Exploration>

/**
 * Call `work`, which changes something outside the AWS SDK, such as a database or a fake. In an explored handler, the call may be delayed, fail
 * before or after it takes effect, or be followed by a crash. `name` must be the same in each scenario.
 */
export function sideEffect<Result>(name: string, work: () => Result): Promise<Awaited<Result>>

/** A call was refused; `code` names why, as `LI_E_NOT_FOUND`. */
export class LambdaError extends Error {
  readonly code: string
}

/** The handler failed. */
export class FunctionError extends Error {
  readonly document: any
  readonly log: string
  /** What the handler threw. */
  readonly cause?: unknown
}
