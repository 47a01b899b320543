'use strict'

// Ends the process if a run blocks the test's thread, where no timeout of the engine or the test runner can fire. invocation.js reports
// each run. The test's thread resets a count whenever it makes progress, and the worker of hang-watcher.js raises it.

const { join } = require('node:path')
const { setInterval } = require('node:timers')
const { Worker, isMainThread } = require('node:worker_threads')
const { outside } = require('./scope.js')

const VARIABLE = 'LAMBDAINVOKE_HANG_SECONDS'
const TICK_MS = 500
const BUSY_FACTOR = 10 // as for a Python handler that computes
const NAME_SIZE = 256

const inspector = process.features.inspector ? require('node:inspector') : undefined
const shared = {
  blockedMs: new Float64Array(new SharedArrayBuffer(8)),
  limitMs: new Float64Array(new SharedArrayBuffer(8)), // 0: nothing is watched
  name: Buffer.from(new SharedArrayBuffer(NAME_SIZE)) // of the function that has begun last
}
let allowanceMs = 0
let nRuns = 0
let timer

function noteProgress() {
  shared.blockedMs[0] = 0
  if (nRuns === 0 || inspector?.url()) shared.limitMs[0] = 0 // a debugger may stop the thread for any time
}

// The worker gets none of the test's loaders. Node's permission model may refuse it.
function startWatcher() {
  const warn = error => process.emitWarning(`runs that hang are not noticed: ${error.message}`, 'LambdaInvokeWarning')
  const workerData = { ...shared, tickMs: TICK_MS, hasStack: isMainThread && Boolean(inspector) }
  timer = setInterval(noteProgress, TICK_MS).unref()
  try {
    new Worker(join(__dirname, 'hang-watcher.js'), { workerData, env: {}, execArgv: [] }).on('error', warn).unref()
  } catch (error) {
    warn(error)
  }
}

// For each engine with a virtual clock. env has the test's environment variables.
function install(env) {
  const text = env[VARIABLE] || '30'
  if (!/^\d{1,6}$/.test(text))
    throw new TypeError(`${VARIABLE} must be a whole number between 0 and 999999, but is ${text}`)
  allowanceMs = Number(text) * BUSY_FACTOR * 1000
  if (allowanceMs > 0 && !timer) outside(startWatcher)
}

function beginRun(name, timeoutMs) {
  nRuns++
  shared.name.fill(0).write(name)
  if (allowanceMs > 0) shared.limitMs[0] = Math.max(shared.limitMs[0], timeoutMs + allowanceMs)
  noteProgress()
}

function endRun() {
  nRuns--
  noteProgress()
}

module.exports = { beginRun, endRun, install }
