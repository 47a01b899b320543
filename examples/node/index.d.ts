/** What AWS Lambda does between an event and its outcome, for tests of handlers. */

export interface Context {
  functionName: string
  functionVersion: string
  invokedFunctionArn: string
  memoryLimitInMB: string
  awsRequestId: string
  logGroupName: string
  logStreamName: string
  clientContext?: unknown
  identity?: unknown
  tenantId?: string
  callbackWaitsForEmptyEventLoop: boolean
  done(error?: Error | string | null, result?: unknown): void
  succeed(result?: unknown): void
  fail(error?: Error | string): void
  getRemainingTimeInMillis(): number
}

export type Handler<E = any, R = any> =
  | ((event: E, context: Context) => R | Promise<R>)
  | ((event: E, context: Context, callback: (error?: Error | string | null, result?: R) => void) => void | Promise<R | void>)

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

export interface Queue {
  readonly name: string
  readonly arn: string
  readonly messages: any[]
  send(...bodies: unknown[]): void
}

export interface Call<R> {
  payload?: R
  error?: { errorType?: string, errorMessage?: string, trace?: string[] }
  log: string
  requestId: string
  durationMs: number
}

export interface LambdaFunction<E = any, R = any> {
  readonly name: string
  readonly arn: string
  invoke(event?: E): Promise<R>
  call(event?: E): Promise<Call<R>>
  send(event?: E): LambdaEvent
  on(kind: string, options?: Record<string, unknown>): this
  onSchedule(expression: string, options?: Record<string, unknown>): this
  onQueue(queue: Queue, options?: { batch?: number, window?: number, filters?: unknown[], partial?: boolean }): this
}

type Target = Queue | LambdaFunction | string

export interface FunctionOptions {
  /** Seconds; 3 unless given. */
  timeout?: number
  memory?: number
  concurrency?: number
  retries?: number
  maxAge?: number
  onSuccess?: Target
  onFailure?: Target
  deadLetter?: Queue | string
}

export class Engine {
  constructor(options?: { realTime?: boolean, start?: Date | number })
  function<E = any, R = any>(name: string, handler: Handler<E, R>, options?: FunctionOptions): LambdaFunction<E, Awaited<R>>
  queue(name: string, options?: { maxReceives?: number, deadLetter?: Queue, visibility?: number }): Queue
  occur(kind: string, what?: Record<string, unknown>): Promise<{ verdict: string, status: number, body?: any, nMatched: number }>
  faults(...faults: Array<Record<string, unknown>>): void
  set(name: string, value: number): void
  readonly now: Date
  advance(time?: { days?: number, hours?: number, minutes?: number, seconds?: number }): Promise<void>
  close(): void
}

/** A call was refused; `code` names why, as `LI_E_NOT_FOUND`. */
export class LambdaError extends Error {
  readonly code: string
}

/** The handler failed. */
export class FunctionError extends Error {
  readonly document: any
  readonly log: string
}
