'use strict'

// Tracks the real work of each invocation: jobs of the thread pool, child processes, imports and sockets. driver.js holds the virtual clock while
// there is any. Each piece of work has a function that returns its state. process-work.js hears of the work that other handlers may await, too.

const { AsyncResource, asyncWrapProviders, createHook } = require('node:async_hooks')
const { webcrypto } = require('node:crypto')
const { subscribe } = require('node:diagnostics_channel')
const { Socket } = require('node:net')
const { adopt, real } = require('../time/clock.js')
const { isProbing, refuse, refuseToConnect } = require('../sdk/fakes.js')
const { noteConnect, noteWrite } = require('./belongings.js')
const nodeTests = require('./node-tests.js')
const processWork = require('./process-work.js')
const { running } = require('./scope.js')

const DONE = 0
const IDLE = 1 // may become busy again
const BUSY = 2
const BUSY_UNLESS_TIMERS = 3 // a real timer, which may be a watchdog, or a module or a mock that may be sleeping
const PERHAPS_BUSY = 4 // a connection that has had a response, but may get more of it

const SILENCE_MS = 10000 // work that shows no progress holds the clock so long, or for the function's timeout if that is longer
const PERHAPS_MS = 1000 // a connection that is perhaps busy delays a timer so long
const ENDLESS_MS = 60000 // work that does show progress, or that needs nothing from outside, holds the clock so much longer
const SELF_CONTAINED = ['a file', 'an import', 'crypto', 'esbuild', 'WebAssembly', 'zlib']
const SHARED = ['a file', 'crypto', 'DNS', 'zlib'] // see process-work.js
const OF_THE_TEST = ['a cold start', 'an import', 'esbuild', 'the emulator'] // these take no such time on AWS

class Work {
  constructor(timeoutMs) {
    this.pieces = new Map() // by the object that does the work
    this.limitMs = Math.max(SILENCE_MS, timeoutMs)
    this.progressAt = real.now()
    this.busySince = undefined
    this.isEndless = false
  }

  add(owner, what, state) {
    if (this.isEndless) return
    this.pieces.set(owner, { what, state })
    this.progressAt = real.now()
  }

  // The piece of work that holds the clock, or undefined.
  #find(hasTimers) {
    let doubtful
    for (const [owner, piece] of this.pieces) {
      const state = piece.state(this)
      if (state === BUSY) return piece
      if (state === DONE) this.pieces.delete(owner)
      else if (hasTimers ? state === PERHAPS_BUSY && real.now() - this.progressAt < PERHAPS_MS : state !== IDLE)
        doubtful ??= piece
    }
    return doubtful
  }

  get silenceMs() {
    return real.now() - Math.max(this.progressAt, this.busySince ?? 0)
  }

  listAwaitedSockets() {
    const isAwaited = ([, { what, state }]) => what === 'a socket' && state(this) === BUSY
    return [...this.pieces].filter(isAwaited).map(([socket]) => socket)
  }

  // Whether it certainly waits for something for which it would wait on AWS, too.
  isWaiting() {
    const busy = [...this.pieces.values()].filter(({ state }) => state(this) === BUSY)
    return busy.length > 0 && !busy.some(({ what }) => OF_THE_TEST.includes(what))
  }

  hasOnlySockets() {
    return [...this.pieces.values()].every(({ what, state }) => what === 'a socket' || state(this) <= IDLE)
  }

  // gaveUp(what, seconds) is called when the clock has been held for too long.
  isBusy(hasTimers, gaveUp) {
    const piece = this.#find(hasTimers)
    const now = real.now()
    this.busySince = piece && (this.busySince ?? now)
    if (!piece) return false
    this.isEndless = now - this.busySince > this.limitMs + ENDLESS_MS
    if (!this.isEndless && (SELF_CONTAINED.includes(piece.what) || this.silenceMs < this.limitMs)) return true
    gaveUp(piece.what, Math.round((now - this.busySince) / 1000))
    this.pieces.clear()
    this.busySince = undefined
    return false
  }
}

function current() {
  const invocation = running.getStore()?.invocation
  return invocation && !invocation.driver.isReal ? invocation : undefined
}

// Holds the clock for the running handler, if there is one, until the promise has settled.
function holding(what, promise, state = BUSY) {
  const invocation = current()
  if (!invocation) return promise
  const end = () => {
    state = DONE
  }
  invocation.track(promise, what, () => state)
  promise.then(end, end)
  return promise
}

// ---- async_hooks

// A job ends with its callback. The hook that sees this also runs for every promise, so it is enabled only while there are jobs.
const jobs = new Set()
const jobEnds = createHook({
  after: id => {
    if (jobs.delete(id) && jobs.size === 0) jobEnds.disable()
  }
})

function job(id) {
  jobs.add(id)
  jobEnds.enable()
  return () => (jobs.has(id) ? BUSY : DONE)
}

// The synchronous functions of node:crypto create the same resource, but give it no callback.
function cryptoJob(id, resource) {
  const state = job(id)
  queueMicrotask(() => {
    if (!resource.ondone) jobs.delete(id)
  })
  return state
}

const ownerOf = handle =>
  handle[Object.getOwnPropertySymbols(handle).find(symbol => symbol.description === 'owner_symbol')]
const openHandle = (id, handle) => () => (handle.hasRef?.() ? BUSY : DONE)

// A stream with a full buffer waits for its reader.
const compression = (id, handle) => () => {
  const stream = ownerOf(handle)
  if (!stream?._handle || stream.destroyed) return DONE
  return handle.buffer && stream.readableLength < stream.readableHighWaterMark ? BUSY : IDLE
}

// With loader hooks, such as those of tsx, an import asks another thread and gets its response through a channel of its own.
function loaderRequest(id, port) {
  if (!new Error().stack.includes('makeAsyncRequest')) return undefined
  let state = BUSY
  queueMicrotask(() =>
    port.once('close', () => {
      state = DONE
    })
  )
  return () => state
}

function realTimer(id, timer) {
  if (adopt(timer)) return undefined
  return () => {
    if (timer._destroyed) return DONE
    return timer.hasRef() ? BUSY_UNLESS_TIMERS : IDLE
  }
}

const KINDS = {
  Immediate: ['setImmediate', (id, immediate) => () => (immediate._destroyed ? DONE : BUSY)],
  Timeout: ['a real timer', realTimer],
  FSREQCALLBACK: ['a file', job],
  FSREQPROMISE: ['a file', job],
  FILEHANDLECLOSEREQ: ['a file', job],
  GETADDRINFOREQWRAP: ['DNS', job],
  GETNAMEINFOREQWRAP: ['DNS', job],
  QUERYWRAP: ['DNS', job],
  ZLIB: ['zlib', compression],
  PROCESSWRAP: ['a child process', openHandle],
  PIPEWRAP: ['a pipe', openHandle],
  UDPWRAP: ['a UDP socket', (id, handle) => () => (handle.hasRef() ? PERHAPS_BUSY : DONE)],
  UDPSENDWRAP: ['a UDP socket', job],
  WORKER: ['a worker thread', openHandle],
  MESSAGEPORT: ['an import', loaderRequest]
}

function kindOf(type, resource) {
  if (type in KINDS) return KINDS[type]
  if (type in asyncWrapProviders)
    return type.endsWith('REQUEST') && !type.startsWith('HTTP') ? ['crypto', cryptoJob] : undefined
  return resource instanceof AsyncResource || type === 'Microtask' ? undefined : [`a native addon (${type})`, job]
}

const starts = createHook({
  init(id, type, trigger, resource) {
    if (type === 'PROMISE' || type === 'TickObject') return
    if (type === 'Test') return nodeTests.note(resource)
    const invocation = current()
    if (type === 'Timeout' && !invocation) return processWork.addTimer(resource)
    const [what, watch] = kindOf(type, resource) ?? []
    const isShared = SHARED.includes(what)
    const state = (invocation || isShared) && watch?.(id, resource)
    if (!state) return
    invocation?.track(resource, what, state)
    if (!isShared) return
    const isDone = () => state() === DONE
    processWork.addJob(what, isDone, () => state() === BUSY)
  }
})

// Is called at the import of the package, because a handler may await work that is older than its engine.
function open() {
  starts.enable()
  processWork.open()
}

// ---- sockets. They outlive invocations in connection pools, so a socket is the work of each invocation that writes to it.

const ofFetch = new WeakSet()
subscribe('undici:client:sendHeaders', ({ socket }) => ofFetch.add(socket))

// A mock, such as msw or nock, replaces the handle's native method, and answers from the handler's own scope.
const isMocked = ({ _handle: handle }) => [handle, handle?._parent].some(each => each && Object.hasOwn(each, 'connect'))

function trackSocket(socket, expectsResponse) {
  const invocation = current()
  if (!invocation || socket.server || !socket.readable) return
  const readBefore = socket.bytesRead
  let read = readBefore
  invocation.track(socket, 'a socket', work => {
    if (socket.destroyed) return DONE
    if (socket.bytesRead !== read) [read, work.progressAt] = [socket.bytesRead, real.now()]
    if (isMocked(socket)) return socket.connecting || socket._handle.hasRef?.() ? BUSY_UNLESS_TIMERS : IDLE
    if (socket.connecting) return BUSY
    if (!(socket._handle?._parent ?? socket._handle)?.hasRef?.()) return IDLE // HTTP clients unref the sockets in their pools
    const isWaiting =
      socket._httpMessage || ofFetch.has(socket) || socket.secureConnecting || (expectsResponse && read === readBefore)
    return isWaiting ? BUSY : PERHAPS_BUSY
  })
}

function registerSockets(fromImport) {
  fromImport.around(Socket.prototype, 'connect', (usual, socket, args) => {
    if (isProbing() || running.getStore()?.isClosing) return refuseToConnect(socket) // see belongings.js
    noteConnect(socket)
    const result = usual.apply(socket, args)
    current()?.work?.pieces.delete(socket._handle) // that of a Unix socket looks like the pipe of a child process
    trackSocket(socket, false)
    return result
  })
  fromImport.around(Socket.prototype, 'write', (usual, socket, args) => {
    if (isProbing() && socket.remoteAddress && refuse(socket)) return false
    noteWrite(socket)
    trackSocket(socket, true)
    return usual.apply(socket, args)
  })
}

function register(wrappers, realm, guards, fromImport) {
  if (realm === globalThis) registerSockets(fromImport)
  // In Node.js 26, a job of Web Crypto has no callback, so it looks like a synchronous one.
  const subtle = realm === globalThis ? Object.getPrototypeOf(webcrypto.subtle) : {}
  for (const name of Object.keys(subtle))
    wrappers.around(subtle, name, (usual, self, args) => holding('crypto', usual.apply(self, args)))
  // These use other threads, and async_hooks does not see them.
  for (const name of realm.WebAssembly ? ['compile', 'instantiate'] : [])
    wrappers.around(realm.WebAssembly, name, (usual, _, args) => holding('WebAssembly', usual(...args)))
}

module.exports = { BUSY_UNLESS_TIMERS, Work, holding, open, register }
