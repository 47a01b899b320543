'use strict'
// Sends a request for an AWS host to the local endpoint if it is signed with the placeholder key, which AWS would refuse. Requests with
// another key or without a signature stay as they are, with a warning. There are two exceptions: Cognito's unsigned operations if the project
// has a user pool, and the public keys of a pool that the emulator has. _lambdainvoke_redirect.py has the same rules for Python.
//
// preload.cjs loads this file. It also works alone, with `node --require`, so it must require no other script. It reads
// LAMBDAINVOKE_PLACEHOLDER_KEY, AWS_ENDPOINT_URL and AWS_ENDPOINT_URL_<SERVICE>. The launcher also sets _LAMBDAINVOKE_IS_BUILD.

const http = require('node:http')
const https = require('node:https')
const Module = require('node:module')
const { urlToHttpOptions } = require('node:url')

const KEY = process.env.LAMBDAINVOKE_PLACEHOLDER_KEY
const AWS_HOST = /\.(amazonaws\.com(\.cn)?|api\.aws)(:443)?$/i
const BUCKET_IN_HOST = /^(.+)\.s3(?!-control)[.-]/

// ---- the rule

// Returns the service for which the placeholder key has signed a request, if it has. Only S3 still has signatures without a scope.
function findSignedService (authorization, path = '') {
  const query = new URLSearchParams(path.split('?')[1])
  const scope = /Credential=([^,\s]+)/.exec(authorization)?.[1] ?? query.get('X-Amz-Credential')
  if (scope) return scope.startsWith(`${KEY}/`) ? scope.split('/')[3] : undefined
  const key = /^AWS ([^:]+):/.exec(authorization)?.[1] ?? query.get('AWSAccessKeyId')
  return key === KEY ? 's3' : undefined
}

const POOL_DOCUMENT = /^cognito-idp\.[\w-]+\.amazonaws\.com(?::443)?\/([\w-]+)\/\.well-known\//
const PROBE = 'const url = process.argv[1]; require(url.split(":")[0]).get(url, ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1))'
const PROBE_TIMEOUT_MS = 10000
const MAX_POOLS = 100
const localPools = new Set()

// Returns Cognito's service name if a request is for a public document of one of the emulator's pools. A child process asks the emulator,
// because http.request cannot wait. It does not ask for the keys themselves, which moto has for any pool.
function findPoolService (host, path) {
  const pool = POOL_DOCUMENT.exec(host + path)?.[1]
  const service = 'cognito_identity_provider'
  const probe = pool && findLocal(service, host, `/${pool}/.well-known/openid-configuration`)
  if (!probe) return undefined
  if (!localPools.has(pool)) {
    const options = { env: { ...process.env, NODE_OPTIONS: '' }, stdio: 'ignore', timeout: PROBE_TIMEOUT_MS }
    const { status } = require('node:child_process').spawnSync(process.execPath, ['-e', PROBE, probe.url], options)
    if (status !== 0) return undefined // the emulator may only be down or slow, so it is asked again next time
    if (localPools.size >= MAX_POOLS) localPools.clear()
    localPools.add(pool)
  }
  return service
}

const COGNITO_HOST = /^cognito-(idp|identity)(-fips)?\./i
const USER_POOL_MARK = `${__dirname}/has-user-pool` // the server's scratch.c creates it, maybe after this process has started

// SignUp, InitiateAuth, GetId and the like have no signature, and carry a password, a code or a token.
function findUnsignedService (authorization, host, path) {
  const name = COGNITO_HOST.exec(host)?.[1].toLowerCase()
  if (!name || authorization || path !== '/' || !require('node:fs').existsSync(USER_POOL_MARK)) return undefined
  return name === 'idp' ? 'cognito_identity_provider' : 'cognito_identity'
}

function findService (authorization, host, path) {
  return findSignedService(authorization, path) ?? findUnsignedService(authorization, host, path) ?? findPoolService(host, path)
}

// Returns the local endpoint that replaces a host, and the path there. The path stays text, because URL would remove "../" from an S3 key.
function findLocal (service, host, path) {
  if (!service || !AWS_HOST.test(host)) return undefined
  const url = process.env[`AWS_ENDPOINT_URL_${service.toUpperCase()}`] || process.env.AWS_ENDPOINT_URL
  if (!url) return undefined
  const endpoint = new URL(url)
  if (AWS_HOST.test(endpoint.host)) return undefined
  const bucket = service === 's3' && BUCKET_IN_HOST.exec(host)?.[1]
  const prefix = endpoint.pathname.replace(/\/$/, '') + (bucket ? `/${bucket}` : '')
  return { endpoint, path: prefix + path, url: endpoint.origin + prefix + path }
}

const findAuthorization = headers => Object.entries(headers ?? {}).find(([name]) => name.toLowerCase() === 'authorization')?.[1]
const withoutHost = headers => Object.fromEntries(Object.entries(headers ?? {}).filter(([name]) => name.toLowerCase() !== 'host'))
const hasPlaceholderKey = headers => findSignedService(findAuthorization(headers)) !== undefined

// A framework's plugin may have a key from elsewhere. Presigned URLs pass, because registries redirect downloads to them.
function refuseInBuild (host, authorization) {
  if (!process.env._LAMBDAINVOKE_IS_BUILD || !AWS_HOST.test(host) || !/^AWS/.test(authorization)) return
  throw new Error(`lambdainvoke dev has refused the build's signed request for ${host}. To call AWS, pass --aws-credentials and no emulator`)
}

// ---- requests

// The arguments of http.request are a URL, options, or both.
function readOptions ([first, second]) {
  if (typeof first !== 'string' && !(first instanceof URL)) return first ?? {}
  return { ...urlToHttpOptions(new URL(first)), ...second }
}

// name is "request" or "get". The caller's agent is left out, because it may be for another protocol or lead to a proxy.
function redirectHttp (name) {
  const originals = { 'http:': http[name], 'https:': https[name] }
  for (const client of [http, https]) {
    const original = client[name]
    client[name] = function (...args) {
      const options = readOptions(args)
      const host = options.hostname || options.host
      const path = options.path || '/'
      const local = AWS_HOST.test(host) && findLocal(findService(findAuthorization(options.headers), host, path), host, path)
      if (!local) {
        refuseInBuild(host, findAuthorization(options.headers))
        return original.apply(this, args)
      }
      const { method, signal, timeout } = options
      const redirected = { method, signal, timeout, path: local.path, headers: withoutHost(options.headers) }
      return originals[local.endpoint.protocol](local.endpoint, redirected, args.find(each => typeof each === 'function'))
    }
  }
}

function findLocalOfFetch (input, init) {
  try {
    const url = new URL(input.url ?? input)
    if (!AWS_HOST.test(url.host)) return undefined
    const path = url.pathname + url.search
    const authorization = new Headers(init?.headers ?? input.headers).get('authorization')
    return findLocal(findService(authorization, url.host, path), url.host, path)
  } catch {
    return undefined // fetch reports its own invalid arguments
  }
}

function redirectFetch () {
  const original = globalThis.fetch
  if (!original) return
  globalThis.fetch = function fetch (input, init) {
    const local = findLocalOfFetch(input, init)
    if (!local) return original(input, init)
    return original(local.url, input.url ? new Request(input, init) : init)
  }
}

// ---- what is not redirected

const WARNED_HOST = /\.(amazonaws\.com(\.cn)?|api\.aws|on\.aws|amazoncognito\.com)\.?$/i

// Every client connects through a socket, whatever its protocol. Behind a proxy, it names the host only for TLS. The server prints each
// text once.
function warnOfCallsToAws (notify) {
  if (!KEY) return
  function watch (prototype, name, findHost) {
    const original = prototype[name]
    prototype[name] = function (...args) {
      const host = findHost(...args.flat()) // net.connect passes its arguments as an array
      if (typeof host === 'string' && WARNED_HOST.test(host)) {
        notify('warning', `${process.env.AWS_LAMBDA_FUNCTION_NAME} connects to real AWS, at ${JSON.stringify(host)}. ` +
          'To keep the call local, give its client the value of AWS_ENDPOINT_URL as the endpoint')
      }
      return original.apply(this, args)
    }
  }
  watch(require('node:net').Socket.prototype, 'connect', (options, host) => options?.host ?? host)
  watch(require('node:tls').TLSSocket.prototype, 'setServername', host => host)
}

// ---- presigned URLs, which other programs use. Their signature includes the host, so the SDK must sign for the local one.

function redirectSdk2 (loaded) {
  const S3 = loaded.exports
  for (const name of ['getSignedUrl', 'createPresignedPost']) {
    const original = S3.prototype?.[name]
    if (!original) continue
    S3.prototype[name] = function (...args) {
      const local = this.config.credentials?.accessKeyId === KEY && findLocal('s3', this.endpoint.host, '')
      if (!local) return original.apply(this, args)
      const client = Object.create(this)
      client.config = Object.assign(Object.create(this.config), { s3ForcePathStyle: true, useAccelerateEndpoint: false })
      client.setEndpoint(local.url)
      return original.apply(client, args)
    }
  }
}

// Only the first signature shows which key the presigner has.
function redirectPresigner (loaded) {
  const prototype = loaded.exports.S3RequestPresigner?.prototype
  if (!prototype) return
  const original = prototype.presign
  prototype.presign = async function (request, ...more) {
    const signed = await original.call(this, request, ...more)
    const local = signed.query?.['X-Amz-Credential']?.startsWith(`${KEY}/`) && findLocal('s3', request.hostname, request.path)
    if (!local) return signed
    const { protocol, host, hostname, port } = local.endpoint
    const headers = { ...withoutHost(request.headers), host }
    return original.call(this, { ...request, protocol, hostname, port: Number(port) || undefined, path: local.path, headers }, ...more)
  }
}

// The signature of a form does not include the host.
function redirectPresignedPost (loaded) {
  const original = loaded.exports.createPresignedPost
  async function createPresignedPost (...args) {
    const post = await original(...args)
    const { host, pathname } = new URL(post.url)
    const local = post.fields['X-Amz-Credential'].startsWith(`${KEY}/`) && findLocal('s3', host, pathname)
    return local ? { ...post, url: local.url } : post
  }
  loaded.exports = { ...loaded.exports, createPresignedPost }
}

const PRESIGNERS = [
  [/\/aws-sdk\/clients\/s3\.js$/, redirectSdk2],
  [/\/@aws-sdk\/s3-request-presigner\/dist[-/]cjs\/index\.js$/, redirectPresigner],
  [/\/@aws-sdk\/s3-presigned-post\/dist[-/]cjs\/index\.js$/, redirectPresignedPost]
]

// A presigner inside a bundle is not seen here.
function watchPresigners () {
  const compile = Module.prototype._compile
  Module.prototype._compile = function (source, file, ...more) {
    const result = compile.call(this, source, file, ...more)
    for (const [pattern, redirect] of PRESIGNERS) {
      if (pattern.test(file)) redirect(this)
    }
    return result
  }
}

if (KEY) {
  redirectHttp('request')
  redirectHttp('get')
  redirectFetch()
  watchPresigners()
  Module.syncBuiltinESMExports()
}

const isKinesisHost = host => Boolean(KEY) && AWS_HOST.test(host) && /\bkinesis\b/.test(host)

module.exports = { hasPlaceholderKey, isKinesisHost, warnOfCallsToAws }
