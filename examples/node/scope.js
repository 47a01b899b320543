'use strict'

// A scope is what a handler's code sees of its process: environment variables, output, process.exit, timers and modules. It is found by the
// asynchronous context, so handlers that overlap have their own, and the test keeps the real ones.

const { AsyncLocalStorage } = require('node:async_hooks')
const nodeConsole = require('node:console')
const { format } = require('node:util')

const running = new AsyncLocalStorage()

class Scope {
  constructor(driver, variables, code) {
    this.driver = driver
    this.variables = variables // these replace the test's own; undefined hides one
    this.code = code // for modules.js; undefined if the test has imported the handler itself
    this.timers = new Set()
    this.invocation = undefined // between invocations the scope is frozen: its timers wait, and its output is lost
    this.hasEnded = false // by a timeout, an exit or the end of the engine
  }
}

class Exit extends Error {
  constructor(status) {
    super(`the handler called process.exit(${status})`)
    this.status = status
  }
}

const ours = new WeakSet()

function withVariables(real) {
  const holder = name => {
    const variables = running.getStore()?.variables
    return variables && name in variables ? variables : real
  }
  const has = name => (holder(name) === real ? name in real : holder(name)[name] !== undefined)
  return new Proxy(real, {
    get: (_, name) => holder(name)[name],
    has: (_, name) => has(name),
    set(_, name, value) {
      const scope = running.getStore()
      return scope ? Reflect.set(scope.variables, name, String(value)) : Reflect.set(real, name, value)
    },
    deleteProperty(_, name) {
      const scope = running.getStore()
      return scope ? Reflect.set(scope.variables, name, undefined) : Reflect.deleteProperty(real, name)
    },
    ownKeys() {
      const names = new Set(Reflect.ownKeys(real))
      for (const name in running.getStore()?.variables) names.add(name)
      return [...names].filter(has)
    },
    getOwnPropertyDescriptor(_, name) {
      if (holder(name) === real) return Reflect.getOwnPropertyDescriptor(real, name)
      return has(name) ? { value: holder(name)[name], writable: true, enumerable: true, configurable: true } : undefined
    }
  })
}

// Tests often replace process.env with a copy, so this is repeated before each invocation.
function installVariables(process) {
  if (!ours.has(process.env)) ours.add((process.env = withVariables(process.env)))
}

function captureStream(stream) {
  const write = stream.write
  if (ours.has(write)) return
  ours.add(
    (stream.write = function (chunk, encoding, done) {
      const scope = running.getStore()
      if (!scope) return write.apply(this, arguments)
      scope.invocation?.log(typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString())
      const callback = typeof encoding === 'function' ? encoding : done
      if (callback) process.nextTick(callback)
      return true
    })
  )
}

// The consoles of jest and vitest do not write to process.stdout.
function captureConsole(console) {
  for (const name of ['log', 'info', 'debug', 'warn', 'error']) {
    const usual = console[name]
    console[name] = (...args) => {
      const scope = running.getStore()
      if (scope) scope.invocation?.log(format(...args) + '\n')
      else usual.apply(console, args)
    }
  }
}

function install({ process, console }) {
  const exit = process.exit
  process.exit = (...args) => {
    if (running.getStore()) throw new Exit(args[0] ?? process.exitCode ?? 0)
    exit.apply(process, args)
  }
  installVariables(process)
  captureStream(process.stdout)
  captureStream(process.stderr)
  if (console !== nodeConsole) captureConsole(console)
}

module.exports = { Exit, Scope, install, installVariables, running }
