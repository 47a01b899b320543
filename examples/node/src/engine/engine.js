'use strict'

// The engine as a test sees it: it creates resources, and lets time pass. driver.js moves the clock, and environment.js runs the handlers.

const { mkdtempSync, realpathSync, rmSync } = require('node:fs')
const { tmpdir } = require('node:os')
const { join } = require('node:path')
const { Api } = require('./api.js')
const { loadApp } = require('../project/app.js')
const { Driver } = require('./driver.js')
const { Environment } = require('../runtime/environment.js')
const { read, refusing, trapError, write } = require('./errors.js')
const { Faults } = require('../explore/faults.js')
const { LambdaFunction, targetOf } = require('./function.js')
const { Bus, Queue, Stream, Table, Topic } = require('./messaging.js')
const { DEFAULT_ACCOUNT, DEFAULT_REGION, collection, hide, sqsHostOf } = require('./names.js')
const { TEXT, checked, need } = require('./options.js')
const {
  clock: { real },
  hangs,
  middy,
  patches,
  powertools,
  scope: { currentScenario, outside },
  wasm
} = require('../process/outer.js')
const { Findings } = require('../project/findings.js')
const { Losses } = require('../project/losses.js')
const { describeLoop, prepareReport } = require('./report.js')
const { remember } = require('./run.js')
const runner = require('../modules/runner.js')
const { Sdk } = require('../sdk/sdk.js')
const { Source, folderSource, variablesOf } = require('../modules/source.js')
const { Turns } = require('../explore/turns.js')

const YEAR_S = 366 * 86400
const KINDS = {
  functions: 'function',
  queues: 'queue',
  topics: 'topic',
  buses: 'event bus',
  streams: 'stream',
  tables: 'table'
}

// The library names the members of its structs, and has the timeout in milliseconds.
const OPTION_NAMES = {
  timeout_ms: 'timeout',
  memory_mb: 'memory',
  max_retries: 'retries',
  max_age_s: 'maxAge',
  reserved_concurrency: 'concurrency'
}
// Only the first clause of a message about the timeout has milliseconds.
const inSeconds = message =>
  message.replace(/^timeout_ms[^;]*/, clause => `${clause.replace(/\d+/g, ms => ms / 1000)} seconds`)
const inOptionTerms = message =>
  inSeconds(message).replace(/\b[a-z]+_[a-z_]+\b/g, member => OPTION_NAMES[member] ?? member)

// The first reading of the virtual clock in milliseconds, or 0 for the library's default. The variable is for the configuration of a test runner.
function startOf(start) {
  if (start === 'now') return real.date()
  if (start !== undefined) return Number(start)
  const text = process.env.LAMBDAINVOKE_START
  if (!text || text === 'now') return text ? real.date() : 0
  if (!/^\d{4}-/.test(text) || Number.isNaN(Date.parse(text)))
    throw new TypeError(`LAMBDAINVOKE_START must be now or a date such as 2026-06-01T12:00:00Z, but is ${text}`)
  return Date.parse(text)
}

class Engine {
  #environments = new Map() // by the number that the addon has
  #nEnvironments = 0
  #test // the last test that was told to show the report if it fails
  #lastReport
  #release // gives the WebAssembly instance back
  #open // creates the library's engine in a region and an account
  #folders = [] // see _makeFolder
  #temporaryFolder
  #searchedFolders = new Set() // for the caches of Powertools and middy

  constructor(options = {}) {
    const { realTime = false, start, copyPackages = [] } = checked('Engine', options)
    const startMs = startOf(start)
    if (!realTime) hangs.install(process.env)
    const scenario = currentScenario()
    const onTrap = (cause, isUnattended) => this.#abort(trapError(cause), isUnattended)
    const { addon, release } = scenario ? scenario.lease.share(onTrap) : wasm.acquire(onTrap)
    this.#release = release
    this.#open = ({ region, account }) =>
      addon.open(
        realTime ? 1 : 0,
        startMs,
        sqsHostOf({ region }),
        (name, ...version) => this.#createEnvironment(name, version),
        (id, handle, payload, requestId, arn, clientContext, tenantId) =>
          this.#environments.get(id).run(handle, payload, requestId, arn, clientContext, tenantId),
        id => this.#environments.get(id).invocation?.timeOut(),
        id => this.#retire(id),
        (kind, text, key) => this.#hear(kind, text, key),
        region,
        scenario?.explorer,
        account
      )
    const identity = { region: DEFAULT_REGION, account: DEFAULT_ACCOUNT }
    let world
    try {
      world = refusing(() => this.#open(identity))
    } catch (error) {
      release()
      throw error
    }
    const driver = new Driver(addon, world, identity, realTime, (...what) => describeLoop(this, ...what))
    const own = Object.fromEntries(Object.keys(KINDS).map(kind => [kind, new Map()]))
    this._driver = driver
    this._api = new Api(driver)
    this._findings = new Findings(this._api)
    this._own = own
    this._runs = []
    this._lines = [] // of the timeline, beside the runs
    this._losses = new Losses(() => this.#findTest())
    this._hasMoved = false // to the region and the account of CDK's stacks
    this._notes = [] // for the report
    this._copyPackages = [...copyPackages]
    hide(this)
    if (scenario) {
      driver.turns = new Turns()
      driver.faults = new Faults(driver, scenario)
      scenario.engines.push(this)
    }
    driver.sdk = new Sdk(this)
    runner.prepare()
    patches.open(globalThis, driver)
    this._watch()
  }

  // ---- resources

  async load(path, options = {}) {
    this._watch()
    return loadApp(this, path, checked('load', options))
  }

  function(name, handler, options = {}) {
    const {
      timeout = 3,
      memory = 128,
      concurrency = -1,
      retries,
      maxAge,
      onSuccess,
      onFailure,
      deadLetter,
      env,
      durable,
      runtime,
      strict
    } = checked('function', options)
    const { addon, world } = this._driver
    const source = sourceOf(name, handler, options)
    const { timeout: ExecutionTimeout = YEAR_S, retentionDays } = checked(
      'durable',
      typeof durable === 'object' ? durable : {}
    )
    const attributes = JSON.stringify({
      Handler: typeof handler === 'string' ? handler : undefined,
      Runtime: runtime,
      Environment: env && { Variables: variablesOf(env) },
      DurableConfig: durable ? { ExecutionTimeout, RetentionPeriodInDays: retentionDays } : undefined
    })
    refusing(
      () =>
        addon.addFunction(
          world,
          name,
          attributes,
          timeout * 1000,
          memory,
          concurrency,
          targetOf(deadLetter),
          durable ? 1 : 0
        ),
      inOptionTerms
    )
    const made = this._add('functions', new LambdaFunction(this, name, source, { strict }))
    if (onSuccess !== undefined || onFailure !== undefined || retries !== undefined || maxAge !== undefined) {
      refusing(
        () => addon.configureEvents(world, name, targetOf(onSuccess), targetOf(onFailure), maxAge ?? -1, retries ?? -1),
        inOptionTerms
      )
    }
    return made
  }

  queue(name, options = {}) {
    const {
      maxReceives = 0,
      deadLetter,
      visibility = 30,
      delay = 0,
      contentBasedDeduplication
    } = checked('queue', options)
    const isFifo = String(name).endsWith('.fifo')
    if (contentBasedDeduplication && !isFifo)
      throw new TypeError(`contentBasedDeduplication needs a FIFO queue, but ${name} does not end in .fifo`)
    const flags = [isFifo, Boolean(contentBasedDeduplication)].map(Number)
    this._api.call('addQueue', name, visibility * 1000, maxReceives, deadLetter?.name, ...flags, delay * 1000)
    return this._add('queues', new Queue(this, name))
  }

  topic(name) {
    need('the name', TEXT, name)
    const fifo = name.endsWith('.fifo') && { 'Attributes.entry.1.key': 'FifoTopic', 'Attributes.entry.1.value': 'true' }
    this._api.askSns('CreateTopic', { Name: name, ...fifo })
    return this._own.topics.get(name) ?? this._add('topics', new Topic(this, name))
  }

  bus(name = 'default') {
    need('the name', TEXT, name)
    this._api.call('addBus', name)
    return this._own.buses.get(name) ?? this._add('buses', new Bus(this, name))
  }

  stream(name, options = {}) {
    need('the name', TEXT, name)
    this._api.ask('PUT', `/_lambdainvoke/streams/${encodeURIComponent(name)}`, {
      ShardCount: checked('stream', options).shards ?? 1
    })
    return this._add('streams', new Stream(this, name))
  }

  tableStream(name, options = {}) {
    need('the name', TEXT, name)
    const { keys: [PartitionKey, SortKey] = ['id'], view } = checked('tableStream', options)
    const { StreamArn } = this._api.ask('PUT', `/_lambdainvoke/tables/${encodeURIComponent(name)}`, {
      PartitionKey,
      SortKey,
      StreamViewType: view
    })
    return this._add('tables', new Table(this, name, StreamArn, [PartitionKey, SortKey].filter(Boolean)))
  }

  // ---- the AWS SDK

  get requestHandler() {
    return this._driver.sdk.requestHandler
  }

  useEmulator(url) {
    this._driver.check()
    this._driver.sdk.bridge.useEmulator(url)
    return this
  }

  useNetwork() {
    this._driver.sdk.useNetwork()
    return this
  }

  // ---- events and time

  // Something happened at a source: its triggers invoke their functions. What the service answers to whoever made it happen.
  occur(kind, what = {}) {
    this._watch()
    return this._driver.answered(resolve => {
      this._api.call('occur', kind, write(what, 'what happened'), (verdict, status, body, nMatched) => {
        resolve({ verdict, status, body: body === undefined ? undefined : read(body), nMatched })
      })
    })
  }

  // Let things go wrong on purpose, as faults({ do: 'throttle', times: 3 }); without any all is well again.
  faults(...faults) {
    this._api.call('faults', faults.length ? write({ faults }, 'the plan') : undefined)
  }

  set(name, value) {
    this._api.call('set', name, value)
  }

  get region() {
    return this._driver.region
  }

  get account() {
    return this._driver.account
  }

  get now() {
    this._driver.check()
    return new Date(this._driver.wallMs())
  }

  async advance(time = {}) {
    const { days = 0, hours = 0, minutes = 0, seconds = 0 } = checked('advance', time)
    this._watch()
    await this._driver.advance(Math.round((((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1e9))
    this.#findExpired()
  }

  async settle(options = {}) {
    const { maxRuns = 5000 } = checked('settle', options)
    this._watch()
    await this._driver.settle(maxRuns)
    this.#findExpired()
  }

  get runs() {
    return [...this._runs]
  }

  get losses() {
    return this._losses.read()
  }

  report() {
    return (this.#lastReport ?? prepareReport(this))()
  }

  // Ends the engine with all that is in it. Handlers that wait are forgotten.
  close() {
    if (this._driver.isOpen) {
      this._findings.close()
      this.#lastReport = prepareReport(this)
      this.#end(() => this._driver.close())
    }
    const failure = this._driver.takeFailure()
    if (failure) throw failure
  }

  [Symbol.dispose ?? Symbol.for('Symbol.dispose')]() {
    this.close()
  }

  // ---- inside

  _add(kind, resource) {
    this._own[kind].set(resource.name, resource)
    return resource
  }

  // Moves the engine to a region and an account, unless it has been used. Returns whether it has moved.
  _move(identity) {
    const driver = this._driver
    if (driver.isUsed || (identity.region === driver.region && identity.account === driver.account)) return false
    driver.move(
      refusing(() => this.#open(identity)),
      identity
    )
    return true
  }

  // Returns an empty folder, which is removed with the engine.
  _makeFolder() {
    const folder = outside(() => realpathSync(mkdtempSync(join(tmpdir(), 'lambdainvoke-'))))
    this.#folders.push(folder)
    return folder
  }

  // The os.tmpdir() of strict functions.
  _temporaryFolder() {
    return (this.#temporaryFolder ??= this._makeFolder())
  }

  _isolateCaches(source) {
    for (const folder of [source.folder, outside(() => process.cwd())]) {
      if (!folder || this.#searchedFolders.has(folder)) continue
      this.#searchedFolders.add(folder)
      powertools.isolateImported(folder)
      middy.isolateImported(folder)
    }
  }

  // Adds a line to the timeline.
  _note(text) {
    const at = new Date(this._driver.startMs + this._driver.now() / 1e6)
    remember(this._lines, { at, text, lastRun: this._runs.at(-1) })
  }

  // Has the running test show the report if it fails. explore.js shows that of a scenario.
  _watch(test = runner.currentTest()) {
    if (!test || test === this.#test || this._driver.faults) return
    this.#test = test
    runner.onFailure(test, this, () => this.report())
  }

  // A closed engine still belongs to its last test.
  #findTest() {
    const isWatching = this.#test && !(this._driver.isOpen && runner.hasEnded(this.#test))
    const test = isWatching ? this.#test : (runner.findRunningTest() ?? this.#test)
    return { test, name: test && runner.nameOf(test) }
  }

  // Has queues and streams report the items that they have lost while time has passed.
  #findExpired() {
    const { addon, isOpen, world } = this._driver
    if (isOpen) addon.findExpired(world)
  }

  #end(closeDriver) {
    this._driver.sdk.close()
    patches.close(globalThis, this._driver)
    for (const environment of this.#environments.values()) environment.end()
    closeDriver()
    this.#release()
    for (const folder of this.#folders) rmSync(folder, { recursive: true, force: true })
  }

  // The WebAssembly module has trapped, perhaps while the engine was created or closed.
  #abort(error, isUnattended) {
    if (!this._driver?.isOpen) {
      this.#release()
      return error
    }
    this.#end(() => this._driver.abort(error, isUnattended))
    this.#lastReport = prepareReport(this)
    return error
  }

  #createEnvironment(name, version) {
    const fn =
      this._own.functions.get(name) ??
      new LambdaFunction(
        this,
        name,
        Source.missing(`${name} was created by the SDK, and has no code that can run in a test`)
      )
    const id = ++this.#nEnvironments
    const environment = outside(() => new Environment(fn, id, ...version)) // another handler may have caused this cold start
    this.#environments.set(id, environment)
    return id
  }

  #retire(id) {
    this.#environments.get(id).end()
    this.#environments.delete(id)
  }

  // text is JSON for what is published. Only a loss has a key.
  #hear(kind, text, key) {
    if (kind === 'fault' || kind === 'note') {
      this._note(text)
    } else if (kind === 'loss' || kind === 'injected loss') {
      this._losses.add(text, kind === 'loss' ? key : undefined)
    } else if (kind === 'sns') {
      const { topic, message } = JSON.parse(text)
      const published = this._own.topics.get(String(topic).split(':').at(-1))?._published
      if (published) remember(published, typeof message === 'string' ? message : JSON.stringify(message))
    } else if (kind === 'events') {
      const event = JSON.parse(text)
      for (const entry of event.Entries ?? [event]) {
        const { EventBusName, bus = EventBusName ?? 'default', Detail, detail = Detail } = entry ?? {}
        const [source, detailType] = [entry?.Source ?? entry?.source, entry?.DetailType ?? entry?.detailType]
        const published = this._own.buses.get(String(bus).split('/').at(-1))?._published
        if (published)
          remember(published, { source, detailType, detail: typeof detail === 'string' ? read(detail) : detail })
      }
    }
  }
}

for (const [kind, what] of Object.entries(KINDS))
  Object.defineProperty(Engine.prototype, kind, {
    get() {
      return collection(what, this._own[kind])
    }
  })

function sourceOf(name, handler, options) {
  const { code, layers, runtime, strict } = options
  if (typeof handler === 'string' && code !== undefined) return folderSource(name, handler, code, layers)
  if (typeof handler !== 'function') {
    const hint =
      typeof handler === 'string' ? `. To load ${handler} from a folder, add the option { code: FOLDER }` : ''
    throw new TypeError(`${name}: a handler is a function of (event, context), not ${typeof handler}${hint}`)
  }
  if (handler.length > 3)
    throw new TypeError(`${name}: a handler takes (event, context), and this one takes ${handler.length} parameters`)
  if (code !== undefined || layers !== undefined || runtime !== undefined || strict) {
    throw new TypeError(
      `${name}: code, layers, runtime and strict need a handler that is given by its name, such as 'app.handler'`
    )
  }
  return handler
}

module.exports = { Engine }
