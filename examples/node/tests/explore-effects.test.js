// The faults of HTTP requests and of sideEffect(), and a handler's random values. nock and msw change node:http, so their tests come last.
'use strict'

const assert = require('node:assert/strict')
const crypto = require('node:crypto')
const http = require('node:http')
const { createRequire } = require('node:module')
const { describe, mock, test } = require('node:test')
const { promisify } = require('node:util')
const { explore, sideEffect } = require('lambdainvoke')
const { createTable, put, serve, testBugAndFix } = require('./explore-shop.js')

const { LIBRARIES } = process.env
const WITH_LIBRARIES = { skip: !LIBRARIES && 'LIBRARIES is not set: make all-deps' }
const library = name => createRequire(`${LIBRARIES}/`)(name)

// ---- HTTP. A client posts to a URL. A server calls charge(key) for each request, and resolves to its URL.

const CLIENTS = {
  fetch: (url, key) => fetch(url, { method: 'post', headers: { key }, body: 'x' }).then(response => response.text()),
  http: (url, key) =>
    new Promise((resolve, reject) => {
      const request = http.request(url, { method: 'POST', headers: { key } }, response => resolve(response.toArray()))
      request.on('error', reject).end('x')
    }),
  ...(LIBRARIES && {
    axios: (url, key) => library('axios').post(url, 'x', { headers: { key }, proxy: false, timeout: 200 })
  })
}

const MOCKED = 'http://127.0.0.1:1/' // the mocks answer every request, and open no socket

const SERVERS = {
  'a server': (scenario, charge) => serve(scenario, request => charge(request.headers.key)),
  'a stub'({ onTestFinished }, charge) {
    const stub = mock.method(globalThis, 'fetch', async (url, { headers }) => Response.json(charge(headers.key)))
    onTestFinished(() => stub.mock.restore())
    return MOCKED
  },
  nock({ onTestFinished }, charge) {
    const nock = require('nock')
    if (!nock.isActive()) nock.activate()
    onTestFinished(() => nock.cleanAll() && nock.restore())
    nock(MOCKED)
      .persist()
      .post('/')
      .reply(function () {
        return [200, String(charge(this.req.headers.key))]
      })
    return MOCKED
  },
  msw({ onTestFinished }, charge) {
    const respond = ({ request }) => Response.json(charge(request.headers.get('key')))
    const server = library('msw/node').setupServer(library('msw').http.post(MOCKED, respond))
    server.listen({ onUnhandledRequest: 'error' })
    onTestFinished(() => server.close())
    return MOCKED
  }
}

function testHttp(serverName, clientName) {
  test(`${clientName} with ${serverName}: a request takes effect before a crash or a lost response, after a delay, and not if it is refused`, async () => {
    const seen = []
    async function body(scenario) {
      const { engine } = scenario
      const times = []
      const url = await SERVERS[serverName](scenario, () => times.push(engine.now.getTime() % 60000))
      const f = engine.function(
        'pay',
        () =>
          CLIENTS[clientName](url, 'k').then(
            () => 'paid',
            error => (error.cause ?? error).code
          ),
        { retries: 0 }
      )
      f.send()
      await engine.settle()
      const [{ result, error, log }] = f.runs
      seen.push(`${times} ${error?.errorType ?? result}${log}`)
    }
    await explore(body, { only: ['http_crash', 'http_delay', 'http_error', 'lost_response'] })
    assert.deepEqual(seen.sort(), [' ECONNREFUSED', '0 ECONNRESET', '0 Runtime.ExitError', '0 paid', '500 paid'])
  })
}

for (const client of Object.keys(CLIENTS)) {
  testHttp('a server', client)
  testBugAndFix(
    `a payment with ${client}`,
    /gets no response to its call POST 127.0.0.1/,
    async (scenario, isFixed) => {
      const charges = new Set()
      const url = await SERVERS['a server'](scenario, key => charges.add(key).size)
      const pay = attempt => CLIENTS[client](url, isFixed ? 'order' : attempt)
      await scenario.engine
        .function('pay', () =>
          pay('1')
            .catch(() => pay('2'))
            .then(() => {})
        )
        .invoke()
      assert.equal(charges.size, 1)
    }
  )
}
testHttp('a stub', 'fetch')

test("reads, the SDK's requests and the test's are not announced, and the hooks are removed", async () => {
  const hooked = () => [fetch, http.ClientRequest.prototype.onSocket]
  const before = hooked()
  async function body(scenario) {
    await createTable(scenario)
    const url = await serve(scenario, () => 1)
    const handler = () =>
      fetch(url)
        .then(response => response.text())
        .then(() => put('a'))
    scenario.engine.function('f', handler).send()
    await scenario.engine.settle()
    for (const client of Object.values(CLIENTS)) await client(url, 'k')
  }
  assert.equal(
    (await explore(body, { only: ['http_crash', 'http_delay', 'http_error', 'lost_response'] })).nScenarios,
    1
  )
  assert.deepEqual(hooked(), before)
})

// ---- sideEffect

test('a side effect may fail before or after it takes effect, crash, or be late', async () => {
  const seen = []
  async function body({ engine }) {
    const times = []
    const insert = () => sideEffect('sql INSERT', () => times.push(Date.now() % 60000)).catch(error => error.code)
    const f = engine.function('f', insert, { retries: 0 })
    f.send()
    await engine.settle()
    seen.push(`${times} ${f.runs[0].error?.errorType ?? f.runs[0].result}`)
  }
  await explore(body, { skip: 'duplicate' })
  assert.deepEqual([...new Set(seen)].sort(), [' ECONNREFUSED', '0 1', '0 ETIMEDOUT', '0 Runtime.ExitError', '500 1'])
})

test('outside an explored handler, sideEffect only calls its function', async () => {
  assert.equal(await sideEffect('mail', () => 7), 7)
  await assert.rejects(
    sideEffect('mail', () => Promise.reject(new Error('full'))),
    /full/
  )
  await assert.rejects(
    sideEffect(() => 7),
    /the name of a side effect is a string/
  )
})

test('a narrowed finding does not hide another call or failure', async () => {
  async function body({ engine }) {
    const n = { logs: 0, charges: 0 }
    async function handler() {
      await sideEffect('write', () => n.logs++)
      await sideEffect('write', () => n.charges++)
    }
    engine.function('f', handler).send()
    await engine.settle()
    assert.equal(n.charges, 1, 'charged twice')
    assert.equal(n.logs, 1, 'logged twice')
  }
  const search = accept => explore(body, { only: 'crash', accept })
  const [, byLine] = (await search('crash: f: write')).text.match(/To narrow it, accept "(.*)"/)
  for (const harmless of [byLine, 'crash: f: write => logged']) {
    const { message, findings } = await search(harmless).catch(error => error)
    assert.match(message, /^charged twice/)
    assert.match((await search([harmless, ...findings])).text, /with an accepted finding.$/)
  }
})

// ---- random values

// Resolves to the handler's result in the first run of two scenarios.
async function drawTwice(handler) {
  const seen = []
  async function body({ engine }) {
    const f = engine.function('f', async () => sideEffect('nothing', () => {}).then(handler))
    f.send()
    await engine.settle()
    seen.push(f.runs[0].result)
  }
  await explore(body, { only: 'delay', scenarios: 2 })
  assert.equal(seen.length, 2)
  return seen
}

test("a handler's random values repeat, and have their usual form", async () => {
  const imported = await import('node:crypto')
  const hex = view => Buffer.from(view.buffer, view.byteOffset, view.byteLength).toString('hex')
  const [first, second] = await drawTwice(async () => [
    crypto.randomUUID(),
    imported.randomUUID(),
    globalThis.crypto.randomUUID(),
    hex(crypto.randomFillSync(new Uint32Array(4), 1, 2)),
    crypto.randomInt(-9, -7),
    await promisify(crypto.randomInt)(2 ** 40),
    hex(crypto.randomBytes(8)),
    hex(await promisify(crypto.randomBytes)(8)),
    hex(await promisify(crypto.randomFill)(Buffer.alloc(8))),
    hex(crypto.getRandomValues(new Uint16Array(4))),
    hex(globalThis.crypto.getRandomValues(new Uint8Array(8)))
  ])
  assert.deepEqual([second, new Set(first).size], [first, first.length])
  assert.match(first[0], /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/)
  assert.match(first[3], /^0{8}(?!0{8})[\da-f]{8}(?!0{8})[\da-f]{8}0{8}$/)
  assert.ok([-9, -8].includes(first[4]))
})

test('uuid repeats its values, and other libraries keep real ones', WITH_LIBRARIES, async () => {
  const uuid = await import(createRequire(`${LIBRARIES}/`).resolve('uuid'))
  const { UUID } = library('bson')
  const [first, second] = await drawTwice(() => [uuid.v4(), uuid.v4({}), String(new UUID())])
  assert.deepEqual(
    first.map((id, i) => id === second[i]),
    [true, true, false]
  )
})

test('if repeated values collide with those of an earlier test, the search uses real ones', async () => {
  const ids = new Set()
  async function body({ engine }) {
    const f = engine.function('f', () => crypto.randomUUID())
    f.send()
    await engine.settle()
    assert.ok(!ids.has(f.runs[0].result))
    ids.add(f.runs[0].result)
  }
  for (let i = 0; i < 2; i++) assert.equal((await explore(body)).verdict, 'passes')
})

// ---- mocks

for (const client of Object.keys(CLIENTS)) testHttp('nock', client)
describe('msw', WITH_LIBRARIES, () => Object.keys(CLIENTS).forEach(client => testHttp('msw', client)))
