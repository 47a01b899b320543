'use strict'

const addon = require('./lambdainvoke.node')
const { FunctionError, LambdaError, read, refusing, write } = require('./errors.js')
const { callHandler, errorDocument, isThenable } = require('./handler.js')
const { checked, need, QUEUE } = require('./options.js')
const { Exit, isOutside, real, running } = require('./running.js')

const PENDING = 1
const FAILED = 2
const REPORT_BATCH_ITEM_FAILURES = 1
const REPORT_IF_PRESENT = 3
const REAL_WAIT_MS = 10000 // so long a file or a server may hold the virtual clock
const STATES = [undefined, 'waiting', 'running', 'succeeded', 'delivered', 'dropped']

const turn = () => new Promise(resolve => real.setImmediate(resolve))
const arnOf = target => target === undefined || typeof target === 'string' ? target : target.arn

// One run of a handler, until its answer is given.
class Run {
  constructor (engine, invocation) {
    this.engine = engine
    this.invocation = invocation
    this.timers = new Set()
    this.onIdle = undefined // called once, when it has no timer left
    this.hasEnded = false
  }

  log (text) {
    if (!this.hasEnded) addon.log(this.invocation, text)
  }

  end () {
    this.hasEnded = true
    this.timers.clear()
    this.engine._runs.delete(this)
  }
}

class Event {
  constructor (engine, requestId) {
    this.requestId = requestId
    Object.defineProperty(this, '_engine', { value: engine })
  }

  _outcome () {
    return refusing(() => addon.outcome(this._engine._open(), this.requestId))
  }

  // waiting, running, succeeded, delivered (a dead-letter queue or destination has it) or dropped
  get state () {
    return STATES[this._outcome()[0]]
  }

  // The first eight of them: at and took are seconds, at since the event was accepted.
  get attempts () {
    const [, accepted, ...rest] = this._outcome()
    const attempts = []
    for (let i = 0; i < rest.length; i += 4) {
      const [start, end, status, error] = rest.slice(i, i + 4)
      attempts.push({ at: (start - accepted) / 1000, took: end ? (end - start) / 1000 : 0, status, failed: error !== 0 })
    }
    return attempts
  }
}

class Queue {
  constructor (engine, name, handle) {
    this.name = name
    this.arn = `arn:aws:sqs:us-east-1:000000000000:${name}`
    Object.defineProperties(this, { _engine: { value: engine }, _handle: { value: handle } })
  }

  // Text is sent as it is, everything else as JSON.
  send (...bodies) {
    this._engine._open()
    for (const body of bodies) refusing(() => addon.sendMessage(this._handle, typeof body === 'string' ? body : write(body, 'the message')))
    this._engine._wake()
  }

  get messages () {
    this._engine._open()
    return addon.messages(this._handle).map(read)
  }
}

class LambdaFunction {
  constructor (engine, name, handler, memory) {
    this.name = name
    this.arn = `arn:aws:lambda:us-east-1:000000000000:function:${name}`
    Object.defineProperties(this, { _engine: { value: engine }, _handler: { value: handler }, _memory: { value: memory } })
  }

  // The answer; rejects with a FunctionError when the handler fails.
  async invoke (event = {}) {
    const call = await this.call(event)
    if (call.error) throw new FunctionError(call.error, call.log)
    return call.payload
  }

  // The answer or the error, with all that is known of the call.
  call (event = {}) {
    const engine = this._engine
    return engine._answered((resolve, reject) => {
      const payload = write(event, 'the event')
      refusing(() => addon.invoke(engine._open(), this.name, payload, (refused, answer, isError, log, requestId, durationMs) => {
        if (refused) return reject(new LambdaError(refused.code, refused.message))
        const document = JSON.parse(answer)
        resolve({ payload: isError ? undefined : document, error: isError ? document : undefined, log, requestId, durationMs })
      }))
    })
  }

  // Queue an event. Its attempts are made when time passes: engine.advance().
  send (event = {}) {
    const engine = this._engine
    const sent = new Event(engine, refusing(() => addon.send(engine._open(), this.name, write(event, 'the event'))))
    engine._wake()
    return sent
  }

  // A trigger of a service, as on('s3', { bucket: 'uploads' }). lambdainvoke-triggers(7) has all kinds with their options.
  on (kind, options = {}) {
    if (kind === 's3') options = { events: ['s3:ObjectCreated:*'], ...options }
    refusing(() => addon.addTrigger(this._engine._open(), kind, this.name, write(options, 'the trigger configuration')))
    this._engine._wake()
    return this
  }

  onSchedule (expression, options = {}) {
    return this.on('schedule', { expression, ...options })
  }

  // Batches of a queue's messages. partial: true is ReportBatchItemFailures as on AWS, where a response such as 'ok' fails the whole
  // batch, and false ignores the response. Without it, an object with batchItemFailures is honoured and any other response is a success.
  onQueue (queue, options = {}) {
    need('the queue', QUEUE, queue)
    const { batch = 10, window = 0, filters, partial } = checked('onQueue', options)
    const responses = partial === undefined ? REPORT_IF_PRESENT : partial ? REPORT_BATCH_ITEM_FAILURES : 0
    refusing(() => addon.addMapping(this._engine._open(), queue.arn, this.name, batch, window * 1000, filters && write(filters, 'the list of filters'), responses))
    this._engine._wake()
    return this
  }

  _run (invocation, payload, requestId, version, arn, clientContext) {
    const engine = this._engine
    if (engine._failure) return FAILED // the test has failed: nothing more runs
    const run = new Run(engine, invocation)
    const context = {
      functionName: this.name,
      functionVersion: version,
      invokedFunctionArn: arn,
      memoryLimitInMB: String(this._memory),
      awsRequestId: requestId,
      logGroupName: `/aws/lambda/${this.name}`,
      logStreamName: `[${version}]${requestId.replaceAll('-', '')}`,
      clientContext: clientContext && JSON.parse(clientContext),
      identity: undefined,
      tenantId: undefined,
      callbackWaitsForEmptyEventLoop: true,
      getRemainingTimeInMillis: () => run.hasEnded ? 0 : addon.remaining(invocation)
    }
    return running.run(run, () => {
      try {
        const answer = callHandler(this._handler, JSON.parse(payload), context, run)
        if (!isThenable(answer)) {
          const text = write(answer, 'the answer')
          run.end()
          return text
        }
        engine._runs.add(run)
        addon.hold(invocation, 1)
        answer.then(value => {
          if (run.hasEnded) return
          const text = write(value, 'the answer')
          run.end()
          addon.respond(invocation, text)
          engine._wake()
          if (!engine._isReal) addon.step(engine._open()) // its environment is free for the next call
        }).catch(error => {
          if (run.hasEnded) return
          this._fail(run, error)
          engine._wake()
        })
        return PENDING
      } catch (error) {
        this._fail(run, error)
        return FAILED
      }
    })
  }

  _fail (run, error) {
    if (error?.code === 'ERR_ASSERTION') this._engine._failure = error
    run.end()
    if (error instanceof Exit) return addon.exit(run.invocation, error.status)
    const isJson = error instanceof LambdaError && error.code === 'LI_E_JSON' && error.message.startsWith('the answer')
    const document = errorDocument(error)
    if (isJson) Object.assign(document, { errorType: 'Runtime.MarshalError', errorMessage: `Unable to marshal response: ${error.message}` })
    addon.fail(run.invocation, JSON.stringify(document))
  }
}

// Functions with all that happens around them. Time stands still until advance(); with { realTime: true } Node's own loop drives it.
class Engine {
  constructor (options = {}) {
    const { realTime = false, start } = checked('Engine', options)
    this._isReal = realTime
    this._world = refusing(() => addon.open(realTime ? 1 : 0, start ? Number(start) : 0))
    this._runs = new Set()
    this._waiting = new Set() // for an answer
    this._last = Promise.resolve()
  }

  function (name, handler, options = {}) {
    const { timeout = 3, memory = 128, concurrency = -1, retries, maxAge, onSuccess, onFailure, deadLetter } = checked('function', options)
    if (typeof handler !== 'function') throw new TypeError(`${name}: a handler is a function of (event, context), not ${typeof handler}`)
    if (handler.length > 3) throw new TypeError(`${name}: a handler takes (event, context), and this one takes ${handler.length} parameters`)
    const world = this._open()
    const made = new LambdaFunction(this, name, handler, memory)
    refusing(() => addon.addFunction(world, name, (...run) => made._run(...run), timeout * 1000, memory, concurrency, arnOf(deadLetter)))
    if (onSuccess !== undefined || onFailure !== undefined || retries !== undefined || maxAge !== undefined) {
      refusing(() => addon.configureEvents(world, name, arnOf(onSuccess), arnOf(onFailure), maxAge ?? -1, retries ?? -1))
    }
    return made
  }

  queue (name, options = {}) {
    const { maxReceives = 0, deadLetter, visibility = 30 } = checked('queue', options)
    return new Queue(this, name, refusing(() => addon.addQueue(this._open(), name, visibility * 1000, maxReceives, deadLetter?.name)))
  }

  // Something happened at a source: its triggers invoke their functions. What the service answers to whoever made it happen.
  occur (kind, what = {}) {
    return this._answered(resolve => {
      const occurrence = write(what, 'what happened')
      refusing(() => addon.occur(this._open(), kind, occurrence, (verdict, status, body, nMatched) => {
        resolve({ verdict, status, body: body === undefined ? undefined : read(body), nMatched })
      }))
    })
  }

  // Let things go wrong on purpose, as faults({ do: 'throttle', times: 3 }); without any all is well again.
  faults (...faults) {
    refusing(() => addon.faults(this._open(), faults.length ? write({ faults }, 'the plan') : undefined))
  }

  set (name, value) {
    refusing(() => addon.set(this._open(), name, value))
  }

  get now () {
    return new Date(addon.times(this._open())[2])
  }

  // Let time pass: what is due on the way happens, at its time.
  async advance (time = {}) {
    const { days = 0, hours = 0, minutes = 0, seconds = 0 } = checked('advance', time)
    const ns = Math.round((((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1e9)
    this._open()
    if (running.getStore()) throw new LambdaError('LI_E_MISUSE', 'advance cannot be called inside a handler')
    if (this._isReal) throw new LambdaError('LI_E_NOTSUP', 'an engine with realTime uses the real clock, which cannot be advanced')
    if (!(ns >= 0 && ns < 2 ** 63)) throw new LambdaError('LI_E_INVALID', 'the clock cannot go back, or advance by more than 292 years')
    return this._inTurn(() => this._pass(ns))
  }

  // End it with all that is in it. Handlers that wait are forgotten.
  close () {
    if (!this._world) return
    const world = this._world
    const failure = this._failure
    this._failure = failure ?? new LambdaError('LI_E_CLOSED', 'the engine is closed') // no handler begins any more
    for (const run of [...this._runs]) {
      run.end()
      addon.fail(run.invocation, '{"errorType":"Closed","errorMessage":"the engine was closed"}')
    }
    real.clearTimeout(this._timer)
    this._world = undefined
    refusing(() => addon.close(world))
    this._failure = undefined
    if (failure) throw failure
  }

  [Symbol.dispose ?? Symbol.for('dispose')] () { this.close() }

  // ---- inside

  _open () {
    if (!this._world) throw new LambdaError('LI_E_CLOSED', 'the engine is closed')
    return this._world
  }

  _now () {
    return addon.times(this._open())[0]
  }

  _inTurn (work) {
    const turn = this._last.then(work)
    this._last = turn.catch(() => {})
    return turn
  }

  // A promise of what start brings, perhaps at once. Time passes until it is there.
  _answered (start) {
    return new Promise((resolve, reject) => {
      const end = settle => value => {
        this._waiting.delete(reject)
        settle(value)
      }
      this._waiting.add(reject)
      try {
        start(end(resolve), end(reject))
      } catch (error) {
        end(reject)(error)
      }
      this._drive()
    })
  }

  _drive () {
    if (this._isReal) return this._wake()
    if (this._waiting.size === 0 || this._isDriving || running.getStore()) return
    this._isDriving = true
    this._inTurn(async () => {
      while (this._waiting.size > 0) {
        await this._pass(0)
        if (this._waiting.size === 0) break
        const [now, due] = addon.times(this._open())
        const next = Math.min(due, ...this._timers().map(timer => timer.due))
        if (next === Infinity) throw new LambdaError('LI_E_WOULD_BLOCK', 'the invocation would never finish: no timer is pending')
        await this._pass(Math.max(0, next - now))
      }
    }).catch(error => {
      for (const reject of this._waiting) reject(error)
      this._waiting.clear()
    }).finally(() => {
      this._isDriving = false
      this._drive()
    })
  }

  _timers () {
    return [...this._runs].flatMap(run => [...run.timers])
  }

  async _pass (ns) {
    for (;;) {
      const now = this._now()
      const next = Math.min(Infinity, ...this._timers().map(timer => timer.due))
      const step = Math.min(ns, Math.max(0, next - now))
      const left = refusing(() => addon.advance(this._open(), step))
      ns -= step - left
      let did = await this._settle()
      const due = this._timers().filter(timer => timer.due <= this._now()).sort((a, b) => a.due - b.due)
      if (due.length) {
        due[0].fire()
        did = await this._settle() || true
      }
      if (this._failure) {
        const failure = this._failure
        this._failure = undefined
        throw failure
      }
      if (!did && ns <= 0) return
    }
  }

  // Let handlers go on until each waits for time, or for nothing that will come. True: something has happened.
  async _settle () {
    const began = this._runs.size
    if (began === 0) return false
    const until = performance.now() + REAL_WAIT_MS
    for (let quiet = 0; quiet < 2 && this._runs.size > 0;) {
      await turn()
      for (const run of [...this._runs]) {
        if (addon.isCancelled(run.invocation)) {
          run.end() // its time is over: what it would do next does not happen
          addon.fail(run.invocation, '{}')
        } else if (run.onIdle && run.timers.size === 0) {
          const { onIdle } = run
          run.onIdle = undefined
          onIdle()
          quiet = 0
        }
      }
      const waitsOutside = [...this._runs].some(run => run.timers.size === 0) && isOutside() && performance.now() < until
      quiet = waitsOutside ? 0 : quiet + 1
    }
    for (const run of this._runs) addon.hold(run.invocation, 0)
    return this._runs.size !== began
  }

  // In real time: one timer of Node's, for when something is due next.
  _wake () {
    if (!this._isReal || !this._world || this._isStepping) return
    real.clearTimeout(this._timer)
    const [now, next] = addon.times(this._world)
    if (next === Infinity) return
    this._timer = real.setTimeout(() => {
      this._isStepping = true
      try {
        addon.step(this._world)
      } finally {
        this._isStepping = false
      }
      for (const run of [...this._runs]) {
        if (addon.isCancelled(run.invocation)) {
          run.end()
          addon.fail(run.invocation, '{}')
        }
      }
      this._wake()
    }, Math.max(0, Math.ceil((next - now) / 1e6)))
  }
}

module.exports = { Engine }
