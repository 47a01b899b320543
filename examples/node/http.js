'use strict'

// Requests to an API or a function URL, as app.http sends them.

const { toBuffer } = require('./api.js')
const { LambdaError, write } = require('./errors.js')
const { hide, listOf } = require('./names.js')
const { checked } = require('./options.js')

const pairsOf = object =>
  Object.entries(object).flatMap(([name, values]) => [values].flat().map(value => [name, String(value)]))

class Response {
  constructor({ status, headers, body }) {
    const joined = new Map()
    for (const [name, value] of headers)
      joined.set(name.toLowerCase(), [...(joined.get(name.toLowerCase()) ?? []), value])
    const lower = name => (typeof name === 'string' && joined.has(name.toLowerCase()) ? name.toLowerCase() : name)
    this.status = status
    this.headers = new Proxy(Object.fromEntries([...joined].map(([name, values]) => [name, values.join(', ')])), {
      get: (all, name) => all[lower(name)],
      has: (all, name) => lower(name) in all
    })
    this.text = body.toString()
    hide(this, { body, cookies: joined.get('set-cookie') ?? [] })
  }

  json() {
    try {
      return JSON.parse(this.text)
    } catch {
      throw new LambdaError(
        'LI_E_JSON',
        `the response with status ${this.status} is not JSON: ${JSON.stringify(this.text.slice(0, 200))}`
      )
    }
  }
}

class Http {
  #engine
  #prefixOf

  // prefixOf(method, path) returns what the library's API needs before the path.
  constructor(engine, prefixOf) {
    this.#engine = engine
    this.#prefixOf = prefixOf
  }

  async request(method, path, options = {}) {
    const { json, body, headers = {}, query = {} } = checked('request', options)
    if (typeof method !== 'string' || !/^[a-z]+$/i.test(method))
      throw new TypeError(`the method must be a word such as 'GET', but is ${method}`)
    if (typeof path !== 'string' || !path.startsWith('/'))
      throw new TypeError(`the path must begin with /, but is ${path}`)
    if (json !== undefined && body !== undefined) throw new TypeError('a request takes json or body, but not both')
    const bytes = toBuffer(json === undefined ? body : write(json, 'json'))
    const search = pairsOf(query)
      .map(pair => pair.map(encodeURIComponent).join('='))
      .join('&')
    const target = path.replace(/[^!-~]+/g, encodeURI) + (search && (path.includes('?') ? '&' : '?') + search)
    const type = json !== undefined ? 'application/json' : typeof body === 'string' ? 'text/plain' : undefined
    const defaults = {
      'user-agent': 'lambdainvoke',
      ...(type && { 'content-type': type }),
      ...(bytes.length > 0 && { 'content-length': bytes.length })
    }
    for (const name of Object.keys(headers)) delete defaults[name.toLowerCase()]
    const prefix = this.#prefixOf(method.toUpperCase(), path.split('?')[0])
    this.#engine._watch()
    return new Response(
      await this.#engine._api.request(
        method.toUpperCase(),
        prefix.replace(/\/$/, '') + target,
        pairsOf({ ...defaults, ...headers }),
        bytes
      )
    )
  }
}

for (const method of ['get', 'post', 'put', 'patch', 'delete', 'head', 'options']) {
  Http.prototype[method] = function (path, options) {
    return this.request(method, path, options)
  }
}

// How well a route such as "GET /orders/{id}" fits a request: 0 if it does not, and more for a more specific route.
function fit(route, method, path) {
  if (route === '$default') return 1
  const [routeMethod, pattern = ''] = route.split(' ')
  const [wanted, given] = [pattern, path].map(text => text.split('/').filter(Boolean))
  const isGreedy = wanted.at(-1)?.endsWith('+}')
  if (isGreedy ? given.length < wanted.length : given.length !== wanted.length) return 0
  if (!wanted.every((part, i) => part.startsWith('{') || part === given[i])) return 0
  if (routeMethod === method || routeMethod === 'ANY') return isGreedy ? 3 : 4
  return method === 'OPTIONS' ? 2 : 0 // a preflight request has no route of its own
}

// apis is a Map by logical ID. With a single API, that API itself responds to a path that it does not have.
function chooseApi(apis, method, path) {
  if (apis.size === 0)
    throw new LambdaError('LI_E_NOT_FOUND', 'the template has no API. For a function URL, use app.functions.NAME.http')
  const fits = [...apis].map(([id, api]) => ({
    id,
    api,
    fit: Math.max(0, ...api.routes.map(route => fit(route, method, path)))
  }))
  const best = Math.max(...fits.map(each => each.fit))
  const found = fits.filter(each => each.fit === best)
  if (found.length === 1) return found[0].api
  if (best > 0)
    throw new LambdaError(
      'LI_E_CONFLICT',
      `several APIs have ${method} ${path}. Use ${found.map(({ id }) => `app.apis.${id}`).join(' or ')}`
    )
  throw new LambdaError(
    'LI_E_NOT_FOUND',
    `no API has ${method} ${path}. Routes: ${listOf([...apis.values()].flatMap(api => api.routes))}`
  )
}

module.exports = { Http, chooseApi }
