// Each fault of explore() does what AWS would do, and nothing that AWS would not. These tests need no emulator.
'use strict'

const assert = require('node:assert/strict')
const { once } = require('node:events')
const { mkdtempSync, rmSync, writeFileSync } = require('node:fs')
const { createServer } = require('node:http')
const { tmpdir } = require('node:os')
const { join } = require('node:path')
const { after, test } = require('node:test')
const { setTimeout: sleep } = require('node:timers/promises')
const { withDurableExecution } = require('@aws/durable-execution-sdk-js')
const { DynamoDB } = require('@aws-sdk/client-dynamodb')
const { EventBridge } = require('@aws-sdk/client-eventbridge')
const { Kinesis, ProvisionedThroughputExceededException } = require('@aws-sdk/client-kinesis')
const { Lambda, TooManyRequestsException } = require('@aws-sdk/client-lambda')
const { S3 } = require('@aws-sdk/client-s3')
const { SecretsManager } = require('@aws-sdk/client-secrets-manager')
const { SNS, ThrottledException } = require('@aws-sdk/client-sns')
const { RequestThrottled, SQS } = require('@aws-sdk/client-sqs')
const { ConfiguredRetryStrategy } = require('@smithy/core/retry')
const { buildSync } = require('esbuild')
const { Engine, explore } = require('lambdainvoke')

const sqs = new SQS()
const folder = mkdtempSync(join(tmpdir(), 'explore-'))
after(() => rmSync(folder, { recursive: true }))

// prepare(engine, send, out) sends the input, and returns the test's assertion. send(body) is a call of the SDK for the queue out.
const exploreEngine = (prepare, options) =>
  explore(async ({ engine }) => {
    const out = engine.queue('out')
    const check = prepare(engine, (MessageBody = 'm') => sqs.sendMessage({ QueueUrl: out.url, MessageBody }), out)
    await engine.settle()
    assert.ok(await check())
  }, options)

// Resolves to what observe() returns in each scenario.
async function collect(prepare, options) {
  const seen = []
  await exploreEngine((...args) => {
    const observe = prepare(...args)
    return async () => seen.push(await observe())
  }, options)
  return seen
}

const groupOf = name => (name.endsWith('.fifo') ? [{ group: 'g' }] : [])

test('after a crash no catch, finally or timer runs, and the retry has a new execution environment', async () => {
  const seen = await collect(
    (engine, send) => {
      const steps = []
      const f = engine.function('f', async () => {
        setTimeout(() => steps.push('timer'), 10)
        await send()
          .catch(() => steps.push('catch'))
          .finally(() => steps.push('finally'))
      })
      f.send()
      return () => [steps, f.runs.map(run => [run.isCold, run.error?.errorType]), engine.queues.out.messages]
    },
    { only: 'crash' }
  )
  const runs = [
    [true, 'Runtime.ExitError'],
    [true, undefined]
  ]
  assert.deepEqual(seen[1], [['finally'], runs, ['m', 'm']])
})

test('a cold start loses what is in memory', async () => {
  writeFileSync(join(folder, 'count.js'), 'let n = 0; exports.handler = async () => ++n')
  const run = options =>
    explore(async ({ engine }) => {
      const f = engine.function('f', 'count.handler', { code: folder })
      assert.deepEqual([await f.invoke(), await f.invoke()], [1, 2])
    }, options)
  const { message } = await run().then(assert.fail, error => error)
  assert.match(message, /f has a cold start for an invocation/)
  await assert.rejects(run({ replay: message.match(/REPLAY=(\S+)/)[1] }), /replayed scenario.*\n.*cold start/)
  assert.equal((await run({ skip: 'cold_start' })).verdict, 'passes')
})

test("a handler's own idempotency token holds, although the emulator ignores it", async () => {
  let nRequests
  const server = createServer((request, response) =>
    request.resume().on('end', () => response.end(`{"n":${++nRequests}}`))
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const dynamodb = new DynamoDB()
  const countRequests = ClientRequestToken =>
    collect(
      engine => {
        nRequests = 0
        engine.useEmulator(`http://127.0.0.1:${server.address().port}`)
        engine.function('f', () => dynamodb.transactWriteItems({ TransactItems: [], ClientRequestToken })).send()
        return () => nRequests
      },
      { only: 'crash' }
    )
  try {
    assert.deepEqual(await countRequests('order-7'), [1, 1])
    assert.deepEqual(await countRequests(undefined), [1, 2])
  } finally {
    server.close()
  }
})

test('a durable function is replayed after a checkpoint, and its steps run at least once', async () => {
  const run = (work, isRight, options) =>
    exploreEngine((engine, send, out) => {
      const handler = withDurableExecution((event, context) => work(context, send))
      const execution = engine.function('order', handler, { durable: true }).start({})
      return async () => (await execution).status === 'SUCCEEDED' && isRight(out.messages)
    }, options)
  const outsideStep = async (context, send) => {
    await send()
    await context.step('charge', async () => 1)
  }
  const withKey = async (context, send) => {
    const key = await context.step('key', async () => `key${Math.random()}`)
    await context.wait({ days: 1 })
    await context.step('charge', async () => void (await send(key)))
  }
  const isOnce = sent => sent.length === 1
  await assert.rejects(
    run(outsideStep, isOnce, { only: 'cold_start' }),
    /order ends after a checkpoint, and is replayed/
  )
  await assert.rejects(run(withKey, isOnce, { only: 'crash' }), /order crashes after its call sqs SendMessage/)
  const { verdict, nScenarios } = await run(withKey, sent => new Set(sent).size === 1, { faults: 2, scenarios: 40 })
  assert.deepEqual([verdict, nScenarios > 10], ['passes', true])
})

test('a request does not wait for the other connections of its own invocation', async () => {
  let respond
  const server = createServer((request, response) => (respond = () => response.end()))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const prepare = (engine, send, out) => {
    async function handler() {
      const requested = once(server, 'request')
      const response = fetch(`http://127.0.0.1:${server.address().port}`)
      await requested
      await send()
      respond()
      await response
    }
    const f = engine.function('f', handler)
    f.send()
    return () => out.messages.length > 0 && !f.runs[0].log.includes('the virtual clock goes on')
  }
  await exploreEngine(prepare, { only: 'resend' }).finally(() => server.close())
})

test('a handler sees that a call was sent again, and has the same random numbers in each scenario', async () => {
  const prepare = (engine, send) => {
    const f = engine.function('f', async () => [(await send()).$metadata.attempts, Math.random(), Math.random()])
    f.send()
    return () => [...f.runs[0].result, Math.random()]
  }
  const [first, second] = await collect(prepare, { only: 'resend' })
  assert.deepEqual(second.slice(0, 3), [2, ...first.slice(1, 3)])
  assert.equal(new Set([...first, second[3]]).size, 5)
})

test('the payload of a call has no idempotency token', async () => {
  const prepare = engine => {
    const inner = engine.function('inner', () => {})
    const input = { FunctionName: 'inner', Payload: '{"requestId":"7"}' }
    const client = new Lambda()
    const asJson = next => args =>
      next(Object.assign(args.request.headers, { 'content-type': 'application/json' }) && args)
    client.middlewareStack.add(asJson, { step: 'build' })
    engine.function('f', () => client.invoke(input).then(() => {})).send()
    return () => inner.runs.length
  }
  assert.deepEqual(await collect(prepare, { only: 'resend' }), [1, 2])
})

test('a batch is split', async () => {
  const run = (handler, options) =>
    exploreEngine((engine, send, out) => {
      engine.function('f', event => handler(event.Records, send)).onQueue(engine.queue('q'))
      engine.queues.q.send('a', 'b', 'c')
      return () => out.messages.includes('a') && out.messages.includes('b') && !out.messages.includes('c')
    }, options)
  const firstTwo = (records, send) => Promise.all(records.slice(0, 2).map(({ body }) => send(body)))
  const eachAlone = (records, send) => Promise.all(records.map(({ body }) => body === 'c' || send(body)))
  const { message } = await run(firstTwo, { only: 'batching' }).then(assert.fail, error => error)
  await assert.rejects(
    run(firstTwo, { replay: message.match(/REPLAY=(\S+)/)[1] }),
    /replayed scenario.*\n.*in two halves/
  )
  assert.equal((await run(eachAlone)).isComplete, true)
})

test('pairs of faults keep the order of a group and cause no timeout', async () => {
  const result = await exploreEngine(
    (engine, send, out) => {
      async function handler(event) {
        for (const { body } of event.Records) await send(body)
      }
      const f = engine.function('f', handler, { timeout: 0.1 }).onQueue(engine.queue('q.fifo'), { batch: 2 })
      engine.queues['q.fifo'].send('a', 'b', 'c', { group: 'g' })
      return () => [...new Set(out.messages)].join('') === 'abc' && !/Timedout/.test(JSON.stringify(f.runs))
    },
    { faults: 2, scenarios: 1000 }
  )
  assert.deepEqual([result.verdict, result.isComplete, result.nScenarios > 100], ['passes', true, true])
})

test('a dead letter after a fault is no bug', async () => {
  const result = await exploreEngine(
    (engine, send, out) => {
      engine.function('f', () => send(), { retries: 0, onFailure: engine.queue('dead') }).send()
      return () => out.messages.length === 1
    },
    { only: 'error' }
  )
  assert.deepEqual([result.verdict, result.nDeadLetters], ['passes', 1])
})

test('a result for the test gets no crash or error unless it asks', async () => {
  const prepare = (engine, send) => async () => !(await engine.function('f', () => send()).call()).error
  assert.match((await exploreEngine(prepare, { only: ['crash', 'error'] })).text, /nothing to explore/)
  await assert.rejects(exploreEngine(prepare, { only: 'error', synchronous: true }), /f is throttled/)
})

test('a call is sent again only by a client with retries, and FIFO deduplication applies', async () => {
  const resend = (config, name = 'q', more = {}) =>
    collect(
      engine => {
        const queue = engine.queue(name)
        engine
          .function('f', () => new SQS(config).sendMessage({ QueueUrl: queue.url, MessageBody: 'm', ...more }))
          .send()
        return () => queue.messages.length
      },
      { only: 'resend' }
    )
  assert.deepEqual(await resend({}), [1, 2])
  assert.deepEqual(await resend({ retryMode: 'adaptive' }), [1, 2])
  assert.deepEqual(await resend({ maxAttempts: 1 }), [1])
  assert.deepEqual(await resend({ retryStrategy: new ConfiguredRetryStrategy(1) }), [1])
  assert.deepEqual(await resend({}, 'q.fifo', { MessageGroupId: 'g', MessageDeduplicationId: 'd' }), [1, 1])
})

test('a call with an idempotency token is not sent again', async () => {
  const count = async call => {
    const prepare = engine =>
      engine.function('f', () => call(new SecretsManager()).catch(() => {})).send() && (() => true)
    return (await exploreEngine(prepare, { only: 'resend' })).nScenarios
  }
  assert.equal(await count(client => client.putSecretValue({ SecretId: 's', SecretString: 'x' })), 1)
  assert.equal(await count(client => client.deleteSecret({ SecretId: 's' })), 2)
})

test("a throttled call fails at once with the service's own exception", async () => {
  const calls = [
    [RequestThrottled, () => sqs.listQueues({})],
    ['Throttling', () => new SNS().listTopics({})],
    [ThrottledException, () => new SNS().getSMSAttributes({})],
    [TooManyRequestsException, () => new Lambda().listFunctions({})],
    [ProvisionedThroughputExceededException, () => new Kinesis().getRecords({ ShardIterator: 'i' })],
    ['ThrottlingException', () => new EventBridge().listRules({})],
    ['SlowDown', () => new S3().getObject({ Bucket: 'b', Key: 'k' })]
  ]
  for (const [wanted, call] of calls) {
    const [, run] = await collect(
      engine => () =>
        engine
          .function('f', call)
          .call()
          .then(() => engine.runs[0]),
      {
        only: 'error',
        synchronous: true
      }
    )
    assert.deepEqual(
      [typeof wanted === 'string' ? run.exception.name : run.exception.constructor, run.durationMs],
      [wanted, 0]
    )
  }
})

test('each batch call loses its last entry', async () => {
  for (const names of [['a'], ['a', 'b']]) {
    const seen = await collect(
      (engine, _, out) => {
        const [topic, bus] = [engine.topic('t'), engine.bus()]
        const reader = engine.function('reader', async () => {}).onStream(engine.stream('s'))
        const each = entry => names.map(entry)
        const f = engine.function(
          'f',
          async () => {
            const a = await sqs.sendMessageBatch({ QueueUrl: out.url, Entries: each(Id => ({ Id, MessageBody: Id })) })
            const b = await new SNS().publishBatch({
              TopicArn: topic.arn,
              PublishBatchRequestEntries: each(Id => ({ Id, Message: Id }))
            })
            const c = await new Kinesis().putRecords({
              StreamName: 's',
              Records: each(Id => ({ Data: Buffer.from(Id), PartitionKey: 'k' }))
            })
            const d = await new EventBridge().putEvents({
              Entries: each(() => ({ Source: 's', DetailType: 't', Detail: '{}' }))
            })
            for (const failed of [a.Failed?.[0], b.Failed?.[0]]) assert.equal(failed?.Id ?? names.at(-1), names.at(-1))
            assert.deepEqual([c.Records.length, d.Entries.length], [names.length, names.length])
            return [a.Failed?.length ?? 0, b.Failed?.length ?? 0, c.FailedRecordCount, d.FailedEntryCount]
          },
          { retries: 0 }
        )
        f.send()
        const arrived = () => [out.messages, topic.published, reader.runs.flatMap(run => run.bodies), bus.published]
        return () => f.runs[0].result && `${f.runs[0].result} ${arrived().map(list => names.length - list.length)}`
      },
      { only: 'error' }
    )
    const failed = ['0,0,0,0', '1,0,0,0', '0,1,0,0', '0,0,1,0', '0,0,0,1']
    assert.deepEqual(
      seen.filter(Boolean),
      failed.map(each => `${each} ${each}`)
    )
  }
})

test('the other calls of a Promise.all take effect although one is throttled', async () => {
  const seen = await collect(
    (engine, send, out) => {
      engine.function('f', () => Promise.all([send('a'), send('b')]), { retries: 0 }).send()
      return () => out.messages.join('')
    },
    { only: 'error' }
  )
  assert.deepEqual(seen, ['ab', 'b', 'a'])
})

test('no fault lets a visibility timeout expire or uses up a receive', async () => {
  for (const [name, visibility] of [
    ['q', 3],
    ['q', 30],
    ['q.fifo', 3],
    ['q.fifo', 30]
  ]) {
    const result = await exploreEngine(
      (engine, send) => {
        const deadLetter = engine.queue(`dead${name}`)
        const queue = engine.queue(name, { visibility, maxReceives: 1, deadLetter })
        let n = 0
        async function handler() {
          await sleep(2700)
          await send()
          if (++n > 1) throw new Error('a duplicate')
        }
        engine.function('f', handler).onQueue(queue)
        queue.send('a', ...groupOf(name))
        return () => deadLetter.messages.length === 0
      },
      { only: ['delay', 'duplicate'] }
    )
    assert.deepEqual(
      [result.verdict, result.nDeadLetters, visibility === 3 || result.nScenarios > 3],
      ['passes', 0, true]
    )
  }
})

test('a delay times out neither a caller nor an abort signal', async () => {
  const result = await exploreEngine(
    (engine, send, out) => {
      engine.function('inner', () => send())
      async function handler() {
        await sleep(600)
        await sqs.sendMessage({ QueueUrl: out.url, MessageBody: 'm' }, { abortSignal: AbortSignal.timeout(100) })
        await new Lambda().invoke({ FunctionName: 'inner' })
      }
      return async () => !(await engine.function('outer', handler, { timeout: 1 }).call()).error
    },
    { only: 'delay' }
  )
  assert.equal(result.nScenarios, 2)
})

test('of two deliveries, the one that is retried makes each call first', async () => {
  const seen = await collect(
    (engine, send, out) => {
      let n = 0
      async function handler() {
        const name = ++n
        for (const step of 'ab') await send(step + name)
      }
      engine.function('f', handler).send()
      return () => out.messages.join()
    },
    { only: 'duplicate' }
  )
  assert.equal(seen[1], 'a2,a1,b2,b1') // the copy begins first
})

test('a handler that polls without a pause lets another one run', async () => {
  const run = ({ engine }) => {
    let isSet = false
    async function poll() {
      while (!isSet) await sqs.listQueues({})
    }
    return Promise.all([engine.function('poll', poll).invoke(), engine.function('set', () => (isSet = true)).invoke()])
  }
  assert.equal((await explore(run, { only: 'crash' })).verdict, 'passes')
})

test('an SDK that is bundled into a handler gets faults', async () => {
  const contents = `const sqs = new (require('@aws-sdk/client-sqs').SQS)()
    exports.handler = event => sqs.sendMessage({ QueueUrl: event.url, MessageBody: 'm' })`
  buildSync({
    stdin: { contents, resolveDir: __dirname },
    bundle: true,
    platform: 'node',
    outfile: join(folder, 'bundle.js')
  })
  const { handler } = require(join(folder, 'bundle.js'))
  const seen = await collect(
    (engine, _, out) => {
      engine.function('f', handler).send({ url: out.url })
      return () => [engine.runs.length, out.messages.length]
    },
    { skip: 'duplicate' }
  )
  assert.deepEqual(seen.map(String).sort(), ['1,1', '1,1', '1,1', '1,2', '2,2'])
})

test('the summary says if the budget did not cover all scenarios', async () => {
  const result = await exploreEngine((engine, send) => engine.function('f', () => send()).send() && (() => true), {
    scenarios: 3
  })
  assert.deepEqual([result.nScenarios, result.isComplete], [3, false])
  assert.match(result.text, /The budget did not cover 5 or more others/)
})

test('a test with state from an earlier scenario is not accused', async () => {
  let n = 0
  const result = await exploreEngine(engine => engine.function('f', () => {}).send() && (() => ++n === 1))
  assert.equal(result.verdict, 'unstable')
})

test('a failed first run and a wrong token are failures', async () => {
  let n = 0
  await assert.rejects(
    explore(() => assert.ok(++n > 1)),
    /does something different/
  )
  await assert.rejects(
    explore(() => Promise.reject('text')),
    /has thrown text\n\nThe test fails although nothing goes wrong/
  )
  await assert.rejects(
    explore(() => {}, { replay: '1c-0000' }),
    /does not fit/
  )
})

test('wrong options and uses are refused', async () => {
  const refuse = (options, said, run = () => {}) => assert.rejects(explore(run, options), said)
  await refuse({ faults: 4 }, /between 1 and 3/)
  await refuse({ only: ['crashes'] }, /unknown fault "crashes"/)
  await refuse({ only: ['0.5', '0.3'] }, /unknown release "0.3"/)
  await refuse({ replay: '7' }, /not the token/)
  await refuse({ budget: 7 }, /explore takes/)
  await refuse({}, /real clock cannot be explored/, () => new Engine({ realTime: true }))
  await refuse({}, /cannot be called inside/, () => explore(() => {}))
})

test('tests that are explored at the same time have their own scenarios, and their engines are closed', async () => {
  const engines = []
  async function run() {
    await sleep(1)
    const engine = new Engine()
    engines.push(engine)
    engine.function('f', () => {}).send()
    await engine.settle()
  }
  const alone = await explore(run)
  assert.deepEqual(await Promise.all([explore(run), explore(run)]), [alone, alone])
  for (const engine of engines) assert.throws(() => engine.now, /closed/)
})
