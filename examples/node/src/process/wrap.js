'use strict'

// Replaces functions of Node's globals and core modules with wrappers. Each part of the package registers its wrappers when it is loaded, and
// patches.js applies them. The functions at the end find the caller of a function.

const { isAbsolute, sep } = require('node:path')
const { fileURLToPath } = require('node:url')
const { PACKAGE } = require('../engine/errors.js')

const MAX_FRAMES = 100

// The mock functions of jest and vitest, of sinon, and of node:test.
const isMock = value =>
  typeof value === 'function' &&
  (value._isMockFunction === true || value.isSinonProxy === true || typeof value.mock?.callCount === 'function')

// Fake timers, such as those of @sinonjs/fake-timers and of node:test.
const isFake = value => Boolean(value?.clock || value?.isMock)

class Wrappers {
  #entries = []
  #getters = []

  // make(usual) returns the wrapper.
  add(owner, name, make) {
    const isInherited = !Object.hasOwn(owner, name)
    this.#entries.push({ owner, name, make, isInherited, original: owner[name], made: new Map(), isApplied: false })
  }

  // For a getter of an object or of its prototype. The wrapper calls call(usual, this).
  aroundGetter(owner, name, call) {
    const original = Object.getOwnPropertyDescriptor(owner, name)
    const { get: usual } = original ?? Object.getOwnPropertyDescriptor(Object.getPrototypeOf(owner), name)
    function get() {
      return call(usual, this)
    }
    this.#getters.push({ owner, name, original, get })
  }

  // The wrapper has the name and the properties of the usual function, and calls call(usual, this, arguments, wrapper).
  around(owner, name, call) {
    this.add(owner, name, usual => {
      function wrapper(...args) {
        return call(usual, this, args, wrapper)
      }
      const { prototype, arguments: _, caller, ...properties } = usual ? Object.getOwnPropertyDescriptors(usual) : {}
      return Object.defineProperties(wrapper, properties)
    })
  }

  // A test's mock is left in place, and so is a wrapper that a library has put around ours. Returns whether anything has changed.
  apply() {
    for (const { owner, name, get } of this.#getters) Object.defineProperty(owner, name, { configurable: true, get })
    let hasChanged = false
    for (const entry of this.#entries) {
      const { owner, name, make, original, made } = entry
      const usual = owner[name]
      if (usual !== original && !isNewFunction(entry, usual)) continue
      if (!made.has(usual)) made.set(usual, make(usual))
      hasChanged = Reflect.set(owner, name, made.get(usual)) || hasChanged
      entry.isApplied = true
    }
    return hasChanged
  }

  // A wrapper stays if a mock or a library's wrapper is on top of it.
  restore() {
    for (const { owner, name, original } of this.#getters) {
      if (original) Object.defineProperty(owner, name, original)
      else delete owner[name]
    }
    for (const entry of this.#entries) {
      const { owner, name, original, isInherited } = entry
      const pair = findWrapped(entry, owner[name])
      if (!pair) continue
      if (isInherited && pair[0] === original) delete owner[name]
      else Reflect.set(owner, name, pair[0])
      entry.isApplied = false
    }
  }
}

// Returns the pair of a function and its wrapper, or undefined if the value is no wrapper of this entry.
const findWrapped = (entry, value) => [...entry.made].find(([, wrapper]) => wrapper === value)

// Whether a library has replaced the function while it had no wrapper.
function isNewFunction(entry, value) {
  if (entry.isApplied || isMock(value)) return false
  return entry.made.size === 0 || !(isFake(value) || findWrapped(entry, value))
}

const asCallSites = (_, sites) => sites

// The files of the nearest n callers of a function that is running. A built-in function has ''. The list is empty inside
// another Error.prepareStackTrace, which V8 does not enter twice.
function callersOf(callee, n) {
  const { prepareStackTrace, stackTraceLimit } = Error
  const holder = {}
  Error.prepareStackTrace = asCallSites
  Error.stackTraceLimit = n
  try {
    Error.captureStackTrace(holder, callee)
    return Array.isArray(holder.stack) ? holder.stack.map(site => site.getFileName() ?? '') : []
  } finally {
    Error.prepareStackTrace = prepareStackTrace
    Error.stackTraceLimit = stackTraceLimit
  }
}

// Whether a caller is Node or an installed package, and so not the code of the project or of its tests.
const isLibrary = file => /^node:|[\\/]node_modules[\\/]/.test(file)
const isRunner = file => /[\\/]node_modules[\\/](@?vitest|vite-node|tinypool|@jest|jest-[\w-]+)[\\/]/.test(file)

const isLoader = file => file.startsWith('node:internal/modules/') || isRunner(file)

// jest and Node name an ES module by its URL.
const fileOf = name => (name.startsWith('file:') ? fileURLToPath(name) : name)
const isProject = name => isAbsolute(fileOf(name)) && !isLibrary(name) && !fileOf(name).startsWith(PACKAGE + sep)

// The { file, line } of each frame in the text of a stack, to which the runners have applied source maps.
function framesOf(stack) {
  const frames = String(stack).matchAll(/^ +at (?:async )?(?:.*? \()?(.+):(\d+):\d+\)?$/gm)
  return Array.from(frames, ([, name, line]) => ({ file: fileOf(name), line }))
}

// An error whose stack is long enough to reach the project's code from inside a package.
function makeTrace() {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = MAX_FRAMES
  const trace = new Error()
  Error.stackTraceLimit = stackTraceLimit
  return trace
}

// The options of execSync, execFileSync and spawnSync follow the command, or its list of arguments.
const findOptionsIndex = (name, args) => (name !== 'execSync' && (Array.isArray(args[1]) || args.length > 2) ? 2 : 1)

module.exports = {
  findOptionsIndex,
  MAX_FRAMES,
  Wrappers,
  callersOf,
  fileOf,
  framesOf,
  isFake,
  isLibrary,
  isLoader,
  isMock,
  isProject,
  isRunner,
  makeTrace
}
