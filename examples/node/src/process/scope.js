'use strict'

// A scope is what a handler's code sees of its process: environment variables, output, process.exit, timers and modules. It is found by the
// asynchronous context, so handlers that overlap have their own, and the test keeps the real ones.

const { AsyncLocalStorage } = require('node:async_hooks')
const nodeConsole = require('node:console')
const { format } = require('node:util')
const { isMock } = require('./wrap.js')

const running = new AsyncLocalStorage()
const exploring = new AsyncLocalStorage() // has the scenario of explore.js
const loadingShared = new AsyncLocalStorage() // true for what a shared package starts while require loads it

// The scenario that the caller is a part of, or undefined.
function currentScenario() {
  const scenario = exploring.getStore()
  return scenario?.hasEnded ? undefined : scenario
}

const LEVELS = {
  trace: 'TRACE',
  debug: 'DEBUG',
  log: 'INFO',
  info: 'INFO',
  warn: 'WARN',
  error: 'ERROR',
  fatal: 'FATAL'
}

class Scope {
  constructor(environment) {
    this.environment = environment
    this.driver = environment.fn._driver
    this.variables = environment.variables // these replace the test's own; undefined hides one
    this.conditions = environment.conditions // see conditions.js; undefined unless the function is strict
    this.code = undefined // for modules.js; stays undefined if the test has imported the handler itself
    this.timers = new Set()
    this.invocation = undefined // between invocations the scope is frozen: its timers wait, and its output is lost
    this.hasEnded = false // by a timeout, an exit, a crash or the end of the engine
    this.hasReturned = false // the handler of its last invocation has returned or thrown, and was not cut off
    this.belongings = new Map() // for each thing that ends with the scope, the function that ends it
  }

  release() {
    const ends = [...this.belongings.values()]
    this.belongings.clear()
    for (const timer of this.timers) timer.close()
    for (const end of ends) end()
  }

  end() {
    if (this.hasEnded) return
    this.hasEnded = true
    this.release()
  }
}

class Exit extends Error {
  constructor(status) {
    super(`the handler called process.exit(${status})`)
    this.status = status
  }
}

// Runs a function as the test's code, even if a handler calls it.
const outside = work => running.run(undefined, work)

function captureStream(wrappers, stream) {
  wrappers.around(stream, 'write', (usual, self, args) => {
    const scope = running.getStore()
    if (!scope) return usual.apply(self, args)
    const [chunk, encoding, done] = args
    scope.invocation?.log(typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString())
    const callback = typeof encoding === 'function' ? encoding : done
    if (callback) process.nextTick(callback)
    return true
  })
}

// Node's console writes to process.stdout, but those of jest and vitest do not. Only AWS's console has fatal. An explored test prints
// only in the scenario that is shown.
function captureConsole(wrappers, console) {
  for (const [name, level] of Object.entries(LEVELS)) {
    wrappers.around(console, name, (usual = console.error, _, args) => {
      const scope = running.getStore()
      if (scope?.conditions) scope.invocation?.logAsConsole(level, args)
      else if (scope && console !== nodeConsole) scope.invocation?.log(format(...args) + '\n')
      else if (scope || (currentScenario()?.isShown ?? true)) usual.apply(console, args)
    })
  }
}

const rejectedInHandlers = new WeakSet()
const capturing = new WeakSet()
let isCapturing = false

// Node reports these errors as events of the process, in the asynchronous context that has caused them. The test runner must not see those
// of a handler, because it would fail the test run.
function captureCrashes(usual) {
  function emit(...args) {
    const [event, error, promise] = args
    if (event === 'rejectionHandled' && rejectedInHandlers.has(error)) return true
    const isRejection = event === 'unhandledRejection'
    const scope = (isRejection || event === 'uncaughtException') && running.getStore()
    if (!scope) return usual.apply(this, args)
    if (isRejection && promise) rejectedInHandlers.add(promise)
    scope.environment.crash(scope, error, isRejection)
    return true
  }
  capturing.add(emit)
  return emit
}

// signal-exit, which jest uses whenever it writes to its cache, puts back the process.emit that it has seen first.
function keepCapturingCrashes() {
  if (isCapturing) return
  isCapturing = true
  let emit = captureCrashes(process.emit)
  Object.defineProperty(process, 'emit', {
    configurable: true,
    get: () => emit,
    set(value) {
      emit = capturing.has(value) || isMock(value) ? value : captureCrashes(value)
    }
  })
}

function register(wrappers, realm, guards) {
  const { process, console } = realm
  guards.around(process, 'exit', (usual, _, args) => {
    if (running.getStore()) throw new Exit(args[0] ?? process.exitCode ?? 0)
    usual.apply(process, args)
  })
  captureConsole(guards, console)
  // winston writes to the streams of the console, which under jest and vitest are not those of the process.
  const ofProcess = [globalThis.process.stdout, globalThis.process.stderr]
  const ofConsole = [console._stdout, console._stderr].filter(stream => stream && !ofProcess.includes(stream))
  for (const stream of new Set(realm === globalThis ? [...ofProcess, ...ofConsole] : ofConsole))
    captureStream(guards, stream)
}

module.exports = {
  Exit,
  Scope,
  currentScenario,
  exploring,
  keepCapturingCrashes,
  loadingShared,
  outside,
  register,
  running
}
