'use strict'

// Takes the requests of the AWS SDK to sdk.js, and refuses those for AWS while no engine is open. The hook is on the prototypes of
// NodeHttpHandler and NodeHttp2Handler, so it also catches clients that exist already. A bundled SDK has classes of its own, and is caught when it connects.
// A second hook, on Client, tells faults.js about the calls of an explored test.

const { AsyncLocalStorage } = require('node:async_hooks')
const { Agent, createServer } = require('node:http')
const { Duplex } = require('node:stream')
const tls = require('node:tls')
const { USE_AWS, findAwsHost, isAwsHost, readTlsOptions } = require('./aws-hosts.js')
const { LambdaError } = require('../engine/errors.js')
const { askFake, isHttpFaked, isProbing, refuseToConnect } = require('./fakes.js')
const { packageOf } = require('../modules/packages.js')
const isolation = require('../process/isolation.js')
const printedFindings = require('../process/printed-findings.js')
const { relyOn } = require('../process/private-apis.js')
const { running } = require('../process/scope.js')
const { isMock } = require('../process/wrap.js')

const SENT = Symbol('lambdainvoke') // in the options of a request: what faults.js knows about its call

const classes = new Map() // to { name, wrap, isOfSandbox, hook }
let open = [] // the Sdk of each open engine, newest first

const leaving = new AsyncLocalStorage() // true for a request that sdk.js has decided to send to AWS

const isOwnEndpoint = (host, port) => isolation.isOwnEndpoint(`http://${host}:${port}`)

// A client has our endpoint if its code has read AWS_ENDPOINT_URL. It would otherwise have that of AWS.
const isForAws = ({ hostname, port }) => isAwsHost(hostname) || isOwnEndpoint(hostname, port)

// Takes the place of an Sdk while no engine is open.
const withoutEngine = {
  get isIntercepting() {
    return isolation.isInEffect()
  },

  async handle(request, options, usual, askFake) {
    if (!isForAws(request)) return usual()
    const faked = await askFake?.(request)
    if (faked) return faked
    const text =
      `a request${isAwsHost(request.hostname) ? ` for ${request.hostname}` : ''} was not sent to AWS, because this process has imported lambdainvoke, ` +
      `and no engine is open. Open an engine, give the client an endpoint, or set ${USE_AWS}=1 to use your account`
    printedFindings.add('refusal', text, text, false)
    throw new LambdaError('LI_E_NOTSUP', text)
  }
}

function findSdk(request) {
  const owner = request && open.length > 1 ? open.find(sdk => sdk.owns(request)) : undefined
  return running.getStore()?.driver.sdk ?? owner ?? open[0] ?? withoutEngine
}

const wrapHandle = usual =>
  function (request, options) {
    const sdk = findSdk(request)
    const send = (sent = request) => usual.call(this, sent, options)
    if (!sdk.isIntercepting) return send()
    return sdk.handle(request, options, send, isHttpFaked() ? sent => askFake(sent, () => send(sent)) : undefined)
  }

// The SDK passes the options of send() on to the request handler.
const wrapSend = usual =>
  function (command, ...rest) {
    const driver = running.getStore()?.driver
    if (!driver?.faults || !driver.sdk.isIntercepting || !command?.middlewareStack)
      return usual.call(this, command, ...rest)
    const [options, callback] = typeof rest[0] === 'function' ? [undefined, rest[0]] : rest
    return usual.call(this, command, { ...options, [SENT]: driver.faults.describe(this, command) }, callback)
  }

const HOOKS = [
  {
    file: /node-http-handler[\\/]dist-cjs[\\/]index\.js$/,
    exported: ['NodeHttpHandler', 'NodeHttp2Handler'],
    name: 'handle',
    wrap: wrapHandle
  },
  {
    file: /(smithy-client[\\/]dist-cjs|@smithy[\\/]core[\\/]dist-cjs[\\/]submodules[\\/]client)[\\/]index\.js$/,
    exported: ['Client'],
    name: 'send',
    wrap: wrapSend
  }
]

// A test's mock of the method is a fake transport, and stays in place.
function hook({ prototype }, entry) {
  const usual = prototype[entry.name]
  if (isMock(usual) || usual === entry.hook) return
  entry.hook = prototype[entry.name] = entry.wrap(usual)
}

// Is told of each CommonJS module, perhaps just before it is evaluated.
function noteModule(file, module, isOfSandbox) {
  const { exported, name, wrap } = (typeof file === 'string' && HOOKS.find(each => each.file.test(file))) || {}
  if (!exported) return
  queueMicrotask(() => {
    for (const Class of exported.map(each => module.exports?.[each])) {
      if (!Class || isMock(Class) || classes.has(Class)) continue
      const { name: owner, folder } = packageOf(file) ?? { name: 'the AWS SDK' }
      if (!relyOn(typeof Class.prototype?.[name] === 'function', `${Class.name}.prototype.${name}`, owner, folder))
        continue
      classes.set(Class, { name, wrap, isOfSandbox })
      hook(Class, classes.get(Class))
    }
  })
}

// The test may have removed a mock since the last engine.
function add(sdk) {
  open.unshift(sdk)
  classes.forEach((entry, Class) => hook(Class, entry))
}

function remove(sdk) {
  open = open.filter(other => other !== sdk)
}

// A test file of jest has ended, and may have left engines open.
function forgetSandbox() {
  open = []
  classes.forEach((entry, Class) => entry.isOfSandbox && classes.delete(Class))
}

// ---- connections to AWS

// One end of a connection in memory, with the methods of a socket that HTTP clients call.
class Connection extends Duplex {
  peer = undefined
  connecting = false

  _read() {}
  _write(chunk, encoding, done) {
    done(void this.peer?.push(chunk))
  }
  _final(done) {
    done(void this.peer?.push(null))
  }
  setTimeout() {
    return this
  }
  setNoDelay() {
    return this
  }
  setKeepAlive() {
    return this
  }
  ref() {
    return this
  }
  unref() {
    return this
  }
}

async function serve(sdk, scope, origin, incoming, outgoing) {
  const chunks = []
  for await (const chunk of incoming) chunks.push(chunk)
  const request = {
    ...origin,
    method: incoming.method,
    path: incoming.url,
    headers: incoming.headers,
    body: Buffer.concat(chunks)
  }
  const { response } = await running.run(scope, () => sdk.handle(request))
  response.body.pipe(outgoing.writeHead(response.statusCode, { ...response.headers, connection: 'close' }))
}

// origin has the protocol, the hostname and perhaps the port.
function connectInMemory(sdk, origin, { ALPNProtocols }) {
  const scope = running.getStore()
  const [client, server] = [new Connection(), new Connection()]
  Object.assign(client, { peer: server, encrypted: true, authorized: true, connecting: true })
  server.peer = client
  createServer((incoming, outgoing) =>
    serve(sdk, scope, origin, incoming, outgoing).catch(error => client.destroy(error))
  ).emit('connection', server)
  process.nextTick(() => {
    if (ALPNProtocols?.includes('h2') && !ALPNProtocols.includes('http/1.1')) {
      return client.destroy(
        new Error(
          `no HTTP/2 connection to ${origin.hostname} was opened. Give this client { requestHandler: engine.requestHandler }`
        )
      )
    }
    client.connecting = false
    client.emit('connect')
    client.emit('secureConnect')
  })
  return client
}

function connectTls(usual, self, args) {
  if (isProbing()) return refuseToConnect(new Connection())
  const sdk = findSdk()
  const options = readTlsOptions(args)
  const hostname = findAwsHost(options)
  if (!hostname || !sdk.isIntercepting || leaving.getStore()) return usual.apply(self, args)
  const connection = connectInMemory(sdk, { protocol: 'https:', hostname }, options)
  return typeof args.at(-1) === 'function' ? connection.once('secureConnect', args.at(-1)) : connection
}

function connectAgent(usual, self, args) {
  const { host: hostname, port } = args[0] ?? {}
  const sdk = findSdk()
  if (!isOwnEndpoint(hostname, port) || !sdk.isIntercepting || isProbing()) return usual.apply(self, args)
  return connectInMemory(sdk, { protocol: 'http:', hostname, port }, args[0])
}

// Calls send(), whose connections to AWS are real.
const sendToAws = send => leaving.run(true, send)

function register(wrappers, realm, guards, fromImport) {
  if (realm !== globalThis) return
  fromImport.around(tls, 'connect', connectTls)
  fromImport.around(Agent.prototype, 'createConnection', connectAgent)
}

module.exports = { SENT, add, forgetSandbox, isForAws, noteModule, register, remove, sendToAws }
