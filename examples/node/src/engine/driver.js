'use strict'

// Drives the engine from Node's event loop. The virtual clock moves only while every running handler waits for it: after a handler has started or
// was woken, it holds the clock until its promises have run and its real work is done. The real work of the rest of the process holds it too.

const { LambdaError, refusing } = require('./errors.js')
const {
  clock: { real },
  processWork,
  scope: { outside, running },
  usage: { readIdleMs }
} = require('../process/outer.js')
const { disconnectCrashed, isBlocked } = require('./stalls.js')
const { TimerQueue } = require('../time/timer-queue.js')

const EAGER_TURNS = 50 // real work is polled without a pause at first, and then once a millisecond
const LEFTOVER_MS = 1000 // settle waits so long for the real work that handlers have left behind
const MAX_RUNS_AT_ONCE = 100000 // more runs than this while the clock stands still are an endless loop
const MAX_STEPS_WITHOUT_RUN = 10000
const MAX_STEPS_TO_CLOSE = 100000

const nextTurn = () => new Promise(resolve => real.setImmediate(resolve))
const closed = () => new LambdaError('LI_E_CLOSED', 'the engine is closed')

class Driver {
  timers = new TimerQueue()
  invocations = new Set() // those that have not responded yet
  failure = undefined // fails the test; no handler starts until it has been thrown
  sdk = undefined
  turns = undefined // see turns.js and faults.js; only an engine of an explored test has them
  faults = undefined
  isUsed = false // whether a call has been made to the library's engine

  #world
  #describeLoop
  #holding = new Set() // the invocations that hold the clock
  #blocked = new Set() // those that let the others go on for the moment; see stalls.js
  #waiting = new Set() // the reject functions of the calls that wait for a response
  #last = Promise.resolve()
  #isDriving = false
  #changes = 0
  #nRuns = 0
  #runLimit = Infinity // for #nRuns
  #loopLimit = Infinity // the same, until the clock moves
  #lastNow = 0
  #trap // the error that has closed the engine
  #alarm

  // describeLoop(headline, isIdle) returns the error for work that does not end.
  constructor(addon, world, { region, account }, isReal, describeLoop) {
    this.region = region
    this.account = account
    this.addon = addon
    this.#world = world
    this.#describeLoop = describeLoop
    this.isReal = isReal
    this.startMs = this.addon.wall(world)
    this.startPerformance = Math.ceil(real.now())
    this.startHrtime = process.hrtime.bigint()
  }

  get isOpen() {
    return this.#world !== undefined
  }

  check() {
    if (this.#world) return
    if (this.failure === this.#trap) this.failure = undefined
    throw this.#trap ?? closed()
  }

  get world() {
    this.check()
    this.isUsed = true
    return this.#world
  }

  // Replaces an engine that is not used yet.
  move(world, { region, account }) {
    refusing(() => this.addon.close(this.#world))
    this.#world = world
    this.region = region
    this.account = account
  }

  now() {
    if (this.#world) this.#lastNow = this.addon.now(this.#world)
    return this.#lastNow
  }

  wallMs() {
    return this.#world ? this.addon.wall(this.#world) : this.startMs + Math.floor(this.#lastNow / 1e6)
  }

  // ---- for invocations

  // Whether another handler may start.
  admits() {
    if (!this.#world) return false
    if (this.#nRuns >= this.#runLimit)
      this.failure ??= this.#describeLoop('settle() has reached maxRuns, and work is still pending')
    else if (this.#nRuns >= this.#loopLimit)
      this.failure ??= this.#describeLoop(`there were ${MAX_RUNS_AT_ONCE} runs while the clock stood still`)
    this.faults?.scenario.beforeRun()
    this.#nRuns++
    this.#changes++
    return !this.failure
  }

  hold(invocation) {
    this.#blocked.delete(invocation)
    if (this.isReal || invocation.hasEnded || this.#holding.has(invocation)) return
    this.#holding.add(invocation)
    this.addon.hold(invocation.handle, 1)
  }

  forget(invocation) {
    this.invocations.delete(invocation)
    this.#holding.delete(invocation)
    this.turns?.forget(invocation)
    this.#changes++
  }

  // ---- for the test

  // start(resolve, reject) makes a call of the engine. Time passes until it has its response.
  answered(start) {
    const caller = running.getStore()?.invocation
    return new Promise((resolve, reject) => {
      const end = settle => value => {
        this.#waiting.delete(reject)
        this.#changes++
        if (caller) {
          caller.nCalls--
          caller.driver.hold(caller)
        }
        if (this.failure && !caller) reject(this.takeFailure())
        else settle(value)
      }
      this.#waiting.add(reject)
      if (caller) caller.nCalls++
      try {
        start(end(resolve), end(reject))
      } catch (error) {
        end(reject)(error)
      }
      this.#drive()
    })
  }

  advance(ns) {
    this.#checkCaller('advance')
    if (!(ns >= 0 && ns < 2 ** 63))
      throw new LambdaError('LI_E_INVALID', 'the clock cannot go back, or advance by more than 292 years')
    return this.#inTurn(async () => {
      await this.#pass(ns)
      if (this.#beginsLateDuplicate()) await this.#pass(0)
    })
  }

  settle(maxRuns) {
    this.#checkCaller('settle')
    return this.#inTurn(async () => {
      this.#runLimit = this.#nRuns + maxRuns
      try {
        this.addon.checkLoops(this.world) // an earlier loop is not this call's
        await this.#passUntilIdle()
        if (this.#beginsLateDuplicate()) await this.#passUntilIdle()
        await this.#awaitLeftovers()
      } finally {
        this.#runLimit = Infinity
      }
    })
  }

  // Returns the failure that no call has thrown yet, if there is one.
  takeFailure() {
    const { failure } = this
    this.failure = undefined
    return failure
  }

  // After a trap. If no call of the test gets the error now, the next one does, even if that is close().
  abort(error, isUnattended) {
    this.#trap = error
    if (isUnattended && this.#waiting.size === 0) this.failure = error
    this.#stop()
  }

  close() {
    const { addon, world } = this
    this.now()
    this.#stop()
    for (let steps = 0; ; steps++) {
      try {
        refusing(() => addon.close(world))
        return
      } catch (error) {
        // a request or an injected delay may still wait for its time
        if (
          error.code !== 'LI_E_BUSY' ||
          this.isReal ||
          steps > MAX_STEPS_TO_CLOSE ||
          addon.untilDue(world) === Infinity
        )
          throw error
        addon.advance(world, addon.untilDue(world))
      }
    }
  }

  // Runs what is due now. An invocation calls it after its response, so that its environment is free for the next call.
  step() {
    if (this.isReal) this.wake()
    else if (this.#world) this.addon.step(this.#world)
  }

  // In real time, sets a timer of Node's for the next thing that is due.
  wake() {
    if (!this.isReal || !this.#world) return
    real.clearTimeout(this.#alarm)
    const ns = this.addon.untilDue(this.#world)
    if (ns === Infinity) return
    this.#alarm = outside(() =>
      real.setTimeout(
        () => {
          this.addon.step(this.#world)
          this.wake()
        },
        Math.min(Math.ceil(ns / 1e6), 2 ** 31 - 1)
      )
    )
  }

  // ---- inside

  #checkCaller(call) {
    this.check()
    if (running.getStore()) throw new LambdaError('LI_E_MISUSE', `${call} cannot be called inside a handler`)
    if (this.isReal)
      throw new LambdaError('LI_E_NOTSUP', 'an engine with realTime uses the real clock, which cannot be advanced')
  }

  #stop() {
    disconnectCrashed(this)
    this.#world = undefined
    this.#describeLoop = undefined // a handler's promises refer to the driver, and must not keep the whole engine alive
    real.clearTimeout(this.#alarm)
    for (const reject of this.#waiting) reject(this.#trap ?? closed())
    for (const invocation of [...this.invocations]) invocation.abandon()
  }

  #inTurn(work) {
    const turn = this.#last.then(work)
    this.#last = turn.catch(() => {})
    return turn
  }

  #untilDue() {
    return Math.min(this.addon.untilDue(this.world), Math.max(0, (this.timers.first?.due ?? Infinity) - this.now()))
  }

  // A call of one of this engine's own handlers moves no clock: the test's call does.
  #drive() {
    if (this.isReal) return this.wake()
    if (this.#waiting.size === 0 || this.#isDriving || running.getStore()?.driver === this) return
    this.#isDriving = true
    outside(() =>
      this.#inTurn(async () => {
        while (this.#waiting.size > 0) {
          await this.#pass(0)
          if (this.#waiting.size === 0) break
          const ns = this.#untilDue()
          if (ns === Infinity)
            throw new LambdaError('LI_E_WOULD_BLOCK', 'the invocation would never finish: no timer is pending')
          await (this.#awaitProcess(ns) ?? this.#pass(ns))
        }
      })
        .catch(error => {
          if (this.#waiting.size === 0 && this.#world) this.failure ??= error // for the test's next call
          for (const reject of this.#waiting) reject(error)
          this.#waiting.clear()
        })
        .finally(() => {
          this.#isDriving = false
          this.#drive()
        })
    )
  }

  // A request that a handler has not awaited is known as a loss only when the SDK has read its configuration, and has signed it.
  async #awaitLeftovers() {
    const start = real.now()
    await nextTurn()
    while (processWork.find(0, false) && real.now() - start < LEFTOVER_MS) await processWork.pause()
  }

  // For the end of a step of the test.
  #beginsLateDuplicate() {
    return this.faults !== undefined && this.addon.endStep(this.world) === 1
  }

  async #passUntilIdle() {
    await this.#passWithoutLoop(0)
    for (let steps = 0; this.addon.pending(this.world).length > 0;) {
      const [before, ns] = [this.#nRuns, this.#untilDue()]
      if (ns === Infinity || steps > MAX_STEPS_WITHOUT_RUN)
        throw this.#describeLoop('settle() cannot end, because work is pending that never runs', true)
      const paused = this.#awaitProcess(ns)
      await paused
      await this.#passWithoutLoop(paused ? 0 : ns)
      if (this.#nRuns !== before) steps = 0
      else if (!paused) steps++
    }
  }

  async #passWithoutLoop(ns) {
    await this.#pass(ns)
    const loop = this.addon.checkLoops(this.world)
    if (loop) throw this.#describeLoop(loop)
  }

  async #pass(ns) {
    try {
      for (let movedAt; ;) {
        if (movedAt !== this.now()) [movedAt, this.#loopLimit] = [this.now(), this.#nRuns + MAX_RUNS_AT_ONCE]
        this.addon.step(this.world)
        if (this.invocations.size > 0) await this.#runHandlers()
        if (this.failure) throw this.takeFailure()
        if (this.#trap) throw this.#trap
        const timer = this.timers.first
        const untilTimer = timer ? timer.due - this.now() : Infinity
        if (untilTimer <= 0) {
          timer.scope.invocation.fire(timer)
        } else if (ns > 0) {
          const step = Math.min(ns, untilTimer, this.addon.untilDue(this.world))
          const paused = this.#awaitProcess(step)
          if (paused) await paused
          else ns -= step - refusing(() => this.addon.advance(this.world, step))
        } else {
          return
        }
      }
    } finally {
      this.#loopLimit = Infinity
    }
  }

  // Lets the handlers go on until each waits for time, or for nothing that will come. A handle emits its last event one turn after it is closed.
  async #runHandlers() {
    this.#awaitBlocked()
    for (let quiet = 0, polls = 0; quiet < 2 && this.invocations.size > 0 && !this.failure;) {
      const before = this.#changes
      await (polls > EAGER_TURNS ? this.#pauseForWork() : nextTurn())
      this.addon.step(this.world)
      const isBusy = this.#isBusy()
      if (this.turns && isBusy && polls > 0) this.#goOnBesideSockets()
      const paused = !isBusy && this.#awaitProcess(0)
      if (paused) await paused
      polls = isBusy && this.#changes === before ? polls + 1 : 0
      quiet = isBusy || paused || this.#changes !== before || (quiet === 1 && this.#wakeQuiet()) ? 0 : quiet + 1
    }
    if (this.failure) return
    for (const invocation of this.#holding) this.addon.hold(invocation.handle, 0)
    this.#holding.clear()
  }

  // Runs that wait at the same time share the time, because they may be slowing each other down.
  async #pauseForWork() {
    const waiting = [...this.#holding].filter(each => !this.#blocked.has(each) && each.isReallyWaiting())
    const start = readIdleMs()
    await processWork.pause()
    for (const { usage } of waiting) usage.waitingMs += (readIdleMs() - start) / waiting.length
  }

  #isBusy() {
    for (const invocation of this.#holding) {
      if (this.#blocked.has(invocation) || !invocation.isBusy()) continue
      if (!isBlocked(invocation)) return true
      this.#blocked.add(invocation)
    }
    return false
  }

  // Returns the promise of a short pause if a handler may be awaiting the work of the process, and the clock must not jump by jumpNs yet.
  #awaitProcess(jumpNs) {
    if (this.invocations.size === 0 || !processWork.find(0, jumpNs > 0)) return undefined
    const waiting = [...this.invocations].filter(invocation => invocation.awaitsProcess(jumpNs))
    if (waiting.length === 0) return undefined
    const start = real.now()
    return processWork.pause().then(() => {
      for (const invocation of waiting) invocation.waitedMs += real.now() - start
    })
  }

  // Another run has gone on, and may have released its lock.
  #awaitBlocked() {
    for (const invocation of this.#blocked) {
      invocation.work.busySince = real.now()
      this.hold(invocation)
    }
  }

  // The only invocation that is at work need not wait for its own connections, such as a download that it is about to upload.
  #goOnBesideSockets() {
    const [invocation, other] = [...this.#holding].filter(each => each.isBusy())
    if (!invocation || other || this.faults.isSending(invocation) || !invocation.work.hasOnlySockets()) return
    if (this.turns.begin(invocation)) this.#changes++
  }

  // No handler is at work. Returns whether one goes on now.
  #wakeQuiet() {
    if (this.turns?.beginNext()) {
      this.#awaitBlocked()
      return true
    }
    return [...this.#holding].filter(invocation => !this.#blocked.has(invocation) && invocation.endIfIdle()).length > 0
  }
}

module.exports = { Driver }
