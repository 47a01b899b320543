// What else the package has, and what it says of bad input.
'use strict'

const assert = require('node:assert/strict')
const { readFile } = require('node:fs/promises')
const { afterEach, beforeEach, test } = require('node:test')
const { inspect } = require('node:util')
const { setFlagsFromString } = require('node:v8')
const { runInNewContext } = require('node:vm')
const { Engine, FunctionError } = require('lambdainvoke')
const { setTimeout: sleep } = require('node:timers/promises')

const echo = async event => event
let engine

beforeEach(() => {
  engine = new Engine()
})
afterEach(() => engine.close())

test('an answer, or the error document', async () => {
  assert.deepEqual(await engine.function('echo', echo).invoke({ n: 1, é: [null, 1.5] }), { n: 1, é: [null, 1.5] })
  const declined = engine.function('declined', () => {
    throw new TypeError('no such card')
  })
  await assert.rejects(
    declined.invoke(),
    error =>
      error instanceof FunctionError &&
      error.document.errorType === 'TypeError' &&
      error.document.errorMessage === 'no such card'
  )
})

test('what is written is in the log, and the context is that of AWS', async () => {
  const call = await engine
    .function('orders', async (event, context) => {
      console.log('charging', event.order)
      await sleep(1000)
      return [context.functionName, context.awsRequestId, context.getRemainingTimeInMillis()]
    })
    .call({ order: 7 })
  assert.match(call.log, /charging 7\n/)
  assert.deepEqual(call.payload, ['orders', call.requestId, 2000])
  assert.equal(call.durationMs, 1000)
})

test('a handler with a callback', async () => {
  const function_ = engine.function('old', (event, context, callback) => {
    setTimeout(() => callback(null, event.n + 1), 2000)
  })
  const call = await function_.call({ n: 1 })
  assert.deepEqual([call.payload, call.durationMs], [2, 2000])
})

test('handlers call other functions', async () => {
  const price = engine.function('price', async event => {
    await sleep(1000)
    return event.n * 2
  })
  const orders = engine.function('orders', async event => {
    await sleep(500)
    return (await price.invoke(event)) + 1
  })
  const calls = await Promise.all([1, 2].map(n => orders.call({ n })))
  assert.deepEqual(
    calls.map(call => [call.payload, call.durationMs]),
    [
      [3, 1500],
      [5, 1500]
    ]
  )
  const event = orders.send({ n: 3 })
  await engine.advance({ minutes: 1 })
  assert.equal(event.state, 'succeeded')
})

test('a handler that reads a file holds the clock', async () => {
  const call = await engine.function('reads', async () => (await readFile(__filename, 'utf8')).length).call()
  assert.ok(call.payload > 1000)
  assert.equal(call.durationMs, 0)
})

test('something happens at a service', async () => {
  const seen = []
  engine
    .function('thumbnail', async event => {
      seen.push(event.Records[0].s3.object.key)
    })
    .on('s3', { bucket: 'uploads' })
  assert.equal((await engine.occur('s3', { bucket: 'uploads', key: 'a cat.jpg', size: 7 })).nMatched, 1)
  await engine.advance()
  assert.deepEqual(seen, ['a+cat.jpg'])
})

test('real time is driven by the loop of Node', async () => {
  const real = new Engine({ realTime: true })
  try {
    assert.equal(
      await real
        .function('slow', async () => {
          await sleep(20)
          return 1
        })
        .invoke(),
      1
    )
    const call = await real.function('stuck', () => new Promise(() => {}), { timeout: 0.1 }).call()
    assert.equal(call.error.errorType, 'Sandbox.Timedout')
  } finally {
    real.close()
  }
})

// ---- bad input

test('a handler of another shape is refused', () => {
  assert.throws(
    () => engine.function('orders', 'app.handler'),
    /orders: a handler is a function of \(event, context\), not string/
  )
  assert.throws(() => engine.function('orders', (a, b, c, d) => {}), /takes 4 parameters/)
})

test('an option that is unknown or of another kind is named', async () => {
  const queue = engine.queue('inbox')
  for (const [call, said] of [
    [() => engine.function('orders', echo, { timout: 3 }), /^function takes .* timeout, .* not timout$/],
    [() => engine.function('orders', echo, { timeout: -1 }), /^timeout is .* not -1$/],
    [() => engine.function('orders', echo, { concurrency: '1' }), /^concurrency is a whole number, .* not '1'$/],
    [() => engine.function('orders', echo, { onSuccess: {} }), /^onSuccess is a queue, a function or an ARN, not {}$/],
    [() => engine.queue('other', { deadLetter: 'dead' }), /^deadLetter is what engine.queue\(\) gives, not 'dead'$/],
    [() => engine.queue('other', { maxReceives: -1 }), /^maxReceives is .* not -1$/],
    [() => engine.function('orders', echo).onQueue('inbox'), /^the queue is what engine.queue\(\) gives, not 'inbox'$/],
    [() => engine.function('orders', echo).onQueue(queue, { batch: 1.5 }), /^batch is a whole number/],
    [() => new Engine({ copyPackages: ['@aws-sdk/client-s3'] }), /^copyPackages is an array of names of packages/],
    [() => new Engine({ realtime: true }), /^Engine takes { realTime, start, copyPackages }, not realtime$/]
  ])
    assert.throws(call, error => error instanceof TypeError && said.test(error.message), String(said))
  await assert.rejects(engine.advance({ hour: 1 }), /^TypeError: advance takes .* hours, .* not hour$/)
  await assert.rejects(engine.advance(3600), /^TypeError: advance takes .* not 3600$/)
})

test('a failure shows the lines of the test and of the handler, and none of this package', async () => {
  const handler = async function charge(event) {
    return event.card.number
  }
  const failure = await engine
    .function('orders', handler)
    .invoke()
    .catch(error => error)
  assert.match(failure.stack, /^FunctionError: TypeError: .*\n.*charge .*package\.test\.js/)
  assert.doesNotMatch(failure.stack, /engine\.js/)
  assert.doesNotMatch(inspect(failure), /START RequestId/)
  assert.throws(
    () => engine.queue('no name'),
    error => /package\.test\.js/.test(error.stack.split('\n')[1])
  )
})

test('an assertion inside a handler fails the test', async () => {
  let runs = 0
  engine
    .function('orders', async event => {
      runs++
      assert.equal(event.order, 8)
    })
    .send({ order: 7 })
  await assert.rejects(engine.advance({ hours: 6 }), { code: 'ERR_ASSERTION' })
  assert.equal(runs, 1)
})

const cycle = {}
cycle.cycle = cycle
for (const [value, said] of [
  [7n, /BigInt/],
  [cycle, /circular/],
  ['\ud83d', /half a surrogate pair/]
]) {
  test(`what is no JSON: ${said}`, async () => {
    const function_ = engine.function('orders', async () => value)
    await assert.rejects(
      function_.invoke(),
      error => error.document.errorType === 'Runtime.MarshalError' && said.test(error.message)
    )
    await assert.rejects(function_.invoke(value), error => error.code === 'LI_E_JSON' && said.test(error.message))
    assert.throws(() => function_.send(value), { code: 'LI_E_JSON' })
  })
}

test('exit ends the runtime, and not the process', async () => {
  const call = await engine.function('orders', async () => process.exit(3)).call()
  assert.equal(call.error.errorType, 'Runtime.ExitError')
  assert.match(call.error.errorMessage, /exit status 3/)
})

test('seven megabytes', async () => {
  const function_ = engine.function('orders', async () => 'x'.repeat(7e6))
  await assert.rejects(function_.invoke('x'.repeat(7e6)), { code: 'LI_E_TOO_LARGE' })
  assert.equal((await function_.call()).error.errorType, 'Function.ResponseSizeTooLarge')
})

test('a promise that never settles times out', async () => {
  const call = await engine.function('stuck', () => new Promise(() => {})).call()
  assert.deepEqual([call.error.errorType, call.durationMs], ['Sandbox.Timedout', 3000])
})

test('calls after close say so', async () => {
  const closed = new Engine()
  const function_ = closed.function('echo', echo)
  const event = function_.send()
  closed.close()
  closed.close()
  await assert.rejects(function_.invoke(), { code: 'LI_E_CLOSED' })
  await assert.rejects(closed.advance(), { code: 'LI_E_CLOSED' })
  assert.throws(() => function_.send(), { code: 'LI_E_CLOSED' })
  assert.throws(() => event.state, { code: 'LI_E_CLOSED' })
})

test('an engine is closed while handlers wait', async () => {
  const after = []
  const closed = new Engine()
  closed
    .function(
      'wait',
      async () => {
        await sleep(5000)
        after.push(1)
      },
      { timeout: 9 }
    )
    .send()
  await closed.advance({ seconds: 1 })
  closed.close()
  assert.deepEqual(after, [])
})

test('time does not pass inside a handler, nor backwards', async () => {
  await assert.rejects(engine.function('orders', () => engine.advance({ hours: 1 })).invoke(), /inside a handler/)
  await assert.rejects(engine.advance({ seconds: -1 }), /back/)
})

test('two thousand engines do not grow', async () => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc')
  const live = async n => {
    for (let i = 0; i < n; i++) {
      const one = new Engine()
      await one.function('echo', echo).invoke(1)
      one.close()
    }
    collect()
    const { heapUsed, external } = process.memoryUsage() // external includes the memory of WebAssembly
    return heapUsed + external
  }
  const before = await live(2000)
  assert.ok((await live(2000)) - before < 8e6)
})
