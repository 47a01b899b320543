'use strict'

// The worker of isolation.js. It is the AWS_ENDPOINT_URL of child processes and workers, and responds to each call with an error that no SDK retries.

const { createServer } = require('node:http')
const { workerData: port } = require('node:worker_threads')
const { USE_AWS } = require('./aws-hosts.js')

const CODE = 'NotImplemented'
const MESSAGE =
  'This call was not sent to AWS, because it comes from a test that uses lambdainvoke, and does not reach an engine. ' +
  `Set AWS_ENDPOINT_URL to an emulator, or set ${USE_AWS}=1 to use your account`

// An SDK shows the message only if it has the format of its service's protocol.
function formatError({ authorization = '', 'content-type': type = '' }) {
  const error = `<Error><Code>${CODE}</Code><Message>${MESSAGE}</Message></Error>`
  const service = authorization.split('/')[3]
  if (service === 's3') return ['text/xml', error]
  if (service === 'ec2') return ['text/xml', `<Response><Errors>${error}</Errors></Response>`]
  if (/urlencoded|xml/.test(type)) return ['text/xml', `<ErrorResponse>${error}</ErrorResponse>`]
  return ['application/json', JSON.stringify({ __type: CODE, message: MESSAGE })]
}

const server = createServer((request, response) => {
  const [type, body] = formatError(request.headers)
  response.writeHead(501, { 'content-type': type, 'x-amzn-errortype': CODE, connection: 'close' })
  request.resume().on('end', () => response.end(body))
})

function announce(number) {
  Atomics.store(port, 0, number)
  Atomics.notify(port, 0)
}

process.on('exit', () => announce(-1))
server.listen(0, '127.0.0.1', () => announce(/** @type {import('node:net').AddressInfo} */ (server.address()).port))
