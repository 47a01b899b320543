// The AWS SDK reaches the engine, and nothing reaches AWS.
'use strict'

const assert = require('node:assert/strict')
const { once } = require('node:events')
const { mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs')
const http = require('node:http')
const { Socket } = require('node:net')
const { tmpdir } = require('node:os')
const { join } = require('node:path')
const { afterEach, beforeEach, mock, test } = require('node:test')
const { DynamoDB } = require('@aws-sdk/client-dynamodb')
const { EventBridge } = require('@aws-sdk/client-eventbridge')
const { Kinesis } = require('@aws-sdk/client-kinesis')
const { Lambda } = require('@aws-sdk/client-lambda')
const { S3 } = require('@aws-sdk/client-s3')
const { SecretsManager } = require('@aws-sdk/client-secrets-manager')
const { SQS } = require('@aws-sdk/client-sqs')
const { NodeHttpHandler } = require('@smithy/node-http-handler')
const dynalite = require('dynalite')
const { Engine, explore } = require('lambdainvoke')
const { project } = require('./runners/project.js')

const ownRegion = process.env.AWS_REGION
const template = join(__dirname, 'shop/template.yaml')
const sleep = ms => new Promise(resolve => setTimeout(resolve, ms))
let engine

beforeEach(() => {
  engine = new Engine()
})
afterEach(() => {
  mock.restoreAll()
  engine.close()
})

// Even if the package failed, these tests would open no socket.
const forbidSockets = () =>
  mock.method(Socket.prototype, 'connect', () => {
    throw new Error('a socket was opened')
  }).mock

test('SQS, Kinesis and EventBridge, from the test', async () => {
  forbidSockets()
  const [queue, stream, bus] = [engine.queue('q'), engine.stream('s'), engine.bus()]
  const f = engine.function('f', async () => {}).onStream(stream)
  const sqs = new SQS()
  assert.equal((await sqs.getQueueUrl({ QueueName: 'q' })).QueueUrl, queue.url)
  await sqs.sendMessage({ QueueUrl: queue.url, MessageBody: 'Köln' })
  await assert.rejects(sqs.sendMessage({ QueueUrl: `${queue.url}x`, MessageBody: 'a' }), { name: 'QueueDoesNotExist' })
  await new Kinesis().putRecord({ StreamName: 's', PartitionKey: 'k', Data: Buffer.from('click') })
  await new EventBridge().putEvents({ Entries: [{ Source: 'shop', DetailType: 'Placed', Detail: '{"n":1}' }] })
  await engine.settle()
  assert.deepEqual(
    [queue.messages, f.runs[0].bodies, bus.published],
    [['Köln'], ['click'], [{ source: 'shop', detailType: 'Placed', detail: { n: 1 } }]]
  )
})

test('a handler invokes another, and waits in a long poll', async () => {
  forbidSockets()
  const queue = engine.queue('q')
  engine.function('slow', async () => sleep(9000), { timeout: 2 })
  queue.send('late', { delay: 7 })
  const call = await engine
    .function(
      'f',
      async () => {
        const { FunctionError } = await new Lambda().invoke({ FunctionName: 'slow' })
        const { Messages } = await new SQS().receiveMessage({ QueueUrl: queue.url, WaitTimeSeconds: 20 })
        return [FunctionError, Messages[0].Body]
      },
      { timeout: 30 }
    )
    .call()
  assert.deepEqual([call.payload, call.durationMs], [['Unhandled', 'late'], 7000])
})

test('a request that nobody answers opens no socket', async () => {
  const connect = forbidSockets()
  await assert.rejects(new DynamoDB().listTables(), /dynamodb ListTables was not sent to AWS.*useEmulator/)
  await assert.rejects(
    engine.function('f', () => new S3().putObject({ Bucket: 'b', Key: 'k', Body: 'a' })).invoke(),
    /s3 PutObject was not sent to AWS/
  )
  await assert.rejects(new Kinesis().deleteStream({ StreamName: 's' }), /kinesis DeleteStream is not implemented/)
  await assert.rejects(fetch('https://s3.us-east-1.amazonaws.com/b/k'), error =>
    /was not sent to AWS/.test(error.cause.message)
  )
  assert.equal(connect.callCount(), 0)
})

test('a handler that outlives its engine opens no socket', async () => {
  const connect = forbidSockets()
  let goOn, outcome
  const started = new Promise(resolve =>
    engine
      .function('f', async () => {
        await new Promise(next => resolve((goOn = next)))
        outcome = fetch('https://sqs.us-east-1.amazonaws.com/').catch(() => {})
      })
      .invoke()
      .catch(() => {})
  )
  await started
  engine.close()
  goOn()
  for (let i = 0; i < 20; i++) await new Promise(resolve => setImmediate(resolve))
  assert.deepEqual([outcome !== undefined, connect.callCount()], [true, 0])
})

test('the default region goes with the last engine', () => {
  const other = new Engine()
  engine.close()
  assert.ok(process.env.AWS_REGION)
  other.close()
  assert.equal(process.env.AWS_REGION, ownRegion)
})

test('with two engines, a request goes to the one that has the resource, or to requestHandler', async () => {
  forbidSockets()
  const other = new Engine()
  const [mine, both, theirs] = [engine.queue('mine'), engine.queue('both'), other.queue('both')]
  await new SQS().sendMessage({ QueueUrl: mine.url, MessageBody: 'a' })
  await new SQS({ requestHandler: engine.requestHandler }).sendMessage({ QueueUrl: both.url, MessageBody: 'b' })
  assert.deepEqual([mine.messages, both.messages, theirs.messages], [['a'], ['b'], []])
  other.close()
})

test('an SDK that is bundled into the handler reaches the engine, too', async t => {
  const code = mkdtempSync(join(tmpdir(), 'bundled-'))
  t.after(() => rmSync(code, { recursive: true }))
  require('esbuild').buildSync({
    entryPoints: [join(__dirname, 'shop/src/orders/app.js')],
    bundle: true,
    platform: 'node',
    outdir: code
  })
  const connect = forbidSockets()
  const queue = engine.queue('next')
  const event = { Records: [{ body: '{"id":"7"}' }] }
  await engine.function('intake', 'app.intake', { code, env: { NEXT: queue.url } }).invoke(event)
  assert.deepEqual(queue.messages, [{ id: '7' }])
  await assert.rejects(
    engine.function('work', 'app.work', { code, env: { TABLE: 't', STAGE: 's' } }).invoke(event),
    /dynamodb PutItem was not sent to AWS/
  )
  assert.equal(connect.callCount(), 0)
})

test('a client with an endpoint keeps it, except for resources of the engine, and its upload is an event', async t => {
  const seen = []
  const server = http.createServer((request, response) =>
    request.resume().on('end', () => response.end(void seen.push(request.url)))
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close().closeAllConnections())
  const endpoint = `http://127.0.0.1:${server.address().port}`
  const app = await engine.load(template)
  await new S3({ endpoint }).putObject({ Bucket: app.buckets.Uploads.name, Key: 'a b.txt', Body: 'hi' })
  await new SQS({ endpoint }).sendMessage({ QueueUrl: app.queues.IncomingDead.url, MessageBody: 'a' })
  await app.settle()
  assert.deepEqual(
    [seen.length, app.queues.IncomingDead.messages, app.topics.Transformed.published],
    [1, ['a'], ['a+b.txt']]
  )
})

test('settle names the functions of a loop', async () => {
  forbidSockets()
  const events = new EventBridge()
  const put = Source => events.putEvents({ Entries: [{ Source, DetailType: 'Again', Detail: '{}' }] })
  engine.function('ping', () => put('ping')).on('events', { ruleName: 'ping', pattern: { source: ['pong'] } })
  engine.function('pong', () => put('pong')).on('events', { ruleName: 'pong', pattern: { source: ['ping'] } })
  engine.bus().put('ping', 'First')
  await assert.rejects(engine.settle({ maxRuns: 20 }), /maxRuns.*\n {2}p.ng: 10 of the last 20 runs\n {2}p.ng: 10 /)
})

test(
  'writes to an emulator are events',
  { skip: !process.env.EMULATOR && 'EMULATOR is not the URL of a moto server' },
  async () => {
    const app = await engine.useEmulator(process.env.EMULATOR).load(template)
    app.queues.Incoming.send({ id: '7' })
    await app.settle()
    const { Item } = await new DynamoDB().getItem({ TableName: app.tables.Orders.name, Key: { id: { S: '7' } } })
    assert.deepEqual([Item.stage.S, app.functions.Audit.runs[0].bodies[0].NewImage], ['prod', Item])
    await new S3().putObject({ Bucket: app.buckets.Uploads.name, Key: 'a.txt', Body: 'hi' })
    await app.settle()
    assert.deepEqual(
      app.runs.map(run => run.function),
      ['Intake', 'Worker', 'Audit', 'Transform', 'Index']
    )
    assert.equal(app.functions.Transform.runs[0].event.Records[0].s3.object.size, 2)
    assert.equal(
      await (await new S3().getObject({ Bucket: app.buckets.Uploads.name, Key: 'a.txt' })).Body.transformToString(),
      'hi'
    )
  }
)

test(
  'each scenario can have an empty moto, and a write that is sent again fires its trigger again',
  { skip: !process.env.EMULATOR && 'EMULATOR is not the URL of a moto server' },
  async () => {
    const seen = []
    async function upload({ engine }) {
      await fetch(`${process.env.EMULATOR}/moto-api/reset`, { method: 'POST' })
      const app = await engine.useEmulator(process.env.EMULATOR).load(template)
      const Bucket = app.buckets.Uploads.name
      const { KeyCount } = await new S3().listObjectsV2({ Bucket })
      await engine.function('upload', () => new S3().putObject({ Bucket, Key: 'a.txt', Body: 'hi' })).invoke()
      await app.settle()
      seen.push(`${KeyCount} before, ${app.functions.Transform.runs.length} events`)
    }
    await explore(upload, { only: 'resend', scenarios: 2 })
    assert.deepEqual(seen, ['0 before, 1 events', '0 before, 2 events'])
  }
)

test(
  'a write that changes nothing adds no record to a stream',
  { skip: !process.env.EMULATOR && 'EMULATOR is not the URL of a moto server' },
  async () => {
    const Table = {
      Type: 'AWS::DynamoDB::Table',
      Properties: {
        TableName: 'repeated',
        BillingMode: 'PAY_PER_REQUEST',
        AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
        KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
        StreamSpecification: { StreamViewType: 'NEW_IMAGE' }
      }
    }
    const app = await engine
      .useEmulator(process.env.EMULATOR)
      .load(project({ 'template.json': { Resources: { Table } } }))
    const audit = engine.function('audit', () => {}).onStream(app.tables.Table)
    for (const N of ['1', '1', '2'])
      await new DynamoDB().putItem({ TableName: 'repeated', Item: { id: { S: 'a' }, n: { N } } })
    await engine.settle()
    const records = audit.runs.flatMap(run => run.event.Records)
    assert.deepEqual(
      records.map(({ eventName, dynamodb }) => [eventName, dynamodb.NewImage.n.N, dynamodb.OldImage]),
      [
        ['INSERT', '1', undefined],
        ['MODIFY', '2', undefined]
      ]
    )
  }
)

const SECRETS = {
  'template.json': {
    Resources: {
      Given: { Type: 'AWS::SecretsManager::Secret', Properties: { Name: 'given', SecretString: 'abc' } },
      Generated: {
        Type: 'AWS::SecretsManager::Secret',
        Properties: {
          Name: 'generated',
          GenerateSecretString: { SecretStringTemplate: '{"user":"a"}', GenerateStringKey: 'password' }
        }
      }
    }
  }
}

test(
  "a template's secrets are in the emulator",
  { skip: !process.env.EMULATOR && 'EMULATOR is not the URL of a moto server' },
  async () => {
    await engine.useEmulator(process.env.EMULATOR).load(project(SECRETS))
    const valueOf = async SecretId => (await new SecretsManager().getSecretValue({ SecretId })).SecretString
    assert.equal(await valueOf('given'), 'abc')
    assert.deepEqual(Object.keys(JSON.parse(await valueOf('generated'))).sort(), ['password', 'user'])
  }
)

test('dynalite has the tables, and the warnings say what it lacks', async t => {
  const server = dynalite({ createTableMs: 50 }).listen(0, '127.0.0.1')
  t.after(() => server.close())
  await once(server, 'listening')
  const app = await engine.useEmulator(`http://127.0.0.1:${server.address().port}`).load(template)
  app.queues.Incoming.send({ id: '7' })
  await app.settle()
  assert.equal((await new DynamoDB().scan({ TableName: app.tables.Orders.name })).Count, 1)
  assert.match(app.warnings.join('\n'), /Orders: the emulator has no streams/)
  assert.match(app.warnings.join('\n'), /Uploads: .* does not have CreateBucket/)
  assert.match((await engine.load(project(SECRETS))).warnings.join('\n'), /Given: .* does not have CreateSecret/)
  const short = await engine.load(
    project({
      'template.yaml': 'Transform: AWS::Serverless-2016-10-31\nResources: {Db: {Type: AWS::Serverless::SimpleTable}}'
    })
  )
  assert.equal((await new DynamoDB().scan({ TableName: short.tables.Db.name })).Count, 0)
})

test("a handler has the developer's key and profile only after useNetwork", async t => {
  const key = 'AKIA' + 'INVENTED'.repeat(2)
  const folder = mkdtempSync(join(tmpdir(), 'identity-'))
  const file = join(folder, 'credentials')
  writeFileSync(file, `[work]\naws_access_key_id = ${key}\naws_secret_access_key = invented\n`)
  engine.close()
  const before = process.env
  process.env = { ...before, AWS_ACCESS_KEY_ID: key, AWS_SECRET_ACCESS_KEY: 'x', AWS_SHARED_CREDENTIALS_FILE: file }
  t.after(() => {
    process.env = before
    rmSync(folder, { recursive: true })
  })
  await new SQS({ profile: 'work' }).config.credentials() // the SDK reads the file once, for all handlers
  engine = new Engine()
  forbidSockets()
  const findKey = async () => (await new SQS().config.credentials()).accessKeyId
  const findKeys = async prefix => [
    await engine.function(`${prefix}-plain`, findKey).invoke({}),
    await engine.function(`${prefix}-variable`, findKey, { env: { AWS_PROFILE: 'work' } }).invoke({})
  ]
  assert.deepEqual(await findKeys('hidden'), ['testing', 'testing'])
  engine.useNetwork()
  assert.deepEqual(await findKeys('asked'), [key, key])
  engine.close()
})

test("no host of AWS's partitions is reached", async () => {
  const connect = forbidSockets()
  const partitionData = readFileSync(require.resolve('@aws-sdk/core/client'), 'utf8') // the SDK does not export it
  const regions = Array.from(partitionData.matchAll(/implicitGlobalRegion"?: "([\w-]+)"/g), match => match[1])
  assert.ok(regions.includes('eusc-de-east-1'))
  for (const region of regions) {
    for (const useDualstackEndpoint of [false, true]) {
      const client = new DynamoDB({ region, useDualstackEndpoint, maxAttempts: 1 })
      await assert.rejects(client.listTables(), /was not sent to AWS/)
    }
  }
  assert.equal(connect.callCount(), 0)
})

test('a mock of the transport answers, even if it is older than the engine', async () => {
  engine.close()
  const body = Buffer.from('{"TableNames":["a"]}')
  mock.method(NodeHttpHandler.prototype, 'handle', async () => ({ response: { statusCode: 200, headers: {}, body } }))
  engine = new Engine()
  assert.deepEqual((await engine.function('f', () => new DynamoDB().listTables()).invoke()).TableNames, ['a'])
})

const IN_IRELAND = {
  'samconfig.toml': 'version = 0.1\n[default.deploy.parameters]\nregion = "eu-west-1"\n',
  'src/app.js': `const { SQS } = require('@aws-sdk/client-sqs')
    exports.handler = () => new SQS().sendMessage({ QueueUrl: process.env.URL, MessageBody: process.env.AWS_REGION })`,
  'template.json': {
    Transform: 'AWS::Serverless-2016-10-31',
    Resources: {
      Q: { Type: 'AWS::SQS::Queue' },
      Photos: { Type: 'AWS::S3::Bucket' },
      Albums: { Type: 'AWS::Serverless::SimpleTable' },
      F: {
        Type: 'AWS::Serverless::Function',
        Properties: {
          Runtime: 'nodejs22.x',
          CodeUri: 'src',
          Handler: 'app.handler',
          Timeout: 900,
          Environment: { Variables: { URL: { Ref: 'Q' } } }
        }
      }
    },
    Outputs: { Arn: { Value: { 'Fn::GetAtt': ['Q', 'Arn'] } } }
  }
}

test('the region is that of samconfig', async () => {
  if (process.env.EMULATOR) engine.useEmulator(process.env.EMULATOR)
  const app = await engine.load(project(IN_IRELAND))
  await app.functions.F.invoke()
  assert.deepEqual(
    [engine.region, app.queues.Q.messages, app.outputs.Arn],
    ['eu-west-1', ['eu-west-1'], app.queues.Q.arn]
  )
  if (process.env.EMULATOR)
    assert.equal((await new DynamoDB({ region: 'eu-west-1' }).scan({ TableName: app.tables.Albums.name })).Count, 0)
})

test('the option region takes precedence, and an engine that is in use keeps its region', async () => {
  const folder = project(IN_IRELAND)
  await assert.rejects(engine.load(folder, { region: 'no region' }), /region must be an AWS region name/)
  assert.match((await engine.load(folder, { region: 'ap-south-1' })).outputs.Arn, /:ap-south-1:/)
  await assert.rejects(engine.load(folder, { region: 'us-west-2' }), /Call load first/)
  assert.match((await engine.load(folder)).warnings.join(), /eu-west-1, but the engine .* stays in ap-south-1/)
})
