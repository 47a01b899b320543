// What the package does to its process: little when it is imported, and nothing that the test notices while an engine is open.
'use strict'

const assert = require('node:assert/strict')
const { execFileSync } = require('node:child_process')
const { test } = require('node:test')
const { project } = require('./runners/project.js')

const OWNERS = [
  globalThis,
  process,
  process.stdout,
  process.hrtime,
  console,
  Date,
  Date.prototype,
  performance,
  AbortSignal,
  WebAssembly,
  require('node:net').Socket.prototype
].concat(
  ['fs', 'fs/promises', 'os', 'tls', 'timers', 'timers/promises', 'module', 'child_process'].map(name =>
    require(`node:${name}`)
  )
)
const snapshot = () =>
  OWNERS.map(
    owner => new Map(Object.entries(Object.getOwnPropertyDescriptors(owner)).map(([name, { value }]) => [name, value]))
  )

const before = snapshot()
const { env } = process
const { clearTimeout: keptClear, setInterval: keptInterval, setTimeout: keptTimeout } = globalThis
const { Engine } = require('lambdainvoke')
const after = snapshot()

function open(t, options) {
  const engine = new Engine(options)
  t.after(() => engine.close())
  return engine
}

// Node defines some members as getters until their first use, and those have no value before.
test('importing the package only defines awslambda, and guards the ways to AWS', () => {
  const isChanged = (members, name, value) =>
    !members.has(name) || (members.get(name) !== undefined && !Object.is(members.get(name), value))
  const changed = before.flatMap((members, i) =>
    [...after[i]].filter(([name, value]) => value instanceof Object && isChanged(members, name, value))
  )
  assert.deepEqual(
    changed.map(([name]) => name),
    [
      'structuredClone',
      'awslambda',
      'env',
      'connect',
      'write',
      'connect',
      '_resolveFilename',
      'execFileSync',
      'execSync',
      'spawnSync'
    ]
  )
})

test('only the guards stay after the last engine is closed', async () => {
  const engine = new Engine()
  await engine.function('f', async () => Date.now()).invoke()
  engine.close()
  const changed = snapshot().flatMap((members, i) =>
    [...members].filter(([name, value]) => after[i].get(name) instanceof Object && after[i].get(name) !== value)
  )
  const guards = 'debug error exit info log setInterval setTimeout trace warn'
  assert.deepEqual(new Set(changed.map(([name]) => name).sort()), new Set(guards.split(' ')))
  assert.equal(new Date().constructor, Date)
})

test("a library's wrapper from between two engines is wrapped, and is put back", async t => {
  const os = require('node:os')
  const { tmpdir } = os
  const wrapper = (os.tmpdir = () => tmpdir())
  t.after(() => (os.tmpdir = tmpdir))
  const engine = open(t)
  const code = project({ 'a.js': "exports.handler = async () => require('os').tmpdir()" })
  assert.match(await engine.function('f', 'a.handler', { code }).invoke(), /lambdainvoke-/)
  engine.close()
  assert.equal(os.tmpdir, wrapper)
})

test('a private API that has gone fails the test, with the package and its version', () => {
  const cwd = project({
    'node_modules/@smithy/node-http-handler/package.json': { version: '9.1.0', main: 'dist-cjs/index.js' },
    'node_modules/@smithy/node-http-handler/dist-cjs/index.js': 'exports.NodeHttpHandler = class NodeHttpHandler {}'
  })
  const script = `require('@smithy/node-http-handler')
    const engine = new (require('lambdainvoke').Engine)()
    setImmediate(() => engine.function('f', async () => {}).invoke().catch(error => console.log(error.message)))`
  assert.match(
    execFileSync(process.execPath, ['-e', script], { cwd, encoding: 'utf8' }),
    /relies on NodeHttpHandler.prototype.handle, which @smithy\/node-http-handler 9.1.0 does not have/
  )
})

test('process.env can be cloned and inherited from, also after the engine is closed', t => {
  const engine = open(t)
  Object.create(process.env).ONLY_FOR_THE_CHILD = '1'
  assert.deepEqual([process.env.ONLY_FOR_THE_CHILD, structuredClone(process.env).PATH], [undefined, env.PATH])
  engine.close()
  assert.equal(structuredClone(process.env).PATH, env.PATH)
})

test('a handler can use process.env and the timers from before the first engine', async t => {
  const handler = async () => {
    const seen = [env.A]
    keptClear(keptTimeout(() => seen.push('cleared at once'), 5))
    keptClear(setTimeout(() => seen.push('cleared by the real function'), 5))
    const later = keptTimeout(() => seen.push('cleared later'), 50000)
    const interval = keptInterval(() => seen.push('tick'), 40000)
    await new Promise(resolve => keptTimeout(resolve, 1000))
    keptClear(later)
    await new Promise(resolve => keptTimeout(resolve, 99000))
    clearInterval(interval)
    return seen
  }
  const call = await open(t)
    .function('f', handler, { env: { A: 'a' }, timeout: 900 })
    .call()
  assert.deepEqual([call.payload, call.durationMs], [['a', 'tick', 'tick'], 100000])
})

test("the test's mocks of Date and console apply to a handler that is given as a function", async t => {
  const log = t.mock.method(console, 'log', () => {})
  const engine = open(t)
  t.mock.method(Date, 'now', () => 5)
  assert.equal(await engine.function('f', async () => console.log('a') ?? Date.now()).invoke(), 5)
  assert.equal(log.mock.callCount(), 1)
})

test('start and LAMBDAINVOKE_START', t => {
  const present = Date.now()
  t.after(() => delete process.env.LAMBDAINVOKE_START)
  open(t)
  assert.ok(Math.abs(open(t, { start: 'now' }).now - present) < 3600000)
  process.env.LAMBDAINVOKE_START = 'now'
  assert.ok(Math.abs(open(t).now - present) < 3600000)
  process.env.LAMBDAINVOKE_START = '2030-02-03T04:05:06Z'
  assert.deepEqual([open(t).now.toISOString(), +open(t, { start: 5000 }).now], ['2030-02-03T04:05:06.000Z', 5000])
  process.env.LAMBDAINVOKE_START = 'today'
  assert.throws(() => new Engine(), /LAMBDAINVOKE_START must be now or a date .* but is today/)
  assert.throws(() => new Engine({ start: 'today' }), /start is a Date, .* not 'today'/)
})

test('a test that waits for the date in a loop ends', t => {
  const engine = open(t)
  for (const end = Date.now() + 20; Date.now() < end;);
  assert.equal(engine.now.toISOString(), '2026-01-01T00:00:00.000Z')
})

test('a formatter of stack traces can read the date', t => {
  const engine = open(t)
  const { prepareStackTrace } = Error
  Error.prepareStackTrace = () => Date.now()
  const { stack } = new Error()
  Error.prepareStackTrace = prepareStackTrace
  assert.equal(stack, +engine.now)
})
