'use strict'

// Everything that changes Node's globals and core modules. The import of the package makes only the changes that keep the process from AWS, watches
// its real work, and defines the global awslambda. An engine adds the wrappers, which are removed after the last one is closed, and the guards. Those stay, because the
// callbacks of a handler can still run: they keep its timers, output and exit from the test's process. outer.js loads this file.

const { syncBuiltinESMExports } = require('node:module')
const { bundle } = require('../modules/bundle.js')
const { DeployedBuild } = require('../modules/deployed.js')
const belongings = require('./belongings.js')
const clock = require('../time/clock.js')
const files = require('./files.js')
const globals = require('./globals.js')
const hangs = require('./hangs.js')
const httpPatches = require('./http-patches.js')
const invokeStore = require('../runtime/invoke-store.js')
const isolation = require('./isolation.js')
const localTime = require('../time/local-time.js')
const middy = require('./middy.js')
const modules = require('../modules/modules.js')
const nodeTests = require('./node-tests.js')
const powertools = require('./powertools.js')
const printedFindings = require('./printed-findings.js')
const privateApis = require('./private-apis.js')
const processWork = require('./process-work.js')
const random = require('./random.js')
const readings = require('../time/readings.js')
const scope = require('./scope.js')
const sdkHooks = require('../sdk/sdk-hooks.js')
const streaming = require('../runtime/streaming.js')
const usage = require('./usage.js')
const variables = require('./variables.js')
const work = require('./work.js')
const { Wrappers } = require('./wrap.js')

const wrappersOf = new WeakMap() // by realm: { wrappers, guards, fromImport }
let nUsers = 0 // open engines and explorations
let lastDate // the global Date after the last apply()

// realm is a global object: that of the process, or that of a test file's sandbox.
function prepare(realm) {
  if (wrappersOf.has(realm)) return
  const wrappers = new Wrappers()
  const guards = new Wrappers()
  const fromImport = new Wrappers()
  wrappersOf.set(realm, { wrappers, guards, fromImport })
  if (realm !== globalThis) sdkHooks.forgetSandbox()
  for (const part of [
    scope,
    random,
    variables,
    clock,
    readings,
    localTime,
    files,
    belongings,
    work,
    modules,
    sdkHooks,
    isolation
  ])
    part.register(wrappers, realm, guards, fromImport)
  streaming.install(realm)
  isolation.begin(realm)
  variables.open(realm.process)
  fromImport.apply()
  scope.outside(syncBuiltinESMExports)
}

// Is repeated at each cold start, because a test may have removed a mock or fake timers since.
function apply(realm) {
  let hasChanged = false
  scope.keepCapturingCrashes()
  for (const each of new Set([globalThis, realm])) {
    const changes = Object.values(wrappersOf.get(each)).map(patches => patches.apply())
    hasChanged = [...changes, variables.open(each.process), hasChanged].includes(true)
    invokeStore.install(each)
  }
  if (hasChanged) scope.outside(syncBuiltinESMExports)
  lastDate = realm.Date
}

// The cheap form of apply(), for each invocation. Tests replace process.env with a copy, and vi.useRealTimers() puts back Node's own Date.
function refresh(realm) {
  if (realm.Date !== lastDate) apply(realm)
  else variables.open(realm.process)
}

function retain(realm) {
  nUsers++
  apply(realm)
}

// A handler that is cut off in the middle of its work goes on for a moment, and must not get the test's file system then.
function release(realm, hasRunningHandlers = false) {
  if (--nUsers > 0 || hasRunningHandlers) return
  for (const each of new Set([globalThis, realm])) wrappersOf.get(each).wrappers.restore()
  scope.outside(syncBuiltinESMExports)
}

function open(realm, driver) {
  retain(realm)
  readings.open(realm, driver)
}

function close(realm, driver) {
  readings.close(driver)
  release(realm, driver.invocations.size > 0)
}

prepare(globalThis)
work.open()

module.exports = {
  patches: { apply, close, open, prepare, refresh, release, retain },
  belongings,
  globals,
  hangs,
  privateApis,
  bundle,
  DeployedBuild,
  clock,
  httpPatches,
  isolation,
  middy,
  modules,
  nodeTests,
  powertools,
  printedFindings,
  processWork,
  scope,
  sdkHooks,
  streaming,
  usage,
  work
}
