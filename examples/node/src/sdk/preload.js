'use strict'

// Refuses connections to AWS in the workers and Node.js child processes of a test. isolation.js names this file in their NODE_OPTIONS.
// AWS_ENDPOINT_URL is not enough for them, because the client of SQS sends a request to the host of its QueueUrl.

const { Socket } = require('node:net')
const { setImmediate } = require('node:timers')
const tls = require('node:tls')
const { HAS_PACKAGE, USE_AWS, findAwsHost, readTlsOptions } = require('./aws-hosts.js')

const { connect } = tls

tls.connect = function (...args) {
  const hostname = findAwsHost(readTlsOptions(args))
  if (!hostname || tls[HAS_PACKAGE] || process.env[USE_AWS] === '1') return connect.apply(this, args)
  const error = new Error(
    `a request for ${hostname} was not sent to AWS, because it comes from a worker or child process of a test that uses lambdainvoke. ` +
      `Give the client an endpoint, or set ${USE_AWS}=1 to use your account`
  )
  const socket = Object.assign(new Socket(), { connecting: true })
  setImmediate(() => socket.destroy(error)) // Node's HTTP client does not listen for errors yet
  return socket
}
