'use strict'
// Warns about work that a handler leaves unfinished, which is late or lost because the execution environment is then frozen. client.cjs calls it.
//
// A socket is no sign of such work, because connection pools keep theirs open, and reconnect by themselves. So this looks only for what the
// invocation has started: timers that keep the process alive, and HTTP requests that have no response yet.

const { subscribe } = require('node:diagnostics_channel')
const { IS_LENIENT, notify } = require('./notice.cjs')

const requests = new Set() // of this invocation, without a response
let isWatching = !IS_LENIENT && !process.env.AWS_LAMBDA_MAX_CONCURRENCY
let hasReturned = false
let timersBefore = 0

const countTimers = () => process.getActiveResourcesInfo?.().filter(type => type === 'Timeout').length ?? 0

// An internal extension delays the freeze, which is AWS's way to do work after the response.
function onRequest ({ request }) {
  if (request.path?.startsWith('/2020-01-01/extension/')) isWatching = false
  if (isWatching) requests.add(request)
}

// A local service may respond before the check, but one on AWS would not.
function onResponse ({ request }) {
  if (!hasReturned) requests.delete(request)
}

function beginInvocation () {
  if (!isWatching) return
  requests.clear()
  hasReturned = false
  timersBefore = countTimers()
}

// A request of node:http that has failed or was aborted is destroyed, but its socket is so first. One of fetch is marked as aborted.
function handlerReturned () {
  hasReturned = true
  for (const request of requests) if (request.destroyed || request.socket?.destroyed || request.aborted) requests.delete(request)
}

// Call it after the response is sent. Until then, Node.js may still list a timer that the handler has awaited.
function endInvocation () {
  if (!isWatching) return
  if (!hasReturned) handlerReturned()
  if (requests.size === 0 && countTimers() <= timersBefore) return
  isWatching = false
  requests.clear()
  notify('warning', `${process.env.AWS_LAMBDA_FUNCTION_NAME}: the handler returned while a timer or an HTTP request was pending. ` +
    'As on AWS, the execution environment is frozen until the next invocation, so that work is late or lost. Await it, or cancel it. ' +
    'To let it run here anyway, start lambdainvoked with --lenient')
}

if (isWatching) {
  subscribe('http.client.request.start', onRequest)
  subscribe('http.client.response.finish', onResponse)
  subscribe('undici:request:create', onRequest)
  subscribe('undici:request:headers', onResponse)
  subscribe('undici:request:error', onResponse)
}

module.exports = { beginInvocation, endInvocation, handlerReturned }
