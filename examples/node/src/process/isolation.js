'use strict'

// Hides the developer's AWS identity from the whole process, from the import of the package on. It changes the real environment variables, so that
// workers, exit hooks and child processes get them too. Their SDKs are sent to the endpoint of refusing-server.js, and
// those in Node.js get preload.js. patches.js calls it.

const childProcess = require('node:child_process')
const { devNull } = require('node:os')
const { join } = require('node:path')
const tls = require('node:tls')
const threads = require('node:worker_threads')
const { HAS_PACKAGE, OWN_ENDPOINT, USE_AWS } = require('../sdk/aws-hosts.js')
const { outside } = require('./scope.js')
const { Wrappers, findOptionsIndex } = require('./wrap.js')

const PLACEHOLDER = 'testing'
const START_MS = 60000 // for the server's thread
const CLOSED_PORT = 1
const PRELOAD = `--require ${JSON.stringify(join(__dirname, '../sdk/preload.js'))}`

const KEY = { AWS_ACCESS_KEY_ID: PLACEHOLDER, AWS_SECRET_ACCESS_KEY: PLACEHOLDER, AWS_SESSION_TOKEN: PLACEHOLDER }

// The other ways to an identity. undefined removes a variable.
const SOURCES = {
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
  BOTO_CONFIG: devNull,
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CREDENTIAL_FILE: undefined,
  AWS_SECURITY_TOKEN: undefined,
  AWS_ACCESS_KEY: undefined,
  AWS_SECRET_KEY: undefined,
  AMAZON_ACCESS_KEY_ID: undefined,
  AMAZON_SECRET_ACCESS_KEY: undefined,
  AMAZON_SESSION_TOKEN: undefined,
  AWS_CREDENTIAL_EXPIRATION: undefined,
  AWS_BEARER_TOKEN_BEDROCK: undefined,
  AWS_PROFILE: undefined,
  AWS_DEFAULT_PROFILE: undefined,
  AWS_WEB_IDENTITY_TOKEN_FILE: undefined,
  AWS_CONTAINER_AUTHORIZATION_TOKEN: undefined,
  AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: undefined,
  AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: undefined,
  AWS_CONTAINER_CREDENTIALS_FULL_URI: undefined
}

// With these, an SDK would ignore or reject our endpoint.
const ENDPOINT_OPTIONS = {
  AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: undefined,
  AWS_USE_FIPS_ENDPOINT: undefined,
  AWS_USE_DUALSTACK_ENDPOINT: undefined
}

const displaced = new Map() // by name: { before, value }
const askers = new Set() // those that have asked for the identity with useNetwork()
const DEPLOYED = Symbol() // asks for a function's runtime, whose handler may import sideEffect, until it opens an engine
let endpoint // the URL of the server

function readSwitch() {
  const text = process.env[USE_AWS] || '0'
  if (text !== '0' && text !== '1')
    process.stderr.write(`lambdainvoke: ${USE_AWS} must be 1 or 0, but is "${text}", so the tests do not use AWS\n`)
  return text === '1'
}

const isOff = readSwitch()
const isInEffect = () => !isOff && askers.size === 0

// The server has its own thread, so that it responds while the test waits in execSync. Node's permission model may refuse the thread.
function startServer() {
  const port = new Int32Array(new SharedArrayBuffer(4))
  const warn = ({ message }) =>
    process.emitWarning(`SDK calls of child processes fail without an explanation: ${message}`, 'LambdaInvokeWarning')
  try {
    const options = { workerData: port, env: {}, execArgv: [] }
    new threads.Worker(join(__dirname, '../sdk/refusing-server.js'), options).on('error', warn).unref()
    Atomics.wait(port, 0, 0, START_MS)
  } catch (error) {
    warn(error)
  }
  return `http://127.0.0.1:${port[0] > 0 ? port[0] : CLOSED_PORT}`
}

// An emulator may check its key.
function replaceKey({ AWS_ACCESS_KEY_ID: key, AWS_SESSION_TOKEN: token }) {
  if (!key || /^A[KS]IA.*(?<!EXAMPLE)$/.test(key)) return KEY
  const hasLeftOverToken = key !== PLACEHOLDER && token === PLACEHOLDER // the test has set its key after the import
  return hasLeftOverToken ? { AWS_SESSION_TOKEN: undefined } : {}
}

// The endpoint of a parent process is replaced, because that process may end first.
function replaceEndpoint(env) {
  const url = env.AWS_ENDPOINT_URL
  if (url && (url !== env[OWN_ENDPOINT] || url === endpoint)) return {}
  endpoint ??= startServer()
  return { AWS_ENDPOINT_URL: endpoint, [OWN_ENDPOINT]: endpoint, ...ENDPOINT_OPTIONS }
}

// The changes that isolate a set of environment variables.
const listChanges = env => (isOff ? {} : { ...replaceKey(env), ...SOURCES, ...replaceEndpoint(env) })

// Returns a value of NODE_OPTIONS.
const addPreload = (options = '') => (options.includes(PRELOAD) ? options : `${options} ${PRELOAD}`.trimStart())

function set(env, name, value) {
  if (value === undefined) delete env[name]
  else env[name] = value
}

// AWS_REGION is left to sdk.js, because it follows the engine. The SDK for JavaScript does not read AWS_DEFAULT_REGION, but those of children do.
function hideIn(env) {
  const region = env.AWS_REGION || env.AWS_DEFAULT_REGION ? {} : { AWS_DEFAULT_REGION: 'us-east-1' }
  for (const [name, value] of Object.entries({
    ...listChanges(env),
    ...region,
    NODE_OPTIONS: addPreload(env.NODE_OPTIONS)
  })) {
    if (env[name] === value) continue
    displaced.set(name, { before: env[name], value })
    set(env, name, value)
  }
}

// Under jest, a test file has a copy of the process's variables.
const variablesOf = realm => new Set([process.env, realm.process.env])

// Is repeated for each engine, because a test may have loaded a key since, as from a .env file.
function hide(realm) {
  if (isInEffect()) variablesOf(realm).forEach(hideIn)
}

function beginEngine(realm) {
  askers.delete(DEPLOYED)
  hide(realm)
}

// For each test file. The previous one of a jest worker may have left its engine open.
function begin(realm) {
  askers.clear()
  if (process.env.AWS_LAMBDA_RUNTIME_API) askers.add(DEPLOYED)
  hide(realm)
  for (const env of isOff ? variablesOf(realm) : [])
    if (env.AWS_ENDPOINT_URL === env[OWN_ENDPOINT]) delete env.AWS_ENDPOINT_URL // a parent's would refuse all calls
}

// Gives the process its identity until takeBack. A variable that the test has changed keeps its value.
function lend(realm, asker) {
  askers.add(asker)
  for (const env of variablesOf(realm))
    for (const [name, { before, value }] of displaced) if (env[name] === value) set(env, name, before)
}

function takeBack(realm, asker) {
  if (askers.delete(asker)) hide(realm)
}

// A child or a worker with variables of its own would find the profiles in the home folder. It gets those of these that it lacks.
function listDefaults() {
  if (!isInEffect()) return {}
  const all = { ...SOURCES, AWS_ENDPOINT_URL: endpoint, [OWN_ENDPOINT]: endpoint }
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined))
}

// Node reads NODE_OPTIONS for a worker only if it is given its variables.
function constructWorker(Worker, [file, options], target) {
  const given = options?.env ?? (isInEffect() ? outside(() => ({ ...process.env })) : undefined)
  const env = typeof given === 'object' ? { ...listDefaults(), ...given } : given
  return Reflect.construct(Worker, [file, { ...options, env }], target)
}

// These wrappers stay, and those of files.js go around them.
function wrapChildren() {
  const wrappers = new Wrappers()
  wrappers.around(childProcess.ChildProcess.prototype, 'spawn', (usual, self, [options]) => {
    const given = options?.envPairs
    if (!Array.isArray(given)) return usual.call(self, options)
    const lacking = Object.entries(listDefaults()).filter(([name]) => !given.some(pair => pair.startsWith(`${name}=`)))
    return usual.call(self, { ...options, envPairs: [...given, ...lacking.map(pair => pair.join('='))] })
  })
  for (const name of ['execSync', 'execFileSync', 'spawnSync']) {
    wrappers.around(childProcess, name, (usual, self, args) => {
      const i = findOptionsIndex(name, args)
      if (args[i]?.env) args[i] = { ...args[i], env: { ...listDefaults(), ...args[i].env } }
      return usual.apply(self, args)
    })
  }
  wrappers.apply()
}

wrapChildren()

function register(wrappers, realm, guards, fromImport) {
  if (realm !== globalThis) return
  tls[HAS_PACKAGE] = true
  fromImport.add(threads, 'Worker', Worker => new Proxy(Worker, { construct: constructWorker }))
}

const isOwnEndpoint = url => url !== undefined && url === endpoint

// Whether a variable is one that isolation sets or removes.
const isIdentityVariable = name => name in KEY || name in SOURCES || name === OWN_ENDPOINT

module.exports = {
  addPreload,
  begin,
  beginEngine,
  isIdentityVariable,
  isInEffect,
  isOff,
  isOwnEndpoint,
  lend,
  listChanges,
  register,
  takeBack
}
