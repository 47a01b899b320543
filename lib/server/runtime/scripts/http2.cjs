'use strict'
// The Kinesis client of the JavaScript SDK speaks only HTTP/2, and the server only HTTP/1.1. A connection to the server therefore goes to a
// small proxy inside the process, on an abstract socket. preload.cjs always loads node:http2, although that is a fifth of a cold start,
// because before Node.js 22.15 no hook in this thread sees an ES module import it.

const http2 = require('node:http2')
const Module = require('node:module')
const { hasPlaceholderKey, isKinesisHost } = require('./redirect.cjs')

const { connect } = http2
const SERVER = process.env.AWS_ENDPOINT_URL_LAMBDA
const NOT_PASSED = /^(:|host$|connection$|keep-alive$|transfer-encoding$)/
let socket

const plain = headers => Object.fromEntries(Object.entries(headers).filter(([name]) => !NOT_PASSED.test(name)))

function pass (request, response) {
  const host = isKinesisHost(request.authority) ? new URL(SERVER).host : request.headers.host ?? request.authority
  const options = { method: request.method, agent: false, headers: { host, ...plain(request.headers) } }
  const forward = reply => reply.pipe(response.writeHead(reply.statusCode, plain(reply.headers)))
  request.pipe(require('node:' + SERVER.split(':')[0]).request(SERVER + request.url, options, forward).on('error', error => response.destroy(error)))
}

function connectToProxy (to, options, ...more) {
  if (!socket) http2.createServer(pass).listen(socket = `\0lambdainvoke-${process.pid}${Math.random()}`).unref()
  return connect(to, { ...options, createConnection: () => require('node:net').connect(socket) }, ...more)
}

// Only a request shows its key, so the connection to AWS is opened by the first request that has another key than the placeholder.
function connectToKinesis (to, options, ...more) {
  const session = connectToProxy(to, options, ...more)
  const { request } = session
  let remote
  session.request = (headers, ...rest) => {
    if (hasPlaceholderKey(headers)) return request.call(session, headers, ...rest)
    remote ??= connect(to, options).on('error', error => session.destroy(error)).on('close', () => session.close())
    return remote.request(headers, ...rest)
  }
  for (const name of ['ref', 'unref']) {
    const original = session[name]
    session[name] = () => {
      remote?.[name]()
      original.call(session)
    }
  }
  return session.on('close', () => remote?.close())
}

function proxyHttp2 () {
  if (!SERVER) return
  http2.connect = (to, options, ...more) => {
    const isUrl = typeof to === 'string' || to instanceof URL
    if (!isUrl || typeof options === 'function') return connect(to, options, ...more)
    const { origin, host } = new URL(to)
    if (origin === new URL(SERVER).origin) return connectToProxy(to, options, ...more)
    return (isKinesisHost(host) ? connectToKinesis : connect)(to, options, ...more)
  }
  Module.syncBuiltinESMExports()
}

module.exports = { proxyHttp2 }
