'use strict'

// The real work of the whole process, whoever has begun it. A handler may await it, as when the test's SDK client still reads its configuration.
// work.js reports the work, and driver.js waits for it before it moves the virtual clock.
//
// Files, crypto, zlib and DNS end by themselves, so they always hold the clock. A timer or a child process may have nothing to do with the
// handler, so it holds the clock only before a jump that would bring a run to its timeout.

const { ChildProcess } = require('node:child_process')
const { subscribe } = require('node:diagnostics_channel')
const { sep } = require('node:path')
const { PACKAGE } = require('../engine/errors.js')
const { real } = require('../time/clock.js')
const { callersOf, isRunner } = require('./wrap.js')

const MAX_PIECES = 1000 // the newest ones are kept
const SHORT_TIMER_MS = 1000 // a longer one is a watchdog, and timers that follow each other for longer are a polling loop
const JOB_MS = 60000 // an older job is stuck, as in reading a pipe
const CHILD_MS = 10000 // an older child process is a server

const pieces = new Set() // of { what, startedAt, limitMs, isDone(), isBusy(), isDoubtful, isTimer }
let isPausing = false

function add(piece) {
  if (pieces.size === MAX_PIECES) pieces.delete(pieces.values().next().value)
  pieces.add({ startedAt: real.now(), ...piece })
}

const addJob = (what, isDone, isBusy) => add({ what, limitMs: JOB_MS, isDone, isBusy })

// Test runners have timers for their progress reports.
function addTimer(timer) {
  if (isPausing || timer._repeat !== null || timer._idleTimeout >= SHORT_TIMER_MS) return
  const isCaller = file => file !== '' && !file.startsWith('node:') && !file.startsWith(PACKAGE + sep)
  if (isRunner(callersOf(addTimer, 12).find(isCaller) ?? '')) return
  const isDone = () => timer._destroyed
  add({ what: 'a real timer', isDoubtful: true, isTimer: true, limitMs: JOB_MS, isDone, isBusy: () => timer.hasRef() })
}

// Nobody waits for the end of a server, or for more of its output once it has begun to write.
function addChild(child) {
  let isClosed = false
  child.once('close', () => (isClosed = true))
  const isEndAwaited = () => child.listenerCount('exit') > 0 || child.listenerCount('close') > 1
  const isRead = ({ stdout }) => stdout && stdout.listenerCount('data') + stdout.listenerCount('readable') > 0
  const isBusy = () => isEndAwaited() || (isRead(child) && child.stdout.bytesRead === 0)
  add({ what: 'a child process', isDoubtful: true, limitMs: CHILD_MS, isDone: () => isClosed, isBusy })
}

// A module that was imported before this package may have begun some work. Node does not list that of crypto and zlib, or timers.
function open() {
  /** @type {any} */
  const node = process
  for (const request of node._getActiveRequests?.() ?? []) {
    const isDone = () => !node._getActiveRequests().includes(request)
    if (/^(FSReq|Get\w+InfoReq)/.test(request?.constructor.name)) addJob('a file or DNS', isDone, () => true)
  }
  for (const handle of node._getActiveHandles?.() ?? []) if (handle instanceof ChildProcess) addChild(handle)
  subscribe('child_process', (/** @type {any} */ message) => addChild(message.process))
}

// The kind of work for which a run has to wait, or undefined. It has waited for waitedMs already.
function find(waitedMs, isNearTimeout) {
  const now = real.now()
  for (const piece of pieces) {
    const ageMs = now - piece.startedAt
    if (ageMs > piece.limitMs || piece.isDone()) {
      pieces.delete(piece)
      continue
    }
    const isPolling = piece.isTimer && waitedMs - ageMs > SHORT_TIMER_MS
    if ((isNearTimeout || !piece.isDoubtful) && !isPolling && piece.isBusy()) return piece.what
  }
  return undefined
}

// Resolves after a real millisecond, which is no work.
function pause() {
  isPausing = true
  const paused = new Promise(resolve => real.setTimeout(resolve, 1))
  isPausing = false
  return paused
}

module.exports = { addJob, addTimer, find, open, pause }
