'use strict'

// Gives each execution environment its own cache of middy's middlewares. @middy/util has one cache for the process, whose keys are names such
// as "ssm", so one function would get the parameters of another. A copy of the package cannot replace this file, for the reasons in powertools.js.
//
// The package does not export its cache, and the test may have imported it already. So this file finds the cache by watching a call of
// getCache, and changes that object. It is a Map since middy 7, and a plain object before.

const { existsSync, readdirSync, realpathSync } = require('node:fs')
const { createRequire } = require('node:module')
const { dirname, join } = require('node:path')
const { pathToFileURL } = require('node:url')
const { exportsOf } = require('../modules/mocks.js')
const { findInstalled } = require('../modules/packages.js')
const { outside, running } = require('./scope.js')
const { isMock } = require('./wrap.js')

const UTIL = /@middy[\\/]util[\\/]index\.c?js$/

const isolated = new WeakSet() // the getCache of each instance of the package
const pending = new Map() // modules that may not be evaluated yet, with the execution environment that has loaded each

const currentEnvironment = () => running.getStore()?.environment

// The entries of one instance of the package.
class Entries {
  #byKey = new Map() // each value has the entries by execution environment. The test's is under this object

  get(key) {
    return this.#byKey.get(key)?.get(currentEnvironment() ?? this)
  }

  set(key, entry, environment = currentEnvironment()) {
    if (!this.#byKey.has(key)) this.#byKey.set(key, new WeakMap())
    this.#byKey.get(key).set(environment ?? this, entry)
  }

  // The test's clearCache() applies to the handlers, too.
  delete(key) {
    const environment = currentEnvironment()
    return environment ? this.#byKey.get(key)?.delete(environment) : this.#byKey.delete(key)
  }

  // For the test, also those that only handlers have.
  keys() {
    return [...this.#byKey.keys()].filter(key => !currentEnvironment() || this.get(key))
  }
}

function redirectMap(cache, entries, loader) {
  for (const [key, entry] of cache) entries.set(key, entry, loader)
  cache.clear()
  const listOwn = () => entries.keys().filter(key => entries.get(key))
  Object.defineProperty(cache, 'size', { get: () => listOwn().length })
  Object.assign(cache, {
    get: key => entries.get(key),
    set: (key, entry) => entries.set(key, entry),
    delete: key => entries.delete(key),
    keys: () => entries.keys().values(),
    [Symbol.iterator]: () =>
      listOwn()
        .map(key => [key, entries.get(key)])
        .values()
  })
}

// Each key becomes an accessor, because clearCache() lists the object's own keys. The prototype hears of a new key.
function redirectObject(cache, entries, loader) {
  const put = (key, entry) => (entry ? entries.set(key, entry) : entries.delete(key))
  const addKey = key =>
    Object.defineProperty(cache, key, { enumerable: true, get: () => entries.get(key), set: entry => put(key, entry) })
  for (const [key, entry] of Object.entries(cache)) {
    addKey(key)
    entries.set(key, entry, loader)
  }
  const set = (_, key, entry) => Reflect.set(addKey(key), key, entry)
  Object.setPrototypeOf(cache, new Proxy({}, { set }))
}

// Returns the Map or the object in which getCache looks. Under jest, they have the prototypes of its sandbox.
function findCache(getCache) {
  const [objects, maps] = getCache.constructor('return [Object.prototype, Map.prototype]')()
  const [key, { get }] = [Symbol('lambdainvoke'), maps]
  let cache
  function note() {
    cache = this
  }
  Object.defineProperty(objects, key, { configurable: true, get: note })
  maps.get = function (wanted) {
    return wanted === key ? note.call(this) : get.call(this, wanted)
  }
  try {
    getCache(key)
  } finally {
    maps.get = get
    delete objects[key]
  }
  return cache
}

// loader is the execution environment that has filled the cache so far, or else the test has.
function isolate(exports, loader) {
  const getCache = exports?.getCache
  if (typeof getCache !== 'function' || isMock(getCache) || isolated.has(getCache)) return
  isolated.add(getCache)
  const cache = findCache(getCache)
  if (!cache) return // the test has replaced the module
  const redirect = cache[Symbol.toStringTag] === 'Map' ? redirectMap : redirectObject
  outside(() => redirect(cache, new Entries(), loader))
}

function isolatePending() {
  for (const [module, loader] of pending) {
    if (!exportsOf(module)) continue
    pending.delete(module)
    isolate(exportsOf(module), loader)
  }
}

// Is told of each module of require or of jest, perhaps before it is evaluated.
function noteModule(file, module) {
  if (typeof file !== 'string' || !UTIL.test(file) || module?.then) return
  pending.set(module, currentEnvironment())
  queueMicrotask(isolatePending)
}

// The folders of @middy/util that the middlewares of a folder use. pnpm does not put it beside them, and npm may install several versions.
function listInstalled(folder) {
  const scope = join(folder, 'node_modules', '@middy')
  const middlewares = existsSync(scope) ? readdirSync(scope).map(name => join(scope, name)) : []
  const found = middlewares.filter(existsSync).map(each => findInstalled('@middy/util', realpathSync(each)))
  return [...found.filter(Boolean), ...(dirname(folder) === folder ? [] : listInstalled(dirname(folder)))]
}

// It finishes at once if Node can require an ES module.
async function loadAndIsolate(file) {
  isolate(process.features.require_module ? createRequire(file)(file) : await import(pathToFileURL(file).href))
}

// Node does not tell of the ES modules that it loads. So the package's ES module is loaded here, if a folder has the package.
function isolateImported(folder) {
  outside(() => {
    const files = new Set(listInstalled(folder).map(each => join(each, 'index.js')))
    for (const file of files) loadAndIsolate(file).catch(() => {}) // a handler that imports the package gets this error itself
  })
}

module.exports = { isolateImported, isolatePending, noteModule }
