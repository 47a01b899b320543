'use strict'

// What differs between jest, vitest and node:test: how a handler's module is loaded afresh, and how a failed test gets the engine's report. The
// runners have no public interface for all of this. Where a runner does not look as expected, Node loads the handler and no report is added.

const { executionAsyncResource } = require('node:async_hooks')
const {
  clock: { real },
  modules,
  realm,
  scope: { running },
  work
} = require('./outer.js')

const MAX_ENGINES = 5 // a test reports on the last so many

// ---- jest

// jest.isolateModules would also load packages and mocks again, so that the test's mocks would not reach the handler. Its module registries are
// found instead, as the Maps in which it stores a probe, and each environment gets its own entries.
function watchRegistries(probe) {
  const { prototype } = realm.Map
  const { set } = prototype
  const maps = new Map()
  prototype.set = function (key, value) {
    if (typeof key === 'string' && key.endsWith(probe)) set.call(maps, this, key)
    return set.call(this, key, value)
  }
  return isModule => {
    prototype.set = set
    const registries = [...maps].filter(([map, key]) => isModule(map.get(key)))
    for (const [registry] of registries) modules.redirectMap(registry)
    return registries.length > 0
  }
}

const jestRunner = {
  name: 'jest',

  prepare() {
    const end = watchRegistries('probe.js')
    try {
      require('./probe.js')
    } finally {
      this.hasRegistry = end(value => value?.exports === 'probe')
    }
  },

  loads() {
    return this.hasRegistry
  },

  async load(file) {
    const canImport = await work.holding('an import', (this.canImport ??= running.run(undefined, this.prepareImport)))
    try {
      return require(file)
    } catch (error) {
      if (!canImport || !/ERR_REQUIRE_(ESM|ASYNC_MODULE)/.test(error?.code)) throw error
      return import(file)
    }
  },

  async prepareImport() {
    const end = watchRegistries('probe.mjs')
    await import('./probe.mjs').catch(() => {}) // it fails without --experimental-vm-modules
    return end(value => typeof value?.evaluate === 'function' || typeof value?.then === 'function')
  },

  currentTest() {
    this.stateKey ??= Object.getOwnPropertySymbols(globalThis).find(
      symbol => symbol.description === 'JEST_STATE_SYMBOL'
    )
    return globalThis[this.stateKey]?.currentlyRunningTest
  },

  onFailure({ errors }, report) {
    const { push } = errors
    let isShown = false
    const value = (...added) => {
      const text = isShown ? '' : report()
      isShown = true
      // Without the margin, jest would drop the empty lines and indent the others anew.
      return push.call(
        errors,
        ...added,
        ...(text ? [Object.assign(new Error(), { stack: text.replace(/^/gm, '| ') })] : [])
      )
    }
    Object.defineProperty(errors, 'push', { value, configurable: true })
  }
}

// ---- vitest

const vitestRunner = {
  name: 'vitest',
  lastLoad: Promise.resolve(),

  // An import asks vitest's main process for the module's code.
  prepare() {
    const state = globalThis.__vitest_worker__
    state.rpc &&= new Proxy(state.rpc, {
      get: (rpc, name) =>
        typeof name === 'string' && /^(fetch|resolve)/.test(name)
          ? (...args) => work.holding('an import', rpc[name](...args))
          : rpc[name]
    })
  },

  // vitest leaves require to Node.
  loads: isModule => isModule && Boolean(globalThis.__vitest_index__?.vi),

  // There is one module cache, so one cold start follows the other. One that never ends must not block the next test.
  async load(file) {
    const { vi } = globalThis.__vitest_index__
    const scope = running.getStore()
    const before = this.lastLoad
    const loading = before.then(() =>
      work.holding('a cold start', vi.resetModules().importActual(file), work.BUSY_UNLESS_TIMERS)
    )
    this.lastLoad = new Promise(resolve => {
      const timer = running.run(undefined, () =>
        real.setTimeout(() => (scope.invocation ? timer.refresh() : resolve()), 20).unref()
      )
      const end = () => resolve(real.clearTimeout(timer))
      loading.then(end, end)
    })
    if (this.lastDriver !== scope.driver) work.holding('the cold start of another engine', before)
    this.lastDriver = scope.driver
    return loading
  },

  currentTest() {
    const { current } = globalThis.__vitest_worker__
    return current?.type === 'test' && !current.concurrent ? current : undefined
  },

  onFailure(test, report) {
    test.context.onTestFailed(() => {
      const [error] = test.result?.errors ?? []
      const text = report()
      if (error && text) error.message += `\n\n${text}\n`
    })
  }
}

// ---- node:test

const nodeRunner = {
  name: 'Node',
  prepare() {},
  loads: () => false,

  // A test is the resource of its function until the first await. Hooks are tests, too.
  currentTest() {
    const resource = executionAsyncResource()
    return typeof resource.diagnostic === 'function' &&
      typeof resource.fail === 'function' &&
      resource.constructor.name === 'Test'
      ? resource
      : undefined
  },

  onFailure(test, report) {
    const { fail } = test
    test.fail = function (...args) {
      if (!this.error) for (const line of report().split('\n').filter(Boolean)) this.diagnostic(line)
      return fail.apply(this, args)
    }
  }
}

const runner =
  typeof jest === 'object' && realm !== globalThis
    ? jestRunner
    : globalThis.__vitest_worker__
      ? vitestRunner
      : nodeRunner
const reported = new WeakMap() // the engines that each test reports on
let isPrepared = false

module.exports = {
  name: runner.name,
  loads: isModule => runner.loads(isModule),
  load: file => runner.load(file),
  currentTest: () => runner.currentTest(),

  prepare() {
    if (isPrepared) return
    isPrepared = true
    modules.redirectRequire()
    runner.prepare()
  },

  // Whether the runner has failed at something that Node can do: layers, the runtime's SDK, or syntax for which it has no transform.
  isRefusal: error =>
    /MODULE_NOT_FOUND|ERR_REQUIRE_ESM|ERR_LOAD_URL/.test(error?.code) ||
    (runner === jestRunner && error?.name === 'SyntaxError'),

  // report() returns the text to show, or ''.
  onFailure(test, engine, report) {
    if (!reported.has(test)) {
      reported.set(test, new Map())
      runner.onFailure(test, () =>
        [...reported.get(test).values()]
          .map(each => each())
          .filter(Boolean)
          .join('\n\n')
      )
    }
    const engines = reported.get(test)
    engines.set(engine, report)
    if (engines.size > MAX_ENGINES) engines.delete(engines.keys().next().value)
  }
}
