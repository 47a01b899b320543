'use strict'

// The global awslambda of AWS's runtime, with which a handler streams its response.

const { Writable } = require('node:stream')

const STREAMS = Symbol.for('aws.lambda.runtime.handler.streaming')

// send(chunk, contentType) takes each chunk.
class ResponseStream extends Writable {
  #send
  #type = 'application/octet-stream'

  constructor(send) {
    super()
    this.#send = send
  }

  setContentType(type) {
    this.#type = type
  }

  _write(chunk, encoding, done) {
    try {
      this.#send(chunk, this.#type)
    } catch (error) {
      return done(error)
    }
    done()
  }
}

const HttpResponseStream = {
  from(stream, metadata) {
    stream.setContentType('application/vnd.awslambda.http-integration-response')
    stream.write(JSON.stringify(metadata) + '\0'.repeat(8))
    return stream
  }
}

const isStreaming = handler => handler[STREAMS] === 'response'

// Resolves when the handler has returned and its stream has ended.
function callStreaming(handler, event, context, send) {
  const stream = new ResponseStream(send)
  const ended = new Promise((resolve, reject) => stream.on('finish', resolve).on('error', reject))
  return Promise.all([ended, (async () => handler(event, stream, context))()])
}

function install(realm) {
  realm.awslambda ??= {}
  realm.awslambda.streamifyResponse ??= handler => Object.assign(handler, { [STREAMS]: 'response' })
  realm.awslambda.HttpResponseStream ??= HttpResponseStream
}

module.exports = { callStreaming, install, isStreaming }
