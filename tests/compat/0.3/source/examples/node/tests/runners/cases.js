// The tests that must pass under every runner. node.ts, jest.spec.js and vitest.spec.mjs each give a function test(name, engine => …).
'use strict'

const { mkdirSync, mkdtempSync, rmSync, writeFileSync } = require('node:fs')
const { tmpdir } = require('node:os')
const { dirname, join } = require('node:path')
const { setTimeout: sleep } = require('node:timers/promises')
const { promisify } = require('node:util')
const { gzip } = require('node:zlib')
const { DynamoDBClient, PutItemCommand } = require('@aws-sdk/client-dynamodb')
const { PublishCommand, SNSClient } = require('@aws-sdk/client-sns')
const { withDurableExecution } = require('@aws/durable-execution-sdk-js')
const { mockClient } = require('aws-sdk-client-mock')

const shop = join(__dirname, '../shop')
const load = (engine, options) => engine.load(join(shop, 'template.yaml'), { parameters: { Stage: 'test' }, ...options })
const sns = new SNSClient() // before any engine exists

// equal(actual, expected) is the runner's own assertion.
module.exports = (test, equal) => {
  test('an order passes both queues', async engine => {
    const dynamodb = mockClient(DynamoDBClient).resolves({})
    try {
      const app = await load(engine)
      app.queues.Incoming.send({ id: '7' })
      await app.settle()
      equal(dynamodb.commandCalls(PutItemCommand).map(call => JSON.stringify(call.args[0].input)),
        [JSON.stringify({ TableName: app.resources.Orders.name, Item: { id: { S: '7' }, stage: { S: 'test' } } })])
      equal(app.runs.map(run => [run.function, run.log]), [['Intake', 'accepting {"id":"7"}\n'], ['Worker', '']])
    } finally {
      dynamodb.restore()
    }
  })

  test('a request passes the authorizer, and handlers replaces a function', async engine => {
    const app = await load(engine, { handlers: { Worker: async () => process.env.STAGE } })
    equal((await app.http.post('/orders', { json: {}, headers: { Authorization: 'bad' } })).status, 403)
    const response = await app.http.post('/orders', { json: { n: 1 }, headers: { Authorization: 'good' } })
    equal([response.status, response.headers.location, response.headers.Location, response.json()], [201, '/orders/1', '/orders/1', { n: 1 }])
    await app.settle()
    equal(app.functions.Worker.runs.map(run => [run.bodies, run.result]), [[['{"id":"1","n":1}'], 'test']])
  })

  test('a bad message becomes a dead letter', async engine => {
    const app = await load(engine)
    app.queues.Incoming.send('not json', { attributes: { tenant: 'a' } })
    await app.settle()
    const { runs } = app.functions.Intake
    equal(runs.map(run => run.exception instanceof SyntaxError), [true, true, true])
    equal(runs[0].event.Records[0].messageAttributes.tenant.stringValue, 'a')
    equal(app.queues.IncomingDead.messages, ['not json'])
  })

  test('an upload triggers two functions', async engine => {
    const app = await load(engine)
    await engine.occur('s3', { bucket: app.buckets.Uploads.name, key: 'a.txt' })
    await app.settle()
    equal(app.runs.map(run => run.function), ['Transform', 'Index'])
  })

  test('a FIFO group waits', async engine => {
    const queue = engine.queue('orders.fifo')
    const handler = async ({ Records }) => ({ batchItemFailures: Records.slice(Records.findIndex(r => r.body === 'bad')).map(r => ({ itemIdentifier: r.messageId })) })
    const f = engine.function('f', handler).onQueue(queue, { partial: true })
    queue.send('1', 'bad', '3', { group: 'g' })
    await engine.advance({ seconds: 40 })
    equal(f.runs.map(run => run.bodies), [['1', 'bad', '3'], ['bad', '3']])
  })

  test('bisect', async engine => {
    const [stream, dead] = [engine.stream('clicks', { shards: 1 }), engine.queue('dead')]
    const handler = async ({ Records }) => { if (Records.some(r => atob(r.kinesis.data) === 'bad')) throw new Error('bad') }
    engine.function('f', handler).onStream(stream, { bisect: true, retries: 1, onFailure: dead })
    stream.put('a', 'b', 'bad', 'd', { key: 'k' })
    await engine.settle()
    equal(dead.messages.map(message => message.KinesisBatchInfo.batchSize), [1])
  })

  test('fan-out', async engine => {
    const [topic, eu] = [engine.topic('orders'), engine.queue('eu')]
    topic.subscribe(eu, { filter: { region: ['eu'] }, raw: true })
    const place = engine.function('place', async event => {
      const MessageAttributes = { region: { DataType: 'String', StringValue: event.region } }
      await sns.send(new PublishCommand({ TopicArn: process.env.TOPIC, Message: JSON.stringify(event), MessageAttributes }))
    }, { env: { TOPIC: topic.arn } })
    await place.invoke({ region: 'us' })
    await engine.settle()
    equal([topic.published, eu.messages], [[{ region: 'us' }], []])
    await place.invoke({ region: 'eu' })
    await engine.settle()
    equal(eu.messages, [{ region: 'eu' }])
  })

  for (const folder of ['counter', 'esm']) {
    test(`a timeout causes a cold start: ${folder}`, async engine => {
      const f = engine.function('f', 'app.handler', { code: join(shop, 'src', folder), env: { TABLE: 'a' } })
      for (const event of [{}, {}, { sleep: 9 }, {}]) await f.call(event)
      equal(f.runs.map(run => [run.isCold, run.result ?? run.error.errorType]),
        [[true, [1, 'a', true]], [false, [2, 'a', true]], [false, 'Sandbox.Timedout'], [true, [1, 'a', true]]])
    })

    test(`functions that overlap have their own modules and variables: ${folder}`, async engine => {
      const [a, b] = ['a', 'b'].map(name => engine.function(name, 'app.handler', { code: join(shop, 'src', folder), env: { TABLE: name } }))
      equal(await Promise.all([a, b, a].map(f => f.invoke({ sleep: 1 }))), [[1, 'a', true], [1, 'b', true], [1, 'a', true]])
      equal(process.env.TABLE, undefined)
    })
  }

  test('a TypeScript handler runs without sam build', async engine => {
    const { Quote } = (await load(engine)).functions
    equal([await Quote.invoke({ n: 2 }), await Quote.invoke({ n: 3 })], [[4, 1], [6, 2]])
    const { cause } = await Quote.invoke({ n: -1 }).catch(error => error)
    equal([cause.name, cause.message], ['RangeError', 'negative'])
  })

  test('layers are in /opt and on the module path', async engine => {
    const folder = mkdtempSync(join(tmpdir(), 'with layers '))
    for (const [name, text] of Object.entries({
      'layer/nodejs/node_modules/tax/index.js': 'exports.rate = process.env.RATE',
      'layer/nodejs/util.js': 'exports.name = "util"',
      'code/a.js': 'const all = [require("tax").rate, require("/opt/nodejs/util").name]; exports.handler = async () => all',
      'code/b.mjs': 'import { rate } from "tax"; import { name } from "/opt/nodejs/util.js"; export const handler = async () => [rate, name]'
    })) {
      mkdirSync(dirname(join(folder, name)), { recursive: true })
      writeFileSync(join(folder, name), text)
    }
    const run = (name, RATE) => engine.function(name + RATE, `${name}.handler`, { code: join(folder, 'code'), layers: [join(folder, 'layer')], env: { RATE } }).invoke()
    try {
      equal([await run('a', 1), await run('a', 2), await run('b', 3), await run('b', 4)], [['1', 'util'], ['2', 'util'], ['3', 'util'], ['4', 'util']])
    } finally {
      rmSync(folder, { recursive: true })
    }
  })

  test('two weeks and a signature', async engine => {
    const handler = withDurableExecution(async (event, context) => {
      await context.step('charge', async () => event.amount)
      await context.wait('cooling-off', { days: 14 })
      const answer = await context.waitForCallback('signed', async () => {})
      await context.step('ship', async () => {})
      return [answer, new Date().toISOString().slice(0, 10)]
    })
    const f = engine.function('order', handler, { durable: true })
    const order = f.start({ amount: 42 })
    await engine.advance({ days: 15 })
    order.callback('signed').succeed('yes')
    await engine.settle()
    equal([order.status, order.steps, order.result, f.executions.map(each => each.arn)], ['SUCCEEDED', ['charge', 'ship'], ['yes', '2026-01-16'], [order.arn]])
  })

  test('there is one clock', async engine => {
    const clocks = () => [Date.now(), new Date().getTime(), performance.now(), Number(process.hrtime.bigint() / 1000000n), process.hrtime()[0] * 1000]
    const result = await engine.function('f', async () => {
      const before = clocks()
      await sleep(1000)
      await new Promise(resolve => setTimeout(resolve, 1000))
      await new Promise(resolve => AbortSignal.timeout(60000).addEventListener('abort', resolve))
      return [new Date().toISOString(), ...clocks().map((now, i) => now - before[i])]
    }, { timeout: 900 }).invoke()
    equal(result, ['2026-01-01T00:01:02.000Z', 62000, 62000, 62000, 62000, 62000])
  })

  test('real work holds the clock', async engine => {
    const call = await engine.function('f', async () => {
      const watchdog = sleep(1).then(() => 'the timer fired')
      return Promise.race([watchdog, promisify(gzip)(Buffer.alloc(1e7)).then(() => 'compressed')])
    }).call()
    equal([call.payload, call.durationMs], ['compressed', 0])
  })

  test('a failed assertion inside a handler fails the test', async engine => {
    const f = engine.function('f', async event => equal(event.n, 2))
    f.send({ n: 1 })
    const thrown = await engine.settle().catch(error => error)
    equal([f.runs.length, thrown !== undefined && thrown === f.runs[0].exception], [1, true])
    equal(await f.invoke({ n: 1 }).catch(error => error) === f.runs[1].exception, true)
  })

  if (process.env.SHOW_A_REPORT) { // node.sh reads what the runner prints
    test('fails on purpose', async engine => {
      const app = await load(engine)
      app.queues.Incoming.send('not json')
      await app.settle()
      equal(app.queues.IncomingDead.messages, [])
    })
  }
}
