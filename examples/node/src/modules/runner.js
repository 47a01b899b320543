'use strict'

// What differs between jest, vitest and node:test: how a handler's module is loaded afresh, how a test gets the engine's report, and
// which command runs one test. The runners have no public interface for all of this. If its module cache is not found, the test
// fails with the runner's version. If its current test is not found, no report is added.

const { executionAsyncResource } = require('node:async_hooks')
const { relative } = require('node:path')
const {
  modules,
  nodeTests,
  privateApis: { relyOn },
  realm,
  scope: { outside },
  work
} = require('../process/outer.js')

const MAX_ENGINES = 5 // a test reports on the last so many

const quote = word => (/^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)
const quoteFile = file => quote(relative('.', file))
const toPattern = name => name.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
const quoteName = name => quote(`^${toPattern(name)}$`)

// Each scenario of explore() counts its assertions and snapshots from the start, and only the first one writes snapshots. Returns a function to call
// at its end. A snapshot that does not match is then forgotten, because explore() decides whether the test fails.
function restartCounts(state, isFirst) {
  const snapshots = state?.snapshotState ?? {}
  const { _updateSnapshot, unmatched } = snapshots
  if (state) state.assertionCalls = 0
  snapshots._counters?.clear()
  if (!isFirst) snapshots._updateSnapshot = 'none'
  return () => Object.assign(snapshots, { _updateSnapshot }, typeof unmatched === 'number' && { unmatched })
}

// ---- jest

const jestState = () => globalThis[Symbol.for('$$jest-matchers-object')]?.state

// The name with those of its describe blocks. The outermost block is the file.
const jestNameOf = ({ name, parent }) => (parent.parent ? `${jestNameOf(parent)} ${name}` : name)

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
    for (const [registry] of registries) modules.redirectRegistry(probe, registry)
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
      this.hasRegistry = end(value => value?.exports === 'probe') || this.hasRegistry
    }
  },

  loads() {
    return relyOn(this.hasRegistry, 'a Map as the registry of modules', 'jest')
  },

  async load(file) {
    outside(() => this.prepare()) // jest.resetModules creates new registries
    const canImport = await work.holding('an import', (this.canImport ??= outside(this.prepareImport)))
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

  circusState() {
    this.stateKey ??= Object.getOwnPropertySymbols(globalThis).find(
      symbol => symbol.description === 'JEST_STATE_SYMBOL'
    )
    return globalThis[this.stateKey]
  },

  currentTest() {
    return this.circusState()?.currentlyRunningTest
  },

  nameOf: jestNameOf,

  findAfterAll() {
    return this.circusState()?.hasStarted === false ? globalThis.afterAll : undefined
  },

  hasEnded(test) {
    return !test.concurrent && test !== this.currentTest()
  },

  beginScenario: (test, isFirst) => restartCounts(jestState(), isFirst),
  takeErrors: () => jestState()?.suppressedErrors?.splice(0) ?? [],

  commandFor(test) {
    const file = jestState()?.testPath
    const options = process.execArgv.includes('--experimental-vm-modules')
      ? 'NODE_OPTIONS=--experimental-vm-modules '
      : ''
    return file && `${options}npx jest ${quoteFile(file)} -t ${quoteName(jestNameOf(test))}`
  },

  // jest's console would add a stack trace.
  tell: (test, text) => process.stderr.write(`${jestNameOf(test)}: ${text}\n`),

  // jest sets the status at the end of the test, and then reads it for the result.
  skip(test) {
    const get = () => (test.errors.length > 0 ? 'done' : 'skip')
    Object.defineProperty(test, 'status', { get, set() {}, configurable: true })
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

// vitest 5 has " > " between the names of a suite and its test, and vitest 3 a space.
const vitestPatternOf = ({ name, suite }) =>
  (suite?.name && !suite.filepath ? `${vitestPatternOf(suite)}( >)? ` : '') + toPattern(name)

const vitestNameOf = ({ name, suite }) => (suite?.name && !suite.filepath ? `${vitestNameOf(suite)} > ${name}` : name)

const vitestRunner = {
  name: 'vitest',

  // An import asks vitest's main process for the module's code.
  prepare() {
    const state = globalThis.__vitest_worker__
    state.rpc &&= new Proxy(state.rpc, {
      get: (rpc, name) =>
        typeof name === 'string' && /^(fetch|resolve)/.test(name)
          ? (...args) => work.holding('an import', rpc[name](...args)).then(modules.redirectExternal)
          : rpc[name]
    })
    this.hasRegistry = this.redirectCaches(state)
  },

  // vitest 4 has another cache than the versions before it.
  redirectCaches({ evaluatedModules, moduleCache }) {
    if (evaluatedModules?.idToModuleMap) {
      const { idToModuleMap, urlToIdModuleMap, fileToModulesMap } = evaluatedModules
      const loading = globalThis.__vitest_mocker__?.moduleRunner?.concurrentModuleNodePromises
      modules.redirectRegistry('vitest', idToModuleMap)
      for (const map of [urlToIdModuleMap, fileToModulesMap, loading].filter(Boolean)) modules.redirectMap(map, true)
      return true
    }
    if (moduleCache?.getByModuleId) modules.redirectModuleCacheMap(moduleCache)
    return Boolean(moduleCache?.getByModuleId)
  },

  // vitest leaves require to Node.
  loads(isModule) {
    if (!isModule || !relyOn(this.hasRegistry, 'evaluatedModules or moduleCache of __vitest_worker__', 'vitest'))
      return false
    return Boolean(globalThis.__vitest_index__?.vi)
  },

  load: file =>
    work.holding('a cold start', globalThis.__vitest_index__.vi.importActual(file), work.BUSY_UNLESS_TIMERS),

  currentTest() {
    const { current } = globalThis.__vitest_worker__
    return current?.type === 'test' && !current.concurrent ? current : undefined
  },

  nameOf: vitestNameOf,

  findAfterAll() {
    const { current } = globalThis.__vitest_worker__
    const isCollecting = current?.type === 'suite' && !current.result
    return isCollecting ? globalThis.__vitest_index__?.afterAll : undefined
  },

  hasEnded: test => ['pass', 'fail', 'skip'].includes(test.result?.state),
  beginScenario(test, isFirst) {
    test.context.expect?.setState({ assertionCalls: 0 }) // it shares the snapshots with the global one
    return restartCounts(globalThis.__vitest_index__?.expect?.getState(), isFirst)
  },

  // A timeout is not among these errors, because it ends the test.
  takeErrors(test) {
    if (!test.result?.errors?.length || test.context.signal?.aborted) return []
    test.result.state = 'run'
    return test.result.errors.splice(0).map(({ message, stack }) => Object.assign(new Error(message), { stack }))
  },

  commandFor: test => `npx vitest run ${quoteFile(test.file.filepath)} -t ${quote(`^${vitestPatternOf(test)}$`)}`,
  tell: (test, text) => console.log(text), // vitest names the test

  skip(test, note) {
    test.context.onTestFinished(() => {
      if (test.result.state === 'pass') Object.assign(test.result, { state: 'skip', note })
    })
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

const nodeNameOf = ({ name, parent }) => (parent?.parent ? `${nodeNameOf(parent)} > ${name}` : name)

const nodeRunner = {
  name: 'Node',
  nameOf: nodeNameOf,
  prepare() {},
  loads: () => false,
  findAfterAll: () => undefined,

  // A test is the resource of its function until the first await. Hooks are tests, too.
  currentTest() {
    /** @type {any} */
    const resource = executionAsyncResource()
    return typeof resource.diagnostic === 'function' &&
      typeof resource.fail === 'function' &&
      resource.constructor.name === 'Test'
      ? resource
      : undefined
  },

  hasEnded: test => Boolean(test.signal?.aborted),
  beginScenario: () => () => {},
  takeErrors: () => [],

  // A subtest runs only if its parents match, too.
  commandFor(test) {
    const patterns = []
    for (let each = test; each.parent; each = each.parent)
      if (each.constructor.name === 'Test') patterns.unshift(`--test-name-pattern=${quoteName(each.name)}`)
    return process.argv[1] && `node --test ${patterns.join(' ')} ${quoteFile(process.argv[1])}`
  },

  tell: (test, text) => text.split('\n').forEach(line => test.diagnostic(line)),

  skip(test, text) {
    const { pass } = test
    test.pass = function (...args) {
      if (!this.error) this.skip(text.split('\n')[0])
      return pass.apply(this, args)
    }
  },

  onFailure(test, report) {
    const { fail } = test
    test.fail = function (...args) {
      if (!this.error) for (const line of report().split('\n').filter(Boolean)) this.diagnostic(line)
      return fail.apply(this, args)
    }
  }
}

function detectRunner() {
  // @ts-expect-error: jest passes this variable to each module
  if (typeof jest === 'object' && realm !== globalThis) return jestRunner
  return globalThis.__vitest_worker__ ? vitestRunner : nodeRunner
}

const runner = detectRunner()
const reported = new WeakMap() // the engines that each test reports on
let isPrepared = false

// sdk-hooks.js must hear of the SDK's modules even if no engine is ever created.
modules.redirectRequire()
if (runner === jestRunner) runner.prepare()

module.exports = {
  name: runner.name,
  loads: isModule => runner.loads(isModule),
  load: file => runner.load(file),
  currentTest: () => runner.currentTest(),
  hasEnded: test => runner.hasEnded(test),
  nameOf: test => runner.nameOf(test),
  commandFor: test => runner.commandFor(test),
  beginScenario: (test, isFirst) => (test ? runner.beginScenario(test, isFirst) : () => {}),

  // The failures of assertions that do not throw: jest's snapshots, and vitest's expect.soft.
  takeErrors: test => (test ? runner.takeErrors(test) : []),

  // Unlike currentTest, this finds a test of node:test after its first await, too.
  findRunningTest: () => (runner === nodeRunner ? nodeTests.findRunning() : runner.currentTest()),

  // Calls a function after the test, or at once if the runner cannot do that.
  afterTest(test, call) {
    if (runner === vitestRunner && test && !runner.hasEnded(test)) test.context.onTestFinished(call)
    else call()
  },

  // The runner's afterAll, while it collects the tests of a file.
  findAfterAll: () => runner.findAfterAll(),

  // Shows a text although the test passes.
  tell: (test, text) => (test ? runner.tell(test, text) : console.log(text)),

  // Has a test count as skipped, unless it still fails. jest does not say which of its concurrent tests is running, so such a test fails.
  skip(test, text) {
    if (runner === jestRunner && (!test || test.concurrent)) throw new Error(text)
    this.tell(test, test ? text : `WARNING: THIS TEST WAS NOT EXPLORED, although it counts as passed.\n${text}`)
    if (test) runner.skip(test, text)
  },

  prepare() {
    if (isPrepared) return
    isPrepared = true
    runner.prepare()
  },

  // Whether the runner has failed at something that Node can do: layers, the runtime's SDK, or syntax for which it has no transform.
  isRefusal: error =>
    /MODULE_NOT_FOUND|ERR_REQUIRE_ESM|ERR_LOAD_URL/.test(error?.code) ||
    /^Failed to parse source|^Parse failure/.test(error?.message) ||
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
