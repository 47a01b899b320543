'use strict'

// An execution environment: a function's environment variables and, if the engine loads its handler, its own instances of the modules. The engine
// decides when an environment is created and retired. The module is loaded at the start of the first invocation, so that its output and its
// errors belong to a run.

const { inspect } = require('node:util')
const { addInherited, conditionsOf } = require('./conditions.js')
const { checkHandler } = require('./handler.js')
const { FAILED, Invocation, failsTest } = require('./invocation.js')
const coldStart = require('../modules/cold-start.js')
const {
  httpPatches,
  isolation,
  patches,
  scope: { Scope, running }
} = require('../process/outer.js')
const { Run } = require('../engine/run.js')

const GONE = 3
const MAX_NOTES = 20 // for each function

// The variable that changes with each invocation. A handler may set its own value.
const OF_INVOCATION = Object.create(null, {
  _X_AMZN_TRACE_ID: {
    enumerable: true,
    get() {
      const invocation = running.getStore()?.invocation
      return invocation && (invocation.trace ??= invocation.driver.addon.trace(invocation.handle))
    },
    set(text) {
      const invocation = running.getStore()?.invocation
      if (invocation) invocation.trace = text
    }
  }
})

class Environment {
  invocation = undefined
  isBroken = false
  conditions = undefined
  #handler
  #scope
  #lastRun
  #thaw // { promise, resolve, takeBacks }, if requests wait for the next invocation

  // The arguments after the function are what the engine says about its version.
  constructor(fn, id, version, memory, timeoutMs, attributes, initializationType, lambdaVariables) {
    const { _source: source } = fn
    const settings = JSON.parse(attributes)
    const reserved = Object.fromEntries(lambdaVariables.filter(([, , isDefault]) => !isDefault))
    this.fn = fn
    this.version = version
    this.timeoutMs = timeoutMs
    this.memory = String(memory)
    this.isProvisioned = initializationType !== 'on-demand'
    this.logGroup = reserved.AWS_LAMBDA_LOG_GROUP_NAME
    this.logStream = reserved.AWS_LAMBDA_LOG_STREAM_NAME
    this.variables = this.#makeVariables(settings, reserved)
    patches.apply(globalThis)
    fn._engine._isolateCaches(source)
    if (typeof source === 'function') {
      this.#handler = source
      if (!fn.logicalId && process.env.AWS_REGION && !settings.Environment?.Variables?.AWS_REGION)
        delete this.variables.AWS_REGION // the test's own shows through
      return
    }
    if (fn._isStrict && source.folder) {
      addInherited(this.variables, lambdaVariables)
      this.conditions = conditionsOf(source, settings, this.variables)
      if (this.variables.AWS_LAMBDA_EXEC_WRAPPER) this.note('has a wrapper script, which does not run in a test')
    }
    this.#scope = new Scope(this)
  }

  get temporaryFolder() {
    return this.fn._engine._temporaryFolder()
  }

  get isLoaded() {
    return this.#handler !== undefined
  }

  // Returns the response, or a verdict for the engine.
  run(handle, payload, requestId, arn, clientContext, tenantId) {
    const { fn } = this
    const driver = fn._driver
    if (this.isBroken || (this.#lastRun && !this.isLoaded)) return GONE
    if (!driver.admits()) return FAILED
    const run = new Run(
      fn.logicalId ?? fn.name,
      requestId,
      payload,
      driver.wallMs(),
      !this.#lastRun && !this.isProvisioned
    )
    this.#lastRun = run
    fn._record(run)
    patches.refresh(globalThis)
    for (const takeBack of this.#thaw?.takeBacks ?? []) takeBack()
    this.#thaw?.resolve()
    this.#thaw = undefined
    // The timers of a handler that the test has imported end with the invocation, because all environments share its module.
    const invocation = (this.invocation = new Invocation(this, this.#scope ?? new Scope(this), handle, run, tenantId))
    return invocation.start(this.#handler ?? this, payload, {
      functionName: fn.name,
      functionVersion: this.version,
      invokedFunctionArn: arn,
      memoryLimitInMB: this.memory,
      awsRequestId: requestId,
      logGroupName: this.logGroup,
      logStreamName: this.logStream,
      clientContext: clientContext && JSON.parse(clientContext),
      identity: undefined,
      tenantId,
      getRemainingTimeInMillis: () => invocation.remainingMs()
    })
  }

  async load() {
    const before = httpPatches.snapshot()
    const handler = await coldStart.load(this.#scope).finally(() => httpPatches.confine(before))
    checkHandler(handler, this.conditions)
    this.#handler = handler
    return handler
  }

  // The engine has retired this environment, or is closed.
  end() {
    this.#scope?.end()
  }

  // Adds a line to the report. text follows the function's name.
  note(text) {
    const { _notes: notes, logicalId, name } = this.fn
    if (notes.size < MAX_NOTES) notes.add(`${logicalId ?? name} ${text}`)
  }

  // For a request that the handler has not awaited. Returns a function that takes the loss back.
  loseRequest(request) {
    const name = this.fn.logicalId ?? this.fn.name
    const text = `${name} returned before its request ${request} was sent. AWS freezes the function then, so the request is lost unless another invocation follows. Await it`
    return this.fn._engine._losses.add(text, `${name} ${request}`)
  }

  // AWS freezes an execution environment when its handler has returned. Resolves when the next invocation begins. Until then, the request is a loss.
  thawed(request) {
    this.note(
      `returned before its request ${request} was sent. As on AWS, the request waits for the next invocation, or is lost. Await it`
    )
    if (!this.#thaw) {
      const thaw = (this.#thaw = { takeBacks: [] })
      thaw.promise = new Promise(resolve => (thaw.resolve = resolve))
    }
    this.#thaw.takeBacks.push(this.loseRequest(request))
    return this.#thaw.promise
  }

  // An uncaught exception or an unhandled rejection ends the process. From nodejs24.x on, it does so even before the response is sent.
  crash(scope, error, isRejection) {
    const { invocation } = scope
    const hasResponded = !invocation || (invocation.hasReturned && this.conditions.hasCallbacks !== false)
    const hadEnded = scope.hasEnded
    this.isBroken = true
    scope.end()
    if (!hasResponded) return invocation.crash(error, isRejection)
    if (failsTest(error)) scope.driver.failure ??= error
    if (hadEnded) return // its connections were closed under it
    const what = `${isRejection ? 'an unhandled rejection' : 'an uncaught exception'} after its response: ${inspect(error).split('\n')[0]}`
    this.#lastRun.log += `lambdainvoke: the execution environment has ended with ${what}\n`
    this.note(`had ${what}`)
  }

  #makeVariables(settings, reserved) {
    const { fn } = this
    const region = (typeof fn._source === 'function' && !fn.logicalId && process.env.AWS_REGION) || fn._engine.region // a test may have set its own
    const isIsolated = fn._driver.sdk.isIntercepting && !isolation.isOff
    const variables = Object.assign(
      Object.create(OF_INVOCATION),
      isIsolated && isolation.listChanges(process.env), // a concurrent test may have called useNetwork()
      !settings.Runtime && { AWS_EXECUTION_ENV: `AWS_Lambda_nodejs${parseInt(process.versions.node)}.x` },
      { LAMBDA_TASK_ROOT: fn._source.folder ?? process.cwd(), _HANDLER: 'index.handler' },
      reserved,
      { AWS_REGION: region, AWS_DEFAULT_REGION: region },
      settings.Environment?.Variables,
      fn._variables
    )
    if (variables.AWS_PROFILE && isIsolated) {
      this.note('has AWS_PROFILE, which is hidden until the test calls engine.useNetwork()')
      variables.AWS_PROFILE = undefined // the SDK ranks it above the placeholder key
    }
    const hasOwnOptions = variables.NODE_OPTIONS !== undefined || (fn._isStrict && fn._source.folder)
    if (isIsolated && hasOwnOptions) variables.NODE_OPTIONS = isolation.addPreload(variables.NODE_OPTIONS)
    return variables
  }
}

module.exports = { Environment }
