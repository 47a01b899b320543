// A handler that awaits work which began outside it does not time out, and what never ends does not hold the clock.
'use strict'

const assert = require('node:assert/strict')
const { execFile, execFileSync, spawn } = require('node:child_process')
const { pbkdf2, randomBytes } = require('node:crypto')
const { lookup } = require('node:dns/promises')
const { once } = require('node:events')
const { readFile } = require('node:fs/promises')
const { createServer } = require('node:net')
const { afterEach, beforeEach, test } = require('node:test')
const { setTimeout: sleep } = require('node:timers/promises')
const { promisify } = require('node:util')
const { gzip } = require('node:zlib')
const { Engine } = require('lambdainvoke')

const timeout = 500 // the wait is limited to so many real seconds, which no machine needs
let engine
beforeEach(() => {
  engine = new Engine()
})
afterEach(() => engine.close())

// Keeps Node's thread pool busy, so that a job ends as late as on a busy machine.
function fillThreadPool() {
  for (let i = 0; i < 4; i++) pbkdf2('a', 'b', 20000, 32, 'sha256', () => {})
}

const WORK = {
  'a file': () => readFile(__filename),
  crypto: () => promisify(pbkdf2)('a', 'b', 20000, 32, 'sha256'),
  zlib: () => promisify(gzip)(randomBytes(1e6)),
  DNS: () => lookup('localhost'),
  'a child process': () => promisify(execFile)('sh', ['-c', 'sleep 0.05']),
  'the output of a child process': () => once(spawn('sh', ['-c', 'sleep 0.05; echo a']).stdout, 'data'),
  'a short timer': () => sleep(50)
}

const WAYS = {
  invoke: f => f.invoke(),
  settle: f => f.send() && engine.settle(),
  advance: f => f.send() && engine.advance({ hours: 1 })
}

for (const [name, begin] of Object.entries(WORK)) {
  test(`the clock waits for ${name} of the test`, async () => {
    for (const [way, run] of Object.entries(WAYS)) {
      fillThreadPool()
      const work = begin()
      const f = engine.function(way, async () => void (await work), { timeout })
      await run(f)
      assert.deepEqual(
        f.runs.map(run => [run.error, run.durationMs]),
        [[undefined, 0]]
      )
    }
  })
}

test('a call that has waited does not move the clock', async () => {
  const [before, work] = [engine.now, sleep(20)]
  await engine.function('f', () => work, { timeout }).invoke()
  assert.deepEqual(engine.now, before)
})

test("the clock waits for the configuration of an SDK client that is older than the package's import", () => {
  const program = `for (let i = 0; i < 4; i++) require('node:crypto').pbkdf2('a', 'b', 200000, 32, 'sha256', () => {})
    const sqs = new (require('@aws-sdk/client-sqs').SQS)()
    const prices = require('node:fs/promises').readFile('app.js')
    const engine = new (require('lambdainvoke').Engine)()
    const handler = async () => (await prices) && sqs.sendMessage({ QueueUrl: engine.queue('out').url, MessageBody: 'm' })
    engine.function('f', handler, { timeout: ${timeout} }).invoke().then(() => console.log(engine.queues.out.messages[0]))`
  assert.equal(execFileSync(process.execPath, ['-e', program], { cwd: __dirname, stdio: 'pipe' }).toString(), 'm\n')
})

// If these held the clock, the report would have a note.
test('an interval, a long timer, a polling loop and idle servers do not hold the clock', async t => {
  const server = createServer().listen(0, '127.0.0.1')
  const child = spawn(process.execPath, ['-e', "net.createServer().listen(0, '127.0.0.1', () => console.log('ready'))"])
  const timers = [setInterval(() => {}, 5), setTimeout(() => {}, 3600000)]
  t.after(() => {
    server.close()
    child.kill()
    timers.forEach(clearTimeout)
  })
  await once(child.stdout, 'data')
  const hang = (name, timeout) => engine.function(name, () => new Promise(() => {}), { timeout }).call()
  assert.equal((await hang('idle', 1)).error.errorType, 'Sandbox.Timedout')
  assert.doesNotMatch(engine.report(), /has waited/)
  let call
  hang('polled', timeout).then(result => (call = result))
  while (!call) await sleep(5)
  assert.doesNotMatch(engine.report(), /has waited/)
})

test('work that never ends holds the clock for the timeout, and the report says so', async () => {
  let isOver = false
  const reading = (async () => {
    while (!isOver) await readFile(__filename)
  })()
  const { error } = await engine.function('f', () => new Promise(() => {}), { timeout: 1 }).call()
  isOver = true
  await reading
  assert.equal(error.errorType, 'Sandbox.Timedout')
  assert.match(engine.report(), /f has waited 1 real seconds for a file of the process/)
})
