'use strict'

// One invocation, from the call of its handler until the engine has its response. environment.js creates it, and driver.js gives it its time.

const { format, inspect } = require('node:util')
const { LambdaError, SetupError, refusing } = require('../engine/errors.js')
const {
  callHandler,
  errorDocument,
  initError,
  isOwnError,
  isThenable,
  responseText,
  runtimeError
} = require('./handler.js')
const { isLogged, jsonLine, textLine, valuesOfError } = require('./log-format.js')
const {
  clock: { real },
  globals: { runIn },
  hangs,
  httpPatches,
  middy,
  powertools,
  privateApis,
  processWork,
  scope: { Exit },
  streaming,
  usage: { Usage },
  work: { Work }
} = require('../process/outer.js')
const { Run } = require('../engine/run.js')
const { noteSharedPackage } = require('../modules/cold-start.js')
const { isFake } = require('../process/wrap.js')
const { noteStall } = require('../engine/stalls.js')

const PENDING = 1
const FAILED = 2
const KILLED = 137 // the exit status after SIGKILL
const MAX_LOG = 256 * 1024
const LAST_PART = 0.1 // of the timeout. A watchdog, such as middy's, fires in it
const MAX_READS = 100000 // a handler that reads the same time more often than this is waiting for it in a loop

// Those of node:assert, of chai and vitest, and of jest.
const isAssertion = error =>
  error?.code === 'ERR_ASSERTION' ||
  (error?.name === 'AssertionError' && 'showDiff' in error) ||
  error?.matcherResult !== undefined ||
  error?.constructor?.name === 'JestAssertionError'

const failsTest = error => isAssertion(error) || error instanceof SetupError

class Invocation {
  hasEnded = false
  hasReturned = false // the handler of a strict function has, but its response is not sent yet
  work = undefined
  usage = undefined // on the virtual clock, once its handler is called
  trace = undefined // the value of _X_AMZN_TRACE_ID, once it has been read
  nCalls = 0 // calls of an engine that have no response yet
  onIdle = undefined // is called when nothing is left that would keep a process alive
  busyUntil = 0 // the time that the handler sees, if it has waited for the clock in a loop
  wasCutOff = false // its handler has not returned or thrown
  wasKilled = false
  waitedMs = 0 // the real time for which it has waited for the work of the process
  #nLines = 0 // of the log
  #nRepeatedLines = 0 // that are still to come
  #readAt = -1
  #nReads = 0
  #loopOffset = 0

  constructor(environment, scope, handle, run, tenantId) {
    this.environment = environment
    this.driver = scope.driver
    this.scope = scope
    this.handle = handle
    this.run = run
    this.tenantId = tenantId
    this.startedAt = this.driver.now()
    if (!this.driver.isReal) hangs.beginRun(run.function, environment.timeoutMs)
  }

  // Returns the response, PENDING or FAILED. A handler that is not loaded yet is a promise.
  start(handler, payload, context) {
    this.scope.invocation = this
    this.scope.hasReturned = false
    for (const timer of this.scope.timers) this.driver.timers.add(timer)
    return runIn(this.scope, () => {
      try {
        const { turns } = this.driver
        const result = turns
          ? turns.wait(this).then(() => this.hasEnded || this.#loadAndCall(handler, payload, context))
          : this.#loadAndCall(handler, payload, context)
        if (!isThenable(result) && !this.scope.conditions) return this.#succeed(this.#textOf(result))
        return this.#await(result)
      } catch (error) {
        if (this.scope.conditions) return this.#await(Promise.reject(error))
        this.#fail(error)
        return FAILED
      }
    })
  }

  // The module is loaded again, and the lines that it has logged already are left out.
  repeatLog() {
    this.#nRepeatedLines = this.#nLines
  }

  log(text) {
    if (this.#isRepeated()) return
    this.#record(text)
    this.driver.addon.log(this.handle, text)
  }

  // For a strict function. The function logs get AWS's format, and the run keeps the plain text.
  logAsConsole(level, values) {
    if (!isLogged(level, this.scope.conditions.logLevel) || this.#isRepeated()) return
    this.#record(format(...values) + '\n')
    this.#logLine(level, values)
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
    if (this.work === undefined) return false
    const mayBeWaiting = this.scope.timers.size > 0 || this.nCalls > 0 || Boolean(this.driver.turns?.isWaiting(this))
    return this.work.isBusy(mayBeWaiting, (what, seconds) => {
      noteStall(this)
      if (this.usage) this.usage.waitingMs = 0 // the handler may not have needed that work
      this.log(`lambdainvoke: the virtual clock goes on after waiting ${seconds} real seconds for ${what}\n`)
      if (what === 'a socket' && !mayBeWaiting) this.#neverBecomeIdle()
    })
  }

  // Whether the run would be waiting on AWS, too. If one of its timers is due, it may be sleeping beside work that it does not await.
  isReallyWaiting() {
    if (this.usage?.nExcused !== 0 || !this.work?.isWaiting()) return false
    const lastPart = this.startedAt + this.environment.timeoutMs * (1 - LAST_PART) * 1e6
    return ![...this.scope.timers].some(timer => timer.hasRef() && timer.due < lastPart)
  }

  // Whether the process has real work that the handler may be awaiting, so that the clock must not jump by jumpNs.
  awaitsProcess(jumpNs) {
    const { timeoutMs } = this.environment
    const leftMs = this.driver.addon.remaining(this.handle) - jumpNs / 1e6
    const what = processWork.find(this.waitedMs, jumpNs > 0 && leftMs < timeoutMs * LAST_PART)
    if (!what || this.waitedMs < timeoutMs) return Boolean(what)
    this.environment.note(
      `has waited ${timeoutMs / 1000} real seconds for ${what} of the process, and then the virtual clock went on`
    )
    return false
  }

  // An open connection keeps the event loop busy, so on AWS a function that waits for the empty loop times out.
  #neverBecomeIdle() {
    if (!this.onIdle || !this.scope.conditions) return
    this.onIdle = undefined
    this.environment.note(
      'has left a connection open, so its event loop is never empty. Close it, or set context.callbackWaitsForEmptyEventLoop = false'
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
      runIn(this.scope, () => this.#counting(() => timer.fire()))
    } catch (error) {
      this.environment.crash(this.scope, error, false)
    }
  }

  // After an uncaught exception or an unhandled rejection. From nodejs24.x on, the runtime client leaves them to Node, which exits.
  crash(error, isRejection) {
    if (error instanceof Exit || failsTest(error)) return this.#fail(error)
    if (this.scope.conditions?.hasCallbacks === false) {
      this.log(inspect(error) + '\n')
      return this.#fail(new Exit(1), error)
    }
    if (!isRejection) return this.#fail(error, error, 'Uncaught Exception')
    const message = typeof error === 'object' && !isOwnError(error) ? '[object Object]' : String(error)
    this.#fail(
      runtimeError('UnhandledPromiseRejection', message, { reason: error }),
      error,
      'Unhandled Promise Rejection'
    )
  }

  timeOut() {
    if (isFake(globalThis.setTimeout) || isFake(globalThis.Date))
      this.environment.note(
        "has timed out under the test runner's fake timers, which the engine does not advance. Turn them off, as with vi.useRealTimers(), and use engine.advance()"
      )
    const seconds = (this.environment.timeoutMs / 1000).toFixed(2)
    this.#cutOff({
      errorType: 'Sandbox.Timedout',
      errorMessage: `RequestId: ${this.run.requestId} Error: Task timed out after ${seconds} seconds`
    })
  }

  // An injected crash. The handler's promises never settle, so none of its catch or finally blocks runs.
  kill() {
    if (this.hasEnded) return
    this.environment.isBroken = this.wasKilled = true
    this.#fail(new Exit(KILLED))
    this.run.exception = undefined
  }

  abandon() {
    this.#cutOff({ errorType: 'Closed', errorMessage: 'the engine was closed' })
  }

  #cutOff(error) {
    this.run.error = error
    this.scope.end()
    this.#end()
    this.driver.addon.fail(this.handle, JSON.stringify(error))
  }

  #counting(work) {
    return this.usage ? this.usage.count(work) : work()
  }

  #isRepeated() {
    return !this.environment.isLoaded && this.#nRepeatedLines-- > 0
  }

  #record(text) {
    this.#nLines++
    if (this.run.log.length < MAX_LOG) this.run.log += text.slice(0, MAX_LOG)
  }

  #logLine(level, values) {
    const { isJsonLog, hasCallbacks } = this.scope.conditions
    const duringInit = hasCallbacks === false ? '-' : undefined
    const header = {
      timestamp: new Date(this.driver.wallMs()).toISOString(),
      level,
      requestId: this.environment.isLoaded ? this.run.requestId : duringInit,
      tenantId: this.tenantId
    }
    this.driver.addon.log(this.handle, (isJsonLog ? jsonLine : textLine)(header, values) + '\n')
  }

  #loadAndCall(handler, payload, context) {
    if (typeof handler === 'function') return this.#call(handler, payload, context)
    return handler.load().then(loaded => this.hasEnded || this.#call(loaded, payload, context))
  }

  #call(handler, payload, context) {
    const event = JSON.parse(payload)
    const refused = this.scope.code?.linkMocks()
    if (refused)
      throw new SetupError(
        `the test's mock of ${refused} cannot apply, because Node has loaded this ES module for ${this.run.function}. Mock a member of an exported object instead`
      )
    if (this.scope.code) this.environment.fn._source.warnOfMissedMocks()
    powertools.isolatePending()
    middy.isolatePending()
    if (privateApis.findProblem()) throw new SetupError(privateApis.findProblem())
    const before = httpPatches.snapshot()
    if (!this.driver.isReal) this.usage = new Usage()
    try {
      return this.#counting(() => this.#enter(handler, event, context))
    } finally {
      httpPatches.confine(before)
    }
  }

  #enter(handler, event, context) {
    if (!streaming.isStreaming(handler)) return callHandler(handler, event, context, this)
    const chunks = (this.chunks = [])
    return streaming.callStreaming(handler, event, context, this.scope.conditions, (chunk, type) => {
      if (!this.hasEnded)
        refusing(() => this.driver.addon.stream(this.handle, chunk, chunks.push(chunk) === 1 ? type : undefined))
    })
  }

  #await(result) {
    this.driver.invocations.add(this)
    this.driver.hold(this)
    const fail = error => this.#afterReturn(() => this.#fail(error))
    Promise.resolve(result).then(value => {
      try {
        const text = this.#textOf(value)
        this.#afterReturn(() => this.#respond(text))
      } catch (error) {
        fail(error)
      }
    }, fail)
    return PENDING
  }

  // A strict function responds one iteration of the event loop later, when Node has reported the rejections that its handler has left behind.
  #afterReturn(respond) {
    if (!this.scope.conditions || this.hasEnded) return respond()
    this.hasReturned = true
    real.setImmediate(respond)
  }

  #textOf(value) {
    return this.chunks ? '' : responseText(value, this.scope.conditions?.hasCallbacks)
  }

  #end() {
    const now = this.driver.now()
    if (this.busyUntil > now) this.driver.addon.simulate(this.handle, this.busyUntil - this.startedAt)
    this.run.durationMs = (Math.max(now, this.busyUntil) - this.startedAt) / 1e6
    if (!this.driver.isReal && !this.hasEnded) hangs.endRun()
    this.hasEnded = true
    this.wasCutOff = this.scope.hasEnded
    this.scope.hasReturned = !this.wasCutOff
    if (!this.wasCutOff) this.#checkRealTime()
    this.scope.invocation = this.environment.invocation = undefined
    this.driver.forget(this)
  }

  #checkRealTime() {
    const { fn, timeoutMs } = this.environment
    const excess = this.usage?.describeExcess(timeoutMs, globalThis)
    if (!excess) return
    const text = `${this.run.function} ${excess}, but its timeout is ${timeoutMs / 1000} s`
    fn._engine._findings.add('size', `${this.run.function} Timeout`, text, 'Increase its Timeout.')
  }

  #succeed(text) {
    const { fn } = this.environment
    if (fn._isChecked) fn._engine._findings.checkResponse(fn, text)
    Run.respond(this.run, this.chunks ? Buffer.concat(this.chunks).toString() : text)
    if (text.includes('batchItemFailures')) fn._checkBatchResponse(this.run)
    this.#end()
    return text
  }

  #respond(text) {
    if (this.hasEnded) return
    try {
      this.driver.addon.respond(this.handle, this.#succeed(text))
    } catch (error) {
      return this.#fail(error)
    }
    this.driver.step()
  }

  // exception is what the handler threw, if the runtime client reports another error for it.
  #fail(error, exception = error, label = this.environment.isLoaded ? 'Invoke Error' : 'Init Error') {
    if (this.hasEnded) return
    if (failsTest(error)) this.driver.failure ??= error
    if (this.run.isCold && this.environment.isLoaded) noteSharedPackage(this.scope, error)
    if (error instanceof Exit || !this.environment.isLoaded) this.scope.end()
    this.#end()
    this.run.exception = exception
    if (error instanceof Exit) {
      const errorMessage = `RequestId: ${this.run.requestId} Error: Runtime exited with error: exit status ${error.status}`
      this.run.error = { errorType: 'Runtime.ExitError', errorMessage }
      this.driver.addon.exit(this.handle, error.status)
    } else {
      this.run.error = this.#describe(error)
      if (this.scope.conditions) this.#logError(label, error)
      this.driver.addon.fail(this.handle, JSON.stringify(this.run.error))
    }
    this.driver.wake()
  }

  #logError(label, thrown) {
    const error = isOwnError(thrown) ? thrown : new Error(this.run.error.errorMessage)
    this.#logLine('ERROR', valuesOfError(label, error, this.scope.conditions.isJsonLog))
  }

  #describe(error) {
    const hasCallbacks = this.scope.conditions?.hasCallbacks
    if (!this.environment.isLoaded) return errorDocument(initError(error), hasCallbacks)
    const document = errorDocument(error, hasCallbacks)
    const isUnwritable =
      error instanceof LambdaError && error.code === 'LI_E_JSON' && error.message.startsWith('the answer')
    if (!isUnwritable) return document
    return {
      ...document,
      errorType: 'Runtime.MarshalError',
      errorMessage: `Unable to marshal response: ${error.message}`
    }
  }
}

module.exports = { FAILED, Invocation, failsTest }
