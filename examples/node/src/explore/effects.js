'use strict'

// The faults of a handler's effects outside the AWS SDK: its HTTP requests, and whatever sideEffect() marks.
//
// There are two hooks, which exist only while a test is explored. The global fetch is wrapped from above, so that a stub or a mock is below
// the fault. Each request of node:http and node:https gets its socket through ClientRequest.prototype.onSocket, even if a mock supplies that socket.

const { AsyncLocalStorage } = require('node:async_hooks')
const { CRASH, DELAY, ERROR, LOST_RESPONSE, PAUSE, never } = require('./faults.js')
const { need, FUNCTION, TEXT } = require('../engine/options.js')
const {
  httpPatches: { hookClients },
  scope: { running }
} = require('../process/outer.js')

const fetching = new AsyncLocalStorage() // true below an announced fetch, which a mock may pass on to another client

const injected = (message, code) => Object.assign(new Error(`${message} (injected by lambdainvoke)`), { code })
const hangUp = () => injected('socket hang up', 'ECONNRESET')
const refusal = () => Object.assign(injected('connect ECONNREFUSED', 'ECONNREFUSED'), { syscall: 'connect' })

function findExplored() {
  const invocation = running.getStore()?.invocation
  return invocation?.driver.faults && !invocation.hasReturned ? invocation : undefined
}

// work() has the effect, and lose(result) returns the error for a lost response.
async function carryOut(invocation, fault, work, lose) {
  if (fault === DELAY || fault === PAUSE) await invocation.driver.faults.delay(invocation, fault)
  if (fault === LOST_RESPONSE) throw lose(await work())
  if (fault !== CRASH) return work()
  await Promise.allSettled([(async () => work())()])
  invocation.kill()
  return never()
}

async function sideEffect(name, work) {
  need('the name of a side effect', TEXT, name)
  need('a side effect', FUNCTION, work)
  const scope = running.getStore()
  if (scope?.driver.faults && scope.hasEnded) return never() // on AWS, its process would be gone
  const invocation = findExplored()
  if (!invocation) return work()
  const { addon, faults } = invocation.driver
  const possible = CRASH | ERROR | LOST_RESPONSE | faults.offerDelay(invocation)
  const fault = addon.announce(invocation.handle, name, faults.locate(), possible)
  if (fault === ERROR) throw injected(`${name} has failed`, 'ECONNREFUSED')
  return carryOut(invocation, fault, work, () => injected(`${name} has timed out`, 'ETIMEDOUT'))
}

// ---- HTTP

// faults.js announces the requests of the SDK, and others that are signed for AWS.
const isForAws = header => Boolean(header('amz-sdk-invocation-id')) || /^AWS4-/.test(header('authorization'))

function announceHttp(invocation, method, host, signal) {
  const { addon, faults } = invocation.driver
  const possible = CRASH | ERROR | LOST_RESPONSE | faults.offerDelay(invocation, signal)
  return addon.announceHttp(invocation.handle, method.toUpperCase(), host, faults.locate(), possible)
}

// Returns undefined for arguments that fetch will refuse, or that only a stub understands. Creating a Request would use up its body.
function readFetch(input, init) {
  try {
    const headers = new Headers(init?.headers ?? input.headers)
    const { hostname } = new URL(input.url ?? input)
    if (isForAws(name => headers.get(name))) return undefined
    return { method: String(init?.method ?? input.method ?? 'GET'), hostname, signal: init?.signal ?? input.signal }
  } catch {
    return undefined
  }
}

// An unread body would keep its connection busy. A copy is read, because a stub may return the same response again.
function loseFetch(response) {
  Promise.resolve()
    .then(() => response.clone().arrayBuffer())
    .catch(() => {})
  return new TypeError('fetch failed', { cause: hangUp() })
}

function onFetch(usual, self, args) {
  const invocation = !fetching.getStore() && findExplored()
  const request = invocation && readFetch(args[0], args[1])
  if (!request) return usual.apply(self, args)
  const fault = announceHttp(invocation, request.method, request.hostname, request.signal)
  if (fault === ERROR) return Promise.reject(new TypeError('fetch failed', { cause: refusal() }))
  const work = () => fetching.run(true, () => usual.apply(self, args))
  return fault ? carryOut(invocation, fault, work, loseFetch) : work()
}

// Resolves when the server has responded. From then on, the client sees no event of the request until that is released.
function withholdResponse(request) {
  const { emit } = request
  return new Promise((resolve, reject) => {
    request.emit = (event, ...args) => {
      if (event !== 'response' && event !== 'error') return emit.call(request, event, ...args)
      request.emit = () => true
      if (event === 'error') reject(args[0])
      else resolve(undefined)
      request.destroy()
      return true
    }
  })
}

// While it waits, the socket must not hold the clock, and nobody else listens for its errors.
async function giveSocketLate(invocation, socket, give) {
  let failure
  const keep = error => (failure = error)
  socket.on('error', keep).unref()
  await invocation.driver.faults.delay(invocation, DELAY)
  socket.ref()
  give(failure)
}

function onSocket(usual, request, args) {
  const [socket, failure] = args
  const invocation = !failure && !fetching.getStore() && findExplored()
  const isAnnounced = invocation && !isForAws(name => request.getHeader(name))
  const fault = isAnnounced ? announceHttp(invocation, request.method, request.host) : 0
  if (fault === ERROR) {
    const error = refusal()
    socket.on('error', () => {}) // a mock's socket emits it before the request listens
    request.destroy(error)
    return usual.call(request, socket, error)
  }
  if (fault === DELAY) return void giveSocketLate(invocation, socket, error => usual.call(request, socket, error))
  const { emit } = request
  if (fault)
    carryOut(invocation, fault, () => withholdResponse(request), hangUp).catch(error => {
      process.nextTick(() => emit.call(request, 'error', error))
      process.nextTick(() => emit.call(request, 'close'))
    })
  return usual.apply(request, args)
}

// Is repeated for each invocation, because the test may have replaced fetch since.
const hookHttp = () => hookClients(globalThis, onFetch, onSocket)

module.exports = { hookHttp, sideEffect }
