'use strict'
// Response streaming for the built-in Node.js client: the stream that a handler writes to, and what the global `awslambda` has for it.

const { Writable } = require('node:stream')
const { IS_LENIENT } = require('./notice.cjs')

const STREAMS = Symbol.for('aws.lambda.runtime.handler.streaming')
const HIGH_WATER_MARK = Symbol.for('aws.lambda.runtime.handler.streaming.highWaterMark')

class ResponseStream extends Writable {
  #connection
  #path
  #type = 'application/octet-stream'
  #hasBegun = false
  #response // a promise, once the last chunk is sent

  constructor (connection, requestId, handler) {
    super({ highWaterMark: handler[HIGH_WATER_MARK] })
    this.#connection = connection
    this.#path = `invocation/${requestId}/response`
  }

  setContentType (type) {
    if (this.#hasBegun) throw Object.assign(new Error('Cannot set content-type, too late.'), { name: 'Runtime.InvalidStreamingOperation' })
    require('node:http').validateHeaderValue('Content-Type', type)
    this.#type = type
  }

  write (chunk, ...more) {
    const isRefused = chunk === undefined || (chunk === null && !IS_LENIENT)
    if (isRefused) throw new TypeError(`Cannot read properties of ${chunk} (reading 'length')`) // AWS's message
    return super.write(typeof chunk === 'string' || chunk instanceof Uint8Array ? chunk : JSON.stringify(chunk), ...more)
  }

  #begin () {
    if (this.#hasBegun) return
    this.#hasBegun = true
    this.#connection.disconnect() // a proxy may be closing the connection, and a stream cannot be sent again
    this.#connection.socket.write(this.#connection.postHead(this.#path, `Content-Type: ${this.#type}\r\nLambda-Runtime-Function-Response-Mode: streaming\r\n` +
      'Transfer-Encoding: chunked\r\nTrailer: Lambda-Runtime-Function-Error-Type, Lambda-Runtime-Function-Error-Body'))
    this._onBeforeFirstWrite?.(chunk => this.#send(Buffer.from(chunk))) // libraries that copy HttpResponseStream.from rely on this name
  }

  #send (chunk, done) {
    this.#connection.socket.write(Buffer.concat([Buffer.from(chunk.length.toString(16) + '\r\n'), chunk, Buffer.from('\r\n')]), done)
  }

  _write (chunk, encoding, done) {
    if (this.#response) return done()
    this.#begin()
    if (chunk.length > 0) this.#send(chunk, done)
    else done()
  }

  _final (done) {
    this.finish().then(() => done())
  }

  // Ends the response unless it has ended. An error goes into the trailers.
  finish (errorType, document) {
    const trailers = document ? `Lambda-Runtime-Function-Error-Type: ${errorType}\r\nLambda-Runtime-Function-Error-Body: ${Buffer.from(document).toString('base64')}\r\n` : ''
    this.#begin()
    return (this.#response ??= this.#connection.send(`0\r\n${trailers}\r\n`))
  }
}

const globals = {
  streamifyResponse: (handler, options) => Object.assign(handler, { [STREAMS]: 'response', [HIGH_WATER_MARK]: options?.highWaterMark }),
  HttpResponseStream: {
    from (stream, metadata) {
      stream.setContentType('application/vnd.awslambda.http-integration-response')
      const prelude = JSON.stringify(metadata) + '\0'.repeat(8)
      stream._onBeforeFirstWrite = write => write(prelude)
      return stream
    }
  }
}

const isStreaming = handler => handler[STREAMS] === 'response'
const hasUnknownStreaming = handler => Boolean(handler[STREAMS]) && !isStreaming(handler)

module.exports = { ResponseStream, globals, hasUnknownStreaming, isStreaming }
