// What a test prints about lost work, refused calls and caught errors. rules.test.js has the cases that all languages share.
'use strict'

const assert = require('node:assert/strict')
const { spawnSync } = require('node:child_process')
const { test } = require('node:test')
const { Engine } = require('lambdainvoke')

function run(program) {
  const prelude = "const { Engine, explore } = require('lambdainvoke')\nconst { test } = require('node:test')\n"
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined }
  return spawnSync(process.execPath, ['-e', prelude + program], { cwd: __dirname, env, encoding: 'utf8' })
}

for (const realTime of [false, true]) {
  test(`passing tests print a loss and a refused call once, and realTime is ${realTime}`, () => {
    const { status, stdout, stderr } = run(`
      const { DynamoDB } = require('@aws-sdk/client-dynamodb')
      for (const name of ['first', 'second']) test(name, async () => {
        const engine = new Engine({ realTime: ${realTime} })
        engine.function('mail', async () => {
          await new DynamoDB().listTables({}).catch(() => {})
          throw new Error('no mail server')
        }, { retries: 0, timeout: 900 }).send({})
        if (!${realTime}) await engine.settle()
        while (engine.losses.length === 0) await new Promise(resolve => setTimeout(resolve, 10))
        engine.close()
      })`)
    assert.equal(status, 0, stdout + stderr)
    assert.match(stderr, /^Work was lost:\n {2}mail .* is lost .*\nA call was refused:\n {2}dynamodb ListTables .*\n$/)
  })
}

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
