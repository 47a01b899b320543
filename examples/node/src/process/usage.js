'use strict'

// Measures the real time that a run takes, which the virtual clock does not count. invocation.js reports a run that would time out on AWS.
// All handlers share the test's thread, so a run is charged only for its own callbacks, and for the idle time in which it waits for its own work.
// Every doubt is in the handler's favour.

const { createHook } = require('node:async_hooks')
const { readFileSync } = require('node:fs')
const { performance } = require('node:perf_hooks')
const { real } = require('../time/clock.js')
const { running } = require('./scope.js')

const SLOWER = 1.5 // this machine may be slower than AWS's by so much
const SAMPLE_MS = 250 // runs that begin within so long share their first reading of the system's counters

const inspector = process.features.inspector ? require('node:inspector') : undefined
const interrupted = [] // the usage before each callback that is running
let current // the usage whose code is running
let since = 0
let sample

function switchTo(usage) {
  if (usage === current) return
  const now = real.now()
  if (current) current.runningMs += now - since
  current = usage
  since = now
}

function enter(usage) {
  interrupted.push(current)
  switchTo(usage)
}

const leave = () => switchTo(interrupted.pop())
const callbacks = createHook({ before: () => enter(running.getStore()?.invocation?.usage), after: leave })

// For how long this thread has waited for a free processor. Only Linux tells.
function readQueuedMs() {
  try {
    return Number(readFileSync('/proc/thread-self/schedstat', 'latin1').split(' ')[1]) / 1e6
  } catch {
    return 0
  }
}

function readCounters() {
  const { user, system } = process.cpuUsage()
  return { at: real.now(), queuedMs: readQueuedMs(), processorMs: (user + system) / 1000 }
}

// Coverage, debuggers and profilers take time of their own.
function isTraced(realm) {
  const hasCoverage =
    process.env.NODE_V8_COVERAGE || realm.__coverage__ || realm.__vitest_worker__?.config?.coverage?.enabled
  return Boolean(
    hasCoverage || inspector?.url() || process.execArgv.some(option => /^--(cpu-|heap-)?prof/.test(option))
  )
}

// Of one run, from the call of its handler on. Loading the module does not count.
class Usage {
  runningMs = 0
  waitingMs = 0
  nExcused = 0 // its requests to an emulator that have no response yet
  #start

  constructor() {
    if (!sample) callbacks.enable()
    if (!sample || real.now() - sample.at > SAMPLE_MS) sample = readCounters()
    this.#start = sample
  }

  // For code that is called directly, which no hook sees.
  count(work) {
    enter(this)
    try {
      return work()
    } finally {
      leave()
    }
  }

  // For a run that has ended. Returns what it has done for clearly longer than its timeout, or undefined.
  describeExcess(timeoutMs, realm) {
    const limitMs = timeoutMs * SLOWER
    const runningMs = this.runningMs + (this === current ? real.now() - since : 0)
    if (runningMs + this.waitingMs <= limitMs || isTraced(realm)) return undefined
    const { queuedMs, processorMs } = readCounters()
    const ownMs = Math.max(0, runningMs - (queuedMs - this.#start.queuedMs))
    const computedMs = Math.min(ownMs, processorMs - this.#start.processorMs)
    if (computedMs > limitMs) return `computes for ${(computedMs / 1000).toFixed(1)} s`
    const realMs = ownMs + this.waitingMs
    return realMs > limitMs ? `takes ${(realMs / 1000).toFixed(1)} s of real time` : undefined
  }
}

// For how long the event loop has had nothing to do.
const readIdleMs = () => performance.nodeTiming.idleTime

module.exports = { Usage, readIdleMs }
