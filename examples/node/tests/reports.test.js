// What a test prints about lost work, refused calls, findings and caught errors. rules.test.js has the cases that all languages share.
'use strict'

const assert = require('node:assert/strict')
const { spawnSync } = require('node:child_process')
const { rmSync } = require('node:fs')
const { join } = require('node:path')
const { test } = require('node:test')
const { Engine } = require('lambdainvoke')
const { project } = require('./runners/project.js')

function run(program) {
  const prelude = "const { Engine, explore } = require('lambdainvoke')\nconst { test } = require('node:test')\n"
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined }
  return spawnSync(process.execPath, ['-e', prelude + program], { cwd: __dirname, env, encoding: 'utf8' })
}

for (const realTime of [false, true]) {
  test(`passing tests print each of their losses, and a refused call once, and realTime is ${realTime}`, () => {
    const { status, stdout, stderr } = run(`
      const { DynamoDB } = require('@aws-sdk/client-dynamodb')
      for (const name of ['first', 'second']) test(name, async () => {
        const engine = new Engine({ realTime: ${realTime} })
        engine.function('mail', async () => {
          await new DynamoDB().listTables({}).catch(() => {})
          throw new Error('no mail server')
        }, { retries: 0, timeout: 900 }).send({})
        if (!${realTime}) await engine.settle()
        while (!engine.report().includes('Lost work')) await new Promise(resolve => setTimeout(resolve, 10))
        engine.close()
      })`)
    assert.equal(status, 0, stdout + stderr)
    assert.match(
      stderr,
      /^Work was lost:\n {2}first: mail .* is lost .*\n\n {2}second: mail .* is lost .*\nA call was refused:\n {2}dynamodb ListTables .*\n$/
    )
  })
}

// Only the tests named bug print their loss.
const LOSING_TESTS = `
  const lose = async engine => {
    await new Promise(resolve => setTimeout(resolve, 1))
    engine.function('mail', async () => { throw new Error('no mail server') }, { retries: 0 }).send({})
    await engine.settle()
  }
  const shared = new Engine()
  describe('mail', () => {
    test('expected', async () => { await lose(shared); shared.losses })
    test('bug 1', () => lose(shared))
    test('reads those of another', () => void shared.losses)
    test('reads too early, bug 2', async () => { shared.losses; await lose(shared) })
    test('reads after close', async () => { const engine = new Engine(); await lose(engine); engine.close(); engine.losses })
  })`

const RUNNERS = {
  'node:test': ['a.js', "const { describe, test } = require('node:test')", 'a.js'],
  jest: ['a.spec.js', '', join(require.resolve('jest/package.json'), '../bin/jest.js'), '--no-cache'],
  vitest: [
    'a.spec.mjs',
    "import { describe, test } from 'vitest'",
    join(require.resolve('vitest/package.json'), '../vitest.mjs'),
    'run'
  ]
}

for (const [name, [file, prelude, ...command]] of Object.entries(RUNNERS)) {
  test(`under ${name}, a loss is printed with its test's name, unless that test has read it`, t => {
    const load =
      name === 'vitest' ? "import { Engine } from 'lambdainvoke'" : "const { Engine } = require('lambdainvoke')"
    const config = name === 'vitest' ? { 'vitest.config.mjs': 'export default { test: { testTimeout: 600000 } }' } : {}
    const manifest = { jest: { testTimeout: 600000, transform: {} } }
    const cwd = project({ 'package.json': manifest, ...config, [file]: [prelude, load, LOSING_TESTS].join('\n') })
    t.after(() => rmSync(cwd, { recursive: true }))
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined, TMPDIR: cwd }
    const { status, stdout, stderr } = spawnSync(process.execPath, command, { cwd, env, encoding: 'utf8' })
    assert.equal(status, 0, stdout + stderr)
    const names = Array.from(stderr.matchAll(/^ {2}mail (?:> )?(.*): mail .* is lost/gm), match => match[1])
    assert.deepEqual(names, ['bug 1', 'reads too early, bug 2'], stderr)
  })
}

test('a request that was never sent is a loss, even if the engine is closed first', () => {
  const { stderr } = run(`
    const { SQS } = require('@aws-sdk/client-sqs')
    const order = engine => engine.function('order', async ({ isQuiet }) => {
      if (!isQuiet) new SQS().sendMessage({ QueueUrl: engine.queue('audit').url, MessageBody: 'm' })
    }, { timeout: 900 })
    test('closes at once', async () => {
      const engine = new Engine()
      await order(engine).invoke()
      engine.close()
    })
    test('is invoked again', async () => {
      const engine = new Engine()
      const f = order(engine)
      await f.invoke()
      while (!engine.report().includes('Lost work')) await engine.settle()
      await f.invoke({ isQuiet: true })
      console.error('left:', engine.report().includes('Lost work'))
      engine.close()
    })`)
  assert.match(stderr, /^left: false$/m)
  assert.match(
    stderr,
    /Work was lost:\n {2}closes at once: order returned before its request sqs SendMessage was sent.*\n$/
  )
})

test('batchItemFailures are a finding only if the option partial is omitted, and an item has failed', () => {
  const { stderr } = run(`
    const engine = new Engine()
    const fail = async ({ Records }) => ({ batchItemFailures: [{ itemIdentifier: Records[0].messageId }] })
    const cases = { unset: [fail], on: [fail, true], off: [fail, false], empty: [async () => ({ batchItemFailures: [] })] }
    for (const [name, [handler, partial]] of Object.entries(cases)) {
      engine.function(name, handler).onQueue(engine.queue(name + '-queue'), { partial })
      engine.queues[name + '-queue'].send('a')
    }
    engine.advance({ minutes: 2 })`)
  assert.match(
    stderr,
    /^This would fail on AWS:\n {2}unset returns batchItemFailures for unset-queue, .*\n {2}Pass partial: true .*\nWork was lost:\n {2}off: .*\n$/
  )
})

// The slow handlers go on until they have had their time, however busy the machine is.
test('a run that computes or waits for much longer than its timeout is a finding, but not its import or an emulator', () => {
  const code = project({ 'a.js': "require('child_process').execSync('sleep 2'); exports.handler = async () => {}" })
  const { stderr } = run(`
    const { S3 } = require('@aws-sdk/client-s3')
    const server = require('node:http').createServer((_, response) => setTimeout(() => response.end(), 2000))
    server.listen(0, '127.0.0.1', async () => {
      const engine = new Engine().useEmulator('http://127.0.0.1:' + server.address().port)
      const compute = async () => {
        await null
        for (const { user } = process.cpuUsage(); process.cpuUsage().user - user < 3e6; ) Math.hypot(...Array(1000).fill(1))
      }
      const wait = () => new Promise(resolve => require('node:child_process').exec('sleep 4', resolve))
      const s3 = new S3()
      const store = () => s3.deleteObject({ Bucket: 'b', Key: 'k' })
      const beside = () => new Promise(resolve => setTimeout(resolve, 100))
      await store()
      const invoke = (name, handler, more) => engine.function(name, handler, { timeout: 1, ...more }).invoke()
      await Promise.all([invoke('beside', beside), invoke('compute', compute)])
      await invoke('wait', wait)
      await invoke('store', store)
      await invoke('load', 'a.handler', { code: ${JSON.stringify(code)} })
      server.close()
    })`)
  const found = Array.from(stderr.matchAll(/^ {2}(.*), but its timeout is 1 s/gm), match =>
    match[1].replace(/[\d.]+/, 'N')
  )
  assert.deepEqual(found, ['compute computes for N s', 'wait takes N s of real time'], stderr)
})

test('a loss after an injected fault is listed, but not printed', () => {
  const { stdout, stderr } = run(`
    let nLosses = 0
    explore(async () => {
      const engine = new Engine()
      const stock = ['chair']
      engine.function('once', async () => stock.pop().length).send({})
      await engine.settle()
      nLosses += engine.losses.length
    }).then(() => console.log('has lost', nLosses > 0))`)
  assert.match(stdout, /has lost true/, stderr)
  assert.doesNotMatch(stderr, /lost/)
})

test('a failed test has a report although no handler has run', () => {
  const { stdout } = run(`
    test('forgets settle', () => {
      const engine = new Engine()
      engine.function('mail', async () => {}).send({})
      engine.close()
      throw new Error('no run')
    })`)
  assert.match(stdout, /settle\(\) would go on[^]*mail: asynchronous events/)
})

test('the report has the output of runs that have returned', async t => {
  const engine = new Engine()
  t.after(() => engine.close())
  const chatty = engine.function('chatty', async () => console.log([...Array(500).keys()].join('\n')))
  const store = engine.function('store', async () => console.error('cannot store the order'))
  for (const fn of [chatty, store, store]) await fn.invoke()
  assert.match(engine.report(), /Output of store\n {2}cannot store the order\n {2}… the same in 2 runs/)
  assert.match(engine.report(), / 19\n {2}… 460 more lines …\n {2}480\n/)
})
