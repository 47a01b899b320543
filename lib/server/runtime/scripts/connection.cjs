'use strict'
// The connection of the built-in Node.js client to the Runtime API. It writes HTTP by hand, because node:http takes several times as long for
// a request, and because a handler's HTTP mocks and tracers should not see these requests.
//
// An extension may put a proxy in front of the Runtime API. So requests are not pipelined, and a closed connection is opened again.

const net = require('node:net')

const NEXT = 'GET /2018-06-01/runtime/invocation/next HTTP/1.1\r\nHost: localhost\r\n\r\n'

// One response, while it arrives.
class Response {
  #chunks = []
  #length = 0 // of the chunks
  #parts = [] // of a chunked body
  #needed = 0 // the length from which more can be parsed

  // Returns whether the response is complete.
  add (chunk) {
    this.#chunks.push(chunk)
    this.#length += chunk.length
    if (this.#length < this.#needed) return false
    if (!this.headers && !this.#readHeaders()) return false
    if (this.headers['transfer-encoding']) return this.#readChunks()
    this.#needed = Number(this.headers['content-length'] ?? (this.status === 204 ? 0 : Infinity))
    if (this.#length < this.#needed) return false
    this.body = this.#data()
    return true
  }

  // The connection was closed, which ends a body without a length. Returns whether the response is complete.
  end () {
    this.body = this.#data()
    return this.#needed === Infinity
  }

  #data () {
    return this.#chunks.length === 1 ? this.#chunks[0] : Buffer.concat(this.#chunks)
  }

  #keep (data) {
    this.#chunks = [data]
    this.#length = data.length
  }

  #readHeaders () {
    const data = this.#data()
    const end = data.indexOf('\r\n\r\n')
    if (end < 0) return false
    const [statusLine, ...lines] = data.utf8Slice(0, end).split('\r\n')
    this.status = Number(statusLine.slice(9, 12))
    this.headers = {}
    for (const line of lines) {
      const colon = line.indexOf(':')
      this.headers[line.slice(0, colon).toLowerCase()] = line.slice(colon + 1).trim()
    }
    this.#keep(data.subarray(end + 4))
    return true
  }

  #readChunks () {
    let data = this.#data()
    for (let end; (end = data.indexOf('\r\n')) >= 0;) {
      const size = parseInt(data.latin1Slice(0, end), 16)
      this.#needed = end + size + 4
      if (data.length < this.#needed) break
      if (size === 0) {
        this.body = Buffer.concat(this.#parts)
        return true
      }
      this.#parts.push(data.subarray(end + 2, end + 2 + size))
      data = data.subarray(this.#needed)
      this.#needed = 0
    }
    this.#keep(data)
    return false
  }
}

class Connection {
  #address = process.env.AWS_LAMBDA_RUNTIME_API.split(':')
  #socket = null
  #pending = null // the request that waits for its response
  #echo = '' // the header with the ID of the current attempt, by which the server tells a late result from that of a retry

  // The socket keeps the process alive only while a response is due, because the event loop must be able to run empty during an invocation.
  get socket () {
    if (this.#socket) return this.#socket
    const [host, port] = this.#address
    const socket = net.connect({ host, port, noDelay: true }).unref()
    const onClose = () => this.#socket === socket && this.#closed()
    this.#socket = socket.on('data', chunk => this.#receive(chunk)).on('error', () => {}).on('end', onClose).on('close', onClose)
    return socket
  }

  // The next request opens a new connection. No request may be pending.
  disconnect () {
    this.#socket?.destroy()
    this.#socket = null
  }

  #receive (chunk) {
    if (this.#pending?.response.add(chunk)) this.#deliver()
  }

  #deliver () {
    const { response, resolve } = this.#pending
    this.#pending = null
    this.#socket?.unref()
    resolve(response)
  }

  #closed () {
    const pending = this.#pending
    this.disconnect()
    if (!pending) return
    if (pending.response.end()) return this.#deliver()
    if (!pending.again || pending.response.headers) process.exit(1)
    this.#pending = { response: new Response(), resolve: pending.resolve }
    this.socket.ref().write(pending.again)
  }

  // Sends text that completes a request, and resolves to the response. If the connection turns out to be closed, `again` is sent on a new one.
  send (text, again) {
    this.socket.ref().write(text)
    return new Promise(resolve => { this.#pending = { response: new Response(), resolve, again } })
  }

  async next () {
    const event = await this.send(NEXT, NEXT)
    const id = event.headers['lambda-runtime-invocation-id']
    this.#echo = id ? `Lambda-Runtime-Invocation-Id: ${id}\r\n` : ''
    return event
  }

  postHead (path, headers) {
    return `POST /2018-06-01/runtime/${path} HTTP/1.1\r\nHost: localhost\r\n${this.#echo}${headers}\r\n\r\n`
  }

  // If the server refuses a result, it has told the caller.
  post (path, header, body) {
    const request = this.postHead(path, `${header}\r\nContent-Length: ${Buffer.byteLength(body)}`) + body
    return this.send(request, request)
  }
}

module.exports = { Connection }
