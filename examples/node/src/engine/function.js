'use strict'

// A function of an engine, as a test invokes it and connects it to its event sources.

const { Execution, executionsOf } = require('./durable.js')
const { FunctionError, LambdaError, read, refusing, write } = require('./errors.js')
const { Http } = require('./http.js')
const { arnOf, hide, listOf } = require('./names.js')
const { QUEUE, STREAM, checked, need } = require('./options.js')
const { remember } = require('./run.js')

const REPORT_BATCH_ITEM_FAILURES = 1
const REPORT_IF_PRESENT = 3
const STATES = [undefined, 'waiting', 'running', 'succeeded', 'delivered', 'dropped']
const MAX_CONCURRENCY = 1000 // the run of a call that has just ended is among so many of the newest

// The options of onStream that CreateEventSourceMapping takes as they are.
const STREAM_MEMBERS = {
  batch: 'BatchSize',
  window: 'MaximumBatchingWindowInSeconds',
  bisect: 'BisectBatchOnFunctionError',
  retries: 'MaximumRetryAttempts',
  maxAge: 'MaximumRecordAgeInSeconds',
  parallelization: 'ParallelizationFactor',
  start: 'StartingPosition'
}

// Array.prototype.map passes an index as the second argument.
const tenantOf = options =>
  options === undefined || typeof options === 'number' ? undefined : checked('invoke', options).tenant
const targetOf = target => (target === undefined || typeof target === 'string' ? target : target.arn)

class Event {
  #api

  constructor(api, requestId) {
    this.requestId = requestId
    this.#api = api
  }

  // waiting, running, succeeded, delivered (a dead-letter queue or destination has it) or dropped
  get state() {
    return STATES[this.#api.call('outcome', this.requestId)[0]]
  }

  // The first eight of them: at and took are seconds, at since the event was accepted.
  get attempts() {
    const [, accepted, ...rest] = this.#api.call('outcome', this.requestId)
    const attempts = []
    for (let i = 0; i < rest.length; i += 4) {
      const [start, end, status, error] = rest.slice(i, i + 4)
      attempts.push({
        at: (start - accepted) / 1000,
        took: end ? (end - start) / 1000 : 0,
        status,
        failed: error !== 0
      })
    }
    return attempts
  }
}

class LambdaFunction {
  // source is the handler, or a Source of source.js. variables take precedence over those that the engine stores.
  constructor(
    engine,
    name,
    source,
    { logicalId = undefined, variables = undefined, url = undefined, strict = true, isChecked = false } = {}
  ) {
    this.name = name
    this.arn = arnOf(engine, 'lambda', `function:${name}`)
    if (logicalId) this.logicalId = logicalId
    this._engine = engine
    this._driver = engine._driver
    this._api = engine._api
    this._source = source
    this._variables = variables
    this._url = url
    this._isStrict = strict
    this._isChecked = isChecked // its calls are compared with its role
    this._notes = new Set()
    this._runs = []
    this._unsetPartial = new Map() // the names of the queues that it reads without the option partial, by ARN
    hide(this)
  }

  get runs() {
    return [...this._runs]
  }

  async invoke(event = {}, options) {
    const call = await this.call(event, options)
    if (call.error) throw new FunctionError(call.error, call.log, this.#find(call.requestId)?.exception)
    return call.payload
  }

  call(event = {}, options) {
    this._engine._watch()
    return this._driver.answered((resolve, reject) => {
      const done = (refused, answer, isError, log, requestId, durationMs) => {
        if (refused) return reject(new LambdaError(refused.code, refused.message))
        const document = read(answer)
        const run = isError && this.#find(requestId)
        if (run) run.error ??= document // the engine may refuse a response, such as one that is too large
        resolve({
          payload: isError ? undefined : document,
          error: isError ? document : undefined,
          log,
          requestId,
          durationMs
        })
      }
      this._api.call('invoke', this.name, write(event, 'the event'), done, tenantOf(options))
    })
  }

  // Queues an event. Its attempts are made when time passes.
  send(event = {}, options) {
    const requestId = this._api.call('send', this.name, write(event, 'the event'), tenantOf(options))
    this._driver.wake()
    return new Event(this._api, requestId)
  }

  start(event = {}, options = {}) {
    const { name } = checked('start', options)
    const arn = this._api.call('startExecution', this.name, write(event, 'the event'), name)
    this._driver.wake()
    return new Execution(this._api, arn)
  }

  get executions() {
    return executionsOf(this._api, this.name)
  }

  // A function that no template has created gets its function URL now.
  get http() {
    return new Http(this._engine, () => {
      if (!this._url && this.logicalId) {
        throw new LambdaError(
          'LI_E_NOT_FOUND',
          `${this.logicalId} has no function URL in its template. For an API, use app.http`
        )
      }
      this._url ??= new URL(
        this._api.ask('POST', `/2021-10-31/functions/${this.name}/url`, { AuthType: 'NONE' }).FunctionUrl
      ).pathname
      return this._url
    })
  }

  // A trigger of a service, as on('s3', { bucket: 'uploads' }). lambdainvoke-triggers(7) has all kinds with their options.
  on(kind, options = {}) {
    const listKinds = message =>
      message.startsWith('unknown trigger kind')
        ? `${message}. Valid kinds: ${listOf(this._api.ask('GET', '/_lambdainvoke/trigger-kinds').map(each => each.kind ?? each.name))}`
        : message
    if (kind === 's3') options = { events: ['s3:ObjectCreated:*'], ...options }
    refusing(
      () =>
        this._driver.addon.addTrigger(this._driver.world, kind, this.name, write(options, 'the trigger configuration')),
      listKinds
    )
    if (kind === 'events') this._engine.bus(options.bus?.split('/').at(-1))
    this._driver.wake()
    return this
  }

  onSchedule(expression, options = {}) {
    return this.on('schedule', { expression, ...options })
  }

  // Batches of a queue's messages. partial: true is ReportBatchItemFailures as on AWS, where a response such as 'ok' fails the whole
  // batch, and false ignores the response. Without it, an object with batchItemFailures is honoured and any other response is a success.
  onQueue(queue, options = {}) {
    need('the queue', QUEUE, queue)
    const { batch = 10, window = 0, filters, partial } = checked('onQueue', options)
    const ifGiven = partial ? REPORT_BATCH_ITEM_FAILURES : 0
    const responses = partial === undefined ? REPORT_IF_PRESENT : ifGiven
    const patterns = filters && write(filters, 'the list of filters')
    this._api.call('addMapping', queue.arn, this.name, batch, window * 1000, patterns, responses)
    if (partial === undefined) this._unsetPartial.set(queue.arn, queue.name)
    this._driver.wake()
    return this
  }

  onStream(stream, options = {}) {
    need('the stream', STREAM, stream)
    const { onFailure, partial, filters } = checked('onStream', options)
    const members = Object.entries(STREAM_MEMBERS)
    try {
      this._api.ask('POST', '/2015-03-31/event-source-mappings', {
        EventSourceArn: stream.streamArn,
        FunctionName: this.name,
        ...Object.fromEntries(members.map(([option, member]) => [member, options[option]])),
        StartingPosition: options.start ?? 'TRIM_HORIZON',
        DestinationConfig: onFailure && { OnFailure: { Destination: targetOf(onFailure) } },
        FunctionResponseTypes: partial ? ['ReportBatchItemFailures'] : undefined,
        FilterCriteria: filters && {
          Filters: filters.map(filter => ({ Pattern: typeof filter === 'string' ? filter : JSON.stringify(filter) }))
        }
      })
    } catch (error) {
      throw new LambdaError(
        error.code,
        members.reduce((text, [option, member]) => text.replace(new RegExp(member, 'gi'), option), error.message)
      )
    }
    return this
  }

  // A mapping without the option partial heeds batchItemFailures, unlike one with AWS's defaults.
  _checkBatchResponse(run) {
    if (this._unsetPartial.size === 0 || !(run.result?.batchItemFailures?.length > 0)) return
    const arn = run.event?.Records?.[0]?.eventSourceARN
    if (!this._unsetPartial.has(arn)) return
    this._engine._findings.add(
      'partial',
      `${this.name} partial ${arn}`,
      `${run.function} returns batchItemFailures for ${this._unsetPartial.get(arn)}, but AWS ignores them by default, and does not retry those items`,
      'Pass partial: true to onQueue(), and add ReportBatchItemFailures to the FunctionResponseTypes of the deployed mapping.'
    )
  }

  _record(run) {
    remember(this._runs, run)
    remember(this._engine._runs, run)
  }

  #find(requestId) {
    return this._runs.slice(-MAX_CONCURRENCY).findLast(run => run.requestId === requestId)
  }
}

module.exports = { LambdaFunction, targetOf }
