'use strict'

// Inside a handler, the timers and all readings of the time follow the engine's virtual clock. driver.js fires the timers.

const timers = require('node:timers')
const promises = require('node:timers/promises')
const { promisify } = require('node:util')
const { running } = require('./scope.js')

const real = {
  setTimeout: timers.setTimeout,
  clearTimeout: timers.clearTimeout,
  setImmediate: timers.setImmediate,
  now: performance.now.bind(performance)
}

const numbered = new Map() // timers that were converted to a number, until they are closed
let lastNumber = 2 ** 30 // far from the numbers of real timers

function virtual() {
  const scope = running.getStore()
  return scope && !scope.driver.isReal ? scope : undefined
}

// Nanoseconds since the engine was created.
const elapsed = scope => (scope.invocation ? scope.invocation.readClock() : scope.driver.now())
const wall = scope => scope.driver.startMs + Math.floor(elapsed(scope) / 1e6)

// As in Node, a delay is a whole number of milliseconds. That also keeps the times exact as doubles for 18 years.
const nsOf = ms => Math.max(1, Math.trunc(ms) || 0) * 1e6

class Timer {
  #isRef = true

  constructor(scope, callback, ms, args = [], repeats = false) {
    Object.assign(this, { scope, callback, ns: nsOf(ms), args, repeats })
    this.refresh()
  }

  refresh() {
    this.due = Math.max(this.scope.driver.now(), this.scope.invocation?.busyUntil ?? 0) + this.ns
    this.scope.timers.add(this)
    this.scope.driver.timers.add(this)
    return this
  }

  close() {
    this.scope.timers.delete(this)
    numbered.delete(this.number)
    return this
  }

  fire() {
    if (this.repeats) this.refresh()
    else this.close()
    this.callback(...this.args)
  }

  ref() {
    this.#isRef = true
    return this
  }

  unref() {
    this.#isRef = false
    return this
  }

  hasRef() {
    return this.#isRef
  }

  [Symbol.toPrimitive]() {
    numbered.set((this.number ??= ++lastNumber), this)
    return this.number
  }

  [Symbol.dispose ?? Symbol.for('dispose')]() {
    this.close()
  }
}

const aborted = signal =>
  Object.assign(new Error('The operation was aborted', { cause: signal.reason }), {
    name: 'AbortError',
    code: 'ABORT_ERR'
  })

function sleep(scope, ms, value, { signal, ref = true } = {}) {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(aborted(signal))
    const abort = () => {
      timer.close()
      reject(aborted(signal))
    }
    const timer = new Timer(
      scope,
      () => {
        signal?.removeEventListener('abort', abort)
        resolve(value)
      },
      ms
    )
    if (!ref) timer.unref()
    signal?.addEventListener('abort', abort, { once: true })
  })
}

async function* ticks(scope, ms, value, options) {
  const every = nsOf(ms)
  for (let due = scope.driver.now() + every; ; due += every) {
    if (options?.signal?.aborted) throw aborted(options.signal)
    if (due > scope.driver.now()) await sleep(scope, (due - scope.driver.now()) / 1e6, undefined, options)
    yield value
  }
}

// Replaces a function with one that calls inside(scope, ...arguments) in a handler.
function patch(owner, name, inside) {
  const usual = owner[name]
  owner[name] = Object.assign(function (...args) {
    const scope = virtual()
    return scope ? inside(scope, ...args) : usual.apply(this, args)
  }, usual)
  Object.defineProperty(owner[name], 'name', { value: usual.name })
}

function patchTimers(owner) {
  for (const [start, clear, repeats] of [
    ['setTimeout', 'clearTimeout', false],
    ['setInterval', 'clearInterval', true]
  ]) {
    const { [start]: usualStart, [clear]: usualClear } = owner
    patch(owner, start, (scope, callback, ms, ...args) =>
      typeof callback === 'function' ? new Timer(scope, callback, ms, args, repeats) : usualStart(callback)
    )
    owner[clear] = timer => {
      const ours = timer instanceof Timer ? timer : numbered.get(timer)
      if (ours) ours.close()
      else usualClear(timer)
    }
  }
  owner.setTimeout[promisify.custom] = promises.setTimeout
}

function patchDate(realm) {
  const { Date } = realm
  patch(Date, 'now', wall)
  realm.Date = Date.prototype.constructor = new Proxy(Date, {
    construct: (_, args, target) =>
      Reflect.construct(Date, args.length === 0 && virtual() ? [wall(virtual())] : args, target),
    apply: () => (virtual() ? new Date(wall(virtual())).toString() : Date())
  })
}

// The monotonic clocks go on from where the real ones were when the engine was created.
function patchProcess(process) {
  const bigint = scope => scope.driver.startHrtime + BigInt(Math.round(elapsed(scope)))
  patch(process.hrtime, 'bigint', bigint)
  patch(process, 'hrtime', (scope, [seconds, ns] = [0, 0]) => {
    const time = bigint(scope) - BigInt(seconds) * 1000000000n - BigInt(ns)
    return [Number(time / 1000000000n), Number(time % 1000000000n)]
  })
  patch(process, 'uptime', scope => (scope.driver.startPerformance + elapsed(scope) / 1e6) / 1000)
}

function patchCore() {
  const { timeOrigin } = performance
  patch(promises, 'setTimeout', sleep)
  patch(promises, 'setInterval', ticks)
  patch(promises.scheduler, 'wait', (scope, ms, options) => sleep(scope, ms, undefined, options))
  patchTimers(timers)
  patch(performance, 'now', scope => scope.driver.startPerformance + elapsed(scope) / 1e6)
  Object.defineProperty(performance, 'timeOrigin', {
    configurable: true,
    get: () => (virtual() ? virtual().driver.startMs - virtual().driver.startPerformance : timeOrigin)
  })
  patch(AbortSignal, 'timeout', (scope, ms) => {
    const controller = new AbortController()
    new Timer(
      scope,
      () => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')),
      ms
    ).unref()
    return controller.signal
  })
}

function install(realm) {
  if (realm === globalThis) patchCore()
  patchTimers(realm)
  patchDate(realm)
  patchProcess(realm.process)
}

module.exports = { install, real }
