'use strict'

// engine.load: applies a project to the engine, and gives its resources by their logical IDs.

const { relative } = require('node:path')
const { LambdaError } = require('../engine/errors.js')
const { LambdaFunction } = require('../engine/function.js')
const { Http, httpOf } = require('../engine/http.js')
const { Queue, Stream, Table, Topic } = require('../engine/messaging.js')
const { collection, hide, notFound } = require('../engine/names.js')
const { PATH, need } = require('../engine/options.js')
const { fromModule, inMessage, toModule } = require('../wasm/paths.js')
const { Source, pathOf, templateSource, variablesOf } = require('../modules/source.js')
const { adoptIdentity } = require('./identity.js')

// The collections of an app: the type of their resources, and its name in messages.
const COLLECTIONS = {
  functions: ['function', 'function'],
  queues: ['queue', 'queue'],
  topics: ['topic', 'topic'],
  buses: ['bus', 'event bus'],
  streams: ['stream', 'stream'],
  tables: ['table', 'table'],
  buckets: ['bucket', 'bucket'],
  apis: ['api', 'API']
}

// For the library's advice about a source that the template does not have.
const CALLS = {
  Queue: "engine.queue('NAME').arn",
  Stream: "engine.stream('NAME').arn",
  Table: "engine.tableStream('NAME').streamArn"
}

function describeProblem({ File, Line, Column, Text }) {
  const place = [File && relative('.', File), Line, Column].filter(Boolean).join(':')
  return place ? `${place}: ${Text}` : Text
}

function withSystemPaths(project) {
  for (const { Code: code = {} } of project.Resources) {
    for (const member of ['Folder', 'Packages', 'Source', 'Zip'])
      if (code[member]) code[member] = fromModule(code[member])
    if (code.Missing) code.Missing = inMessage(code.Missing)
  }
  for (const problem of project.Problems)
    Object.assign(problem, { File: fromModule(problem.File), Text: inMessage(problem.Text) })
  return project
}

// Resolves to the JSON of li_project_describe.
async function askBridge(bridge, path, message) {
  try {
    return withSystemPaths(await bridge.converse(message))
  } catch (error) {
    const { code, project } = /** @type {{ code: string, project?: object }} */ (error)
    const errors = project ? withSystemPaths(project).Problems.filter(problem => problem.IsError) : []
    if (errors.length === 0) throw error
    throw new LambdaError(code, `cannot load ${path}:\n${errors.map(one => `  ${describeProblem(one)}`).join('\n')}`)
  }
}

async function applyProject(engine, paths, { parameters = {}, authorizers = true, handlers = {}, permissions }) {
  const { bridge } = engine._driver.sdk
  const path = paths.join(', ')
  const Read = {
    Path: toModule(paths[0]),
    MorePaths: paths.slice(1).map(each => toModule(each)),
    Parameters: Object.entries(parameters).map(([name, value]) => `${name}=${value}`),
    NoAuthorizers: !authorizers,
    Permissions: permissions,
    Calls: CALLS,
    Emulator: bridge.emulator && 'server'
  }
  checkHandlers(handlers, await askBridge(bridge, path, { Read }))
  const project = await askBridge(bridge, path, { Apply: {} })
  if (bridge.emulator && project.Resources.some(resource => resource.StreamArn)) bridge.hasStreams = true
  return project
}

function checkHandlers(handlers, { Resources, Aliases }) {
  const functions = Resources.filter(resource => resource.Type === 'function')
  for (const name of Object.keys(handlers)) {
    if (!functions.some(({ LogicalId }) => LogicalId === name || LogicalId === Aliases.function?.[name])) {
      throw notFound(
        'function',
        `${name}, which handlers has`,
        functions.map(f => f.LogicalId)
      )
    }
  }
}

class App {
  constructor(engine, project, { handlers = {}, env = {}, strict, permissions, bundle }) {
    this.skipped = project.Skipped.map(({ LogicalId, Type, Reason }) => ({
      logicalId: LogicalId,
      type: Type,
      reason: Reason
    }))
    this.warnings = project.Problems.map(problem =>
      describeProblem(problem).replace(
        /POST \/_lambdainvoke\/tables\/\S+/,
        'insert(), modify() and remove() of app.tables'
      )
    )
    this.outputs = collection('output', new Map(Object.entries(project.Outputs)))
    this.engine = engine
    hide(this, { engine })
    const { layers } = engine._driver.sdk.bridge
    for (const resource of project.Resources) if (resource.Type === 'layer') layers.set(resource.Arn, resource)
    const aliasesOf = type => ({ __proto__: null, ...project.Aliases[type] })
    const idOf = name => aliasesOf('function')[name] ?? name
    const fakes = new Map(Object.entries(handlers).map(([name, fake]) => [idOf(name), fake]))
    const made = project.Resources.map(resource => ({
      id: resource.LogicalId,
      type: resource.Type,
      object:
        resource.Type === 'function'
          ? this.#function(resource, fakes, layers, {
              variables: variablesOf(env),
              strict,
              bundle,
              isChecked: permissions !== 'off'
            })
          : this.#resource(resource)
    }))
    const mapOf = type =>
      new Map(made.filter(each => !type || each.type === type).map(({ id, object }) => [id, object]))
    for (const [name, [type, what]] of Object.entries(COLLECTIONS))
      this[name] = collection(what, mapOf(type), aliasesOf(type))
    hide(this, {
      resources: collection('resource', mapOf(), aliasesOf('resource')),
      http: httpOf(engine, project.Resources)
    })
  }

  get runs() {
    return this.engine.runs
  }

  get losses() {
    return this.engine.losses
  }

  settle(options) {
    return this.engine.settle(options)
  }

  advance(time) {
    return this.engine.advance(time)
  }

  #function(resource, fakes, layers, { bundle, ...options }) {
    const { LogicalId: logicalId, Name: name, Url: url } = resource
    const source = fakes.get(logicalId) ?? templateSource(this.engine, resource, layers)
    if (source instanceof Source) source.wantsBundle = bundle
    if (source instanceof Source && source.problem)
      this.skipped.push({ logicalId, type: 'AWS::Lambda::Function', reason: source.problem })
    return this.engine._add('functions', new LambdaFunction(this.engine, name, source, { ...options, logicalId, url }))
  }

  #resource({ Type: type, Name: name, Arn: arn, Url: url, Routes: routes, StreamArn: streamArn, Input: input }) {
    const { engine } = this
    if (type === 'queue') return engine._add('queues', new Queue(engine, name))
    if (type === 'topic') return engine._add('topics', new Topic(engine, name))
    if (type === 'stream') return engine._add('streams', new Stream(engine, name))
    if (type === 'table')
      return engine._add(
        'tables',
        new Table(
          engine,
          name,
          streamArn,
          input.KeySchema?.map(key => key.AttributeName)
        )
      )
    if (type === 'bus') return engine.bus(name)
    if (type !== 'api') return { name, arn }
    const prefix = url ?? `/_aws/execute-api/${name}/$default`
    return Object.assign(new Http(engine, () => prefix), { name, routes })
  }
}

async function loadApp(engine, path, options) {
  const given = Array.isArray(path) && path.length > 0 ? path : [path]
  for (const each of given) need('the path', PATH, each)
  const paths = given.map(each => pathOf(each))
  const { strict = true } = options
  if (options.bundle && !strict) throw new TypeError('load: bundle: true cannot be combined with strict: false')
  engine._driver.check()
  const warnings = adoptIdentity(engine, paths[0], options)
  const project = await engine._driver.sdk.bridge.inTurn(() => applyProject(engine, paths, options))
  const app = new App(engine, project, options)
  app.warnings.push(...warnings)
  engine._findings.addApp(app.warnings)
  engine.bus()
  engine._driver.wake()
  return app
}

module.exports = { loadApp }
