'use strict'

// One invocation, from the call of its handler until the engine has its response. environment.js creates it, and driver.js gives it its time.

const { LambdaError, SetupError, refusing, write } = require('./errors.js')
const { callHandler, errorDocument, isThenable } = require('./handler.js')
const {
  clock: { real },
  scope: { Exit, running },
  streaming,
  work: { Work }
} = require('./outer.js')
const { Run } = require('./run.js')

const PENDING = 1
const FAILED = 2
const MAX_LOG = 256 * 1024
const MAX_READS = 100000 // a handler that reads the same time more often than this is waiting for it in a loop

// Those of node:assert, of chai and vitest, and of jest.
const isAssertion = error =>
  error?.code === 'ERR_ASSERTION' ||
  (error?.name === 'AssertionError' && 'showDiff' in error) ||
  error?.matcherResult !== undefined ||
  error?.constructor?.name === 'JestAssertionError'

class Invocation {
  hasEnded = false
  work = undefined
  trace = undefined // the value of _X_AMZN_TRACE_ID, once it has been read
  nCalls = 0 // calls of an engine that have no response yet
  onIdle = undefined // is called when nothing is left that would keep a process alive
  busyUntil = 0 // the time that the handler sees, if it has waited for the clock in a loop
  #readAt = -1
  #nReads = 0
  #loopOffset = 0

  constructor(environment, scope, handle, run) {
    this.environment = environment
    this.driver = scope.driver
    this.scope = scope
    this.handle = handle
    this.run = run
    this.startedAt = this.driver.now()
  }

  // Returns the response, PENDING or FAILED. A handler that is not loaded yet is a promise.
  start(handler, payload, context) {
    this.scope.invocation = this
    for (const timer of this.scope.timers) this.driver.timers.add(timer)
    return running.run(this.scope, () => {
      try {
        const result =
          typeof handler === 'function'
            ? this.#call(handler, payload, context)
            : handler.load().then(loaded => this.hasEnded || this.#call(loaded, payload, context))
        if (!isThenable(result)) return this.#succeed(result)
        this.driver.invocations.add(this)
        this.driver.hold(this)
        result.then(
          value => this.#respond(value),
          error => this.#fail(error)
        )
        return PENDING
      } catch (error) {
        this.#fail(error)
        return FAILED
      }
    })
  }

  log(text) {
    if (this.run.log.length < MAX_LOG) this.run.log += text.slice(0, MAX_LOG)
    this.driver.addon.log(this.handle, text)
  }

  remainingMs() {
    if (this.hasEnded) return 0
    const ahead = this.driver.isReal ? 0 : this.readClock() - this.driver.now()
    return Math.max(0, this.driver.addon.remaining(this.handle) - Math.ceil(ahead / 1e6))
  }

  // A loop that waits for the clock would never end, so the handler's time then passes as fast as real time.
  readClock() {
    const now = this.driver.now()
    if (now !== this.#readAt) [this.#readAt, this.#nReads] = [now, 0]
    if (++this.#nReads === MAX_READS) this.#loopOffset = Math.max(now, this.busyUntil) - Math.floor(real.now()) * 1e6
    if (this.#nReads > MAX_READS) this.busyUntil = this.#loopOffset + Math.floor(real.now()) * 1e6
    return Math.max(now, this.busyUntil)
  }

  track(owner, what, state) {
    this.work ??= new Work(this.environment.timeoutMs)
    this.work.add(owner, what, state)
    this.driver.hold(this)
  }

  isBusy() {
    return (
      this.work !== undefined &&
      this.work.isBusy(this.scope.timers.size > 0, (what, seconds) => {
        this.log(`lambdainvoke: the virtual clock goes on after waiting ${seconds} real seconds for ${what}\n`)
      })
    )
  }

  // For an invocation that has no real work. Returns whether onIdle was called.
  endIfIdle() {
    const { onIdle } = this
    if (!onIdle || this.nCalls > 0) return false
    for (const timer of this.scope.timers) if (timer.hasRef()) return false
    this.onIdle = undefined
    onIdle()
    return true
  }

  fire(timer) {
    this.driver.hold(this)
    try {
      running.run(this.scope, () => timer.fire())
    } catch (error) {
      this.environment.isBroken = true // an uncaught exception ends the process
      this.#fail(error)
    }
  }

  timeOut() {
    const seconds = (this.environment.timeoutMs / 1000).toFixed(2)
    this.#cutOff({
      errorType: 'Sandbox.Timedout',
      errorMessage: `RequestId: ${this.run.requestId} Error: Task timed out after ${seconds} seconds`
    })
  }

  abandon() {
    this.#cutOff({ errorType: 'Closed', errorMessage: 'the engine was closed' })
  }

  #cutOff(error) {
    this.run.error = error
    this.scope.hasEnded = true
    this.#end()
    this.driver.addon.fail(this.handle, JSON.stringify(error))
  }

  #call(handler, payload, context) {
    const event = JSON.parse(payload)
    if (!streaming.isStreaming(handler)) return callHandler(handler, event, context, this)
    const chunks = (this.chunks = [])
    return streaming.callStreaming(handler, event, context, (chunk, type) => {
      if (!this.hasEnded)
        refusing(() => this.driver.addon.stream(this.handle, chunk, chunks.push(chunk) === 1 ? type : undefined))
    })
  }

  #end() {
    const now = this.driver.now()
    if (this.busyUntil > now) this.driver.addon.simulate(this.handle, this.busyUntil - this.startedAt)
    this.run.durationMs = (Math.max(now, this.busyUntil) - this.startedAt) / 1e6
    this.hasEnded = true
    this.scope.invocation = this.environment.invocation = undefined
    this.driver.forget(this)
  }

  // Returns the text for the engine.
  #succeed(value) {
    const text = this.chunks ? '' : write(value, 'the answer')
    Run.respond(this.run, this.chunks ? Buffer.concat(this.chunks).toString() : text)
    this.#end()
    return text
  }

  #respond(value) {
    if (this.hasEnded) return
    try {
      this.driver.addon.respond(this.handle, this.#succeed(value))
    } catch (error) {
      return this.#fail(error)
    }
    this.driver.step()
  }

  #fail(error) {
    if (this.hasEnded) return
    if (isAssertion(error) || error instanceof SetupError) this.driver.failure ??= error
    this.#end()
    this.run.exception = error
    if (error instanceof Exit) {
      this.scope.hasEnded = true
      const errorMessage = `RequestId: ${this.run.requestId} Error: Runtime exited with error: exit status ${error.status}`
      this.run.error = { errorType: 'Runtime.ExitError', errorMessage }
      this.driver.addon.exit(this.handle, error.status)
    } else {
      this.run.error = this.#describe(error)
      this.driver.addon.fail(this.handle, JSON.stringify(this.run.error))
    }
    this.driver.wake()
  }

  #describe(error) {
    const document = errorDocument(error)
    if (error instanceof LambdaError && error.code === 'LI_E_JSON' && error.message.startsWith('the answer')) {
      return {
        ...document,
        errorType: 'Runtime.MarshalError',
        errorMessage: `Unable to marshal response: ${error.message}`
      }
    }
    if (this.environment.isLoaded) return document
    if (/MODULE_NOT_FOUND/.test(error?.code)) return { ...document, errorType: 'Runtime.ImportModuleError' }
    return error?.name === 'SyntaxError' ? { ...document, errorType: 'Runtime.UserCodeSyntaxError' } : document
  }
}

module.exports = { FAILED, Invocation }
