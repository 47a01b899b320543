'use strict'
// The connection of the built-in Node.js client to the Runtime API. It writes HTTP by hand, because node:http takes several times as long for
// a request, and because a handler's HTTP mocks and tracers should not see these requests.

const net = require('node:net')

const NEXT = 'GET /2018-06-01/runtime/invocation/next HTTP/1.1\r\nHost: localhost\r\n\r\n'
const postHead = (path, headers) => `POST /2018-06-01/runtime/${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n\r\n`

// The body of a chunked response and its size on the wire, or null if it is incomplete. Only a proxy in an extension sends one.
function readChunked (data) {
  const chunks = []
  for (let at = 0, end; (end = data.indexOf('\r\n', at)) >= 0;) {
    const size = parseInt(data.latin1Slice(at, end), 16)
    at = end + size + 4
    if (at > data.length) break
    if (size === 0) return [Buffer.concat(chunks), at]
    chunks.push(data.subarray(end + 2, at - 2))
  }
  return null
}

class Connection {
  #waiting = [] // a callback for each response that is due
  #chunks = []
  #length = 0
  #needed = 0 // the bytes of the response that is arriving, once its headers are known

  constructor () {
    const [host, port] = process.env.AWS_LAMBDA_RUNTIME_API.split(':')
    this.socket = net.connect({ host, port, noDelay: true })
    this.socket.on('data', chunk => this.#receive(chunk)).on('error', () => {}).on('close', () => process.exit(1))
  }

  #receive (chunk) {
    this.#chunks.push(chunk)
    this.#length += chunk.length
    if (this.#length < this.#needed) return
    let data = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks)
    for (let size; data.length > 0 && (size = this.#deliver(data)) > 0;) data = data.subarray(size)
    this.#chunks = data.length > 0 ? [data] : []
    this.#length = data.length
  }

  // Returns the size of the first response in data, or 0 if it is incomplete.
  #deliver (data) {
    const start = data.indexOf('\r\n\r\n') + 4
    if (start < 4) return 0
    const lines = data.utf8Slice(0, start - 4).split('\r\n')
    const headers = {}
    for (let i = 1; i < lines.length; i++) {
      const colon = lines[i].indexOf(':')
      headers[lines[i].slice(0, colon).toLowerCase()] = lines[i].slice(colon + 1).trim()
    }
    const length = Number(headers['content-length'] ?? 0)
    const [body, size] = (headers['transfer-encoding'] ? readChunked(data.subarray(start)) : [data.subarray(start, start + length), length]) ?? []
    this.#needed = body ? start + size : data.length + 1
    if (data.length < this.#needed) return 0
    this.#needed = 0
    this.#waiting.shift()({ isOk: lines[0][9] === '2', headers, body })
    if (this.#waiting.length === 0) this.socket.unref() // the event loop must be able to run empty during an invocation
    return start + size
  }

  // Sends text that completes a request, and resolves to the response.
  send (text) {
    this.socket.ref().write(text)
    return new Promise(resolve => this.#waiting.push(resolve))
  }

  next () {
    return this.send(NEXT)
  }

  post (path, header, body) {
    return this.send(postHead(path, `${header}\r\nContent-Length: ${Buffer.byteLength(body)}`) + body)
  }

  // A result and the request for the next event go out in one write, which saves a round trip.
  postAndNext (path, header, body) {
    this.#waiting.push(() => {}) // the server has told the caller if it refuses a result
    return this.send(postHead(path, `${header}\r\nContent-Length: ${Buffer.byteLength(body)}`) + body + NEXT)
  }
}

module.exports = { Connection, postHead }
