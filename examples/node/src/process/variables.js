'use strict'

// process.env is a view that depends on the running handler. The handler of a strict function has only its own
// environment variables. Any other handler has its own on top of the test's. patches.js opens the view.

const fs = require('node:fs')
const util = require('node:util')
const { findOwnPart } = require('../modules/copies.js')
const { isOwnEndpoint } = require('./isolation.js')
const { running } = require('./scope.js')
const { callersOf, fileOf, isLibrary } = require('./wrap.js')

const targets = new WeakMap() // the real object behind each view
const withFallback = new WeakSet()

// Powertools sets this variable when it is imported, also by the test.
const SET_BY_POWERTOOLS = 'AWS_SDK_UA_APP_ID'

const ownParts = new WeakMap() // by function, a Map from files to the words of their own part

// In a bundle, a read counts as the project's if the project's part has the variable's name.
function isReadByProject({ code, environment: { fn } }, name, caller = '') {
  if (isLibrary(caller)) return false
  if (!ownParts.has(fn)) ownParts.set(fn, new Map())
  const parts = ownParts.get(fn)
  const file = fileOf(caller)
  if (!parts.has(file) && fs.existsSync(file))
    parts.set(file, findOwnPart((file === code?.entry && code.bundle) || fs.readFileSync(file, 'utf8'))?.split(/\W+/))
  return parts.get(file)?.includes(name) ?? true
}

function explainHidden(scope, name, trap) {
  if (typeof name !== 'string' || name === SET_BY_POWERTOOLS || !isReadByProject(scope, name, callersOf(trap, 1)[0]))
    return
  scope.environment.note(
    `read the environment variable ${name}, which only the test has. Add it to the template, or pass it in the option env`
  )
}

let hasMissedServiceEndpoint = false // in the previous read

// Our AWS_ENDPOINT_URL is for child processes and workers. The SDKs of this thread keep AWS's host names, which fakes, presigned URLs and the check of
// permissions need. An SDK, bundled or not, reads that variable right after it has missed AWS_ENDPOINT_URL_<SERVICE>. A copy of process.env does not.
function hideEndpointFromSdk(name, value) {
  const isSdk = hasMissedServiceEndpoint && name === 'AWS_ENDPOINT_URL'
  hasMissedServiceEndpoint = value === undefined && String(name).startsWith('AWS_ENDPOINT_URL_')
  return isSdk && isOwnEndpoint(value) ? undefined : value
}

function makeView(process, real) {
  const isSealed = scope => scope.conditions?.process === process
  const holder = name => {
    const scope = running.getStore()
    return scope && (name in scope.variables || (isSealed(scope) && !(name in Object.prototype)))
      ? scope.variables
      : real
  }
  const has = name => (holder(name) === real ? name in real : holder(name)[name] !== undefined)

  // A handler's changes stay in its execution environment.
  const writable = () => running.getStore()?.variables ?? real

  function get(_, name) {
    const variables = holder(name)
    if (variables !== real && !(name in variables) && Object.hasOwn(real, name))
      explainHidden(running.getStore(), name, get)
    return hideEndpointFromSdk(name, variables[name])
  }

  const view = new Proxy(real, {
    get,
    has: (_, name) => has(name),
    set(_, name, value, receiver) {
      if (receiver !== view)
        return Reflect.defineProperty(receiver, name, { value, writable: true, enumerable: true, configurable: true })
      const variables = writable()
      return Reflect.set(variables, name, variables === real ? value : String(value))
    },
    defineProperty(_, name, property) {
      const variables = writable()
      if (variables === real) return Reflect.defineProperty(real, name, property)
      return Reflect.set(variables, name, String(property.value))
    },
    deleteProperty(_, name) {
      const variables = writable()
      return variables === real ? Reflect.deleteProperty(real, name) : Reflect.set(variables, name, undefined)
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
  targets.set(view, real)
  return view
}

// A module may have kept the real object, as in `const { env } = process`. It finds a function's variables through the prototype.
function addFallback(real) {
  if (withFallback.has(real)) return
  withFallback.add(real)
  const get = (base, name, receiver) => running.getStore()?.variables[name] ?? Reflect.get(base, name, receiver)
  Reflect.setPrototypeOf(real, new Proxy(Object.getPrototypeOf(real) ?? {}, { get }))
}

const views = new WeakMap() // by real object, because a test may put back one that it has replaced

// Tests often replace process.env with a copy, so this is repeated before each invocation. Returns whether process.env has changed.
function open(process) {
  const real = process.env
  if (targets.has(real)) return false
  if (!views.has(real)) views.set(real, makeView(process, real))
  addFallback(real)
  process.env = views.get(real)
  return true
}

// Node's own function would change the real variables. Those that are set already take precedence.
function loadEnvFile({ env }, path = '.env') {
  for (const [name, value] of Object.entries(util.parseEnv(fs.readFileSync(path, 'utf8')))) env[name] ??= value
}

function register(wrappers, realm, guards, fromImport) {
  if (realm.process.loadEnvFile) {
    wrappers.around(realm.process, 'loadEnvFile', (usual, self, args) =>
      running.getStore() ? loadEnvFile(realm.process, ...args) : usual.apply(self, args)
    )
  }
  // A proxy cannot be cloned.
  if (!realm.structuredClone) return
  fromImport.around(realm, 'structuredClone', (usual, _, args) =>
    targets.has(args[0]) ? usual({ ...args[0] }) : usual(...args)
  )
}

module.exports = { open, register }
