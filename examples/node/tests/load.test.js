// Projects in their several forms, the resources of an engine, and bad input.
'use strict'

const assert = require('node:assert/strict')
const { execFileSync } = require('node:child_process')
const { mkdirSync, mkdtempSync, rmSync, writeFileSync } = require('node:fs')
const { tmpdir } = require('node:os')
const { dirname, join } = require('node:path')
const { afterEach, beforeEach, test } = require('node:test')
const { Engine } = require('lambdainvoke')

const shop = join(__dirname, 'shop')
const counter = join(shop, 'src/counter')
let engine, folder

beforeEach(() => {
  engine = new Engine()
  folder = mkdtempSync(join(tmpdir(), 'a project '))
})
afterEach(() => {
  rmSync(folder, { recursive: true })
  engine.close()
})

function project(files) {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), typeof text === 'string' ? text : JSON.stringify(text))
  }
  return folder
}

const sam = Resources => ({ Transform: 'AWS::Serverless-2016-10-31', Resources })
const inline = (InlineCode, more) => ({
  Type: 'AWS::Serverless::Function',
  Properties: { Runtime: 'nodejs22.x', Handler: 'index.handler', InlineCode, ...more }
})
const plain = (Code, more) => ({
  Type: 'AWS::Lambda::Function',
  Properties: {
    Runtime: 'nodejs22.x',
    Handler: 'index.handler',
    Role: 'arn:aws:iam::000000000000:role/r',
    Code,
    ...more
  }
})

test('outputs, skipped resources, env, and schedules that do not keep settle going', async () => {
  const app = await engine.load(shop, { env: { STAGE: 'mine' }, handlers: { Audit: async () => process.env.STAGE } })
  assert.equal(app.outputs.QueueUrl, app.queues.Incoming.url)
  assert.deepEqual(
    app.skipped.map(each => each.logicalId),
    ['Network', 'Legacy']
  )
  assert.equal(engine.queues[app.queues.Incoming.name], app.queues.Incoming)
  await app.settle()
  assert.deepEqual(app.runs, [])
  await app.advance({ days: 2 })
  assert.deepEqual(
    app.runs.map(run => [run.at.toISOString(), run.result]),
    [
      ['2026-01-01T03:00:00.000Z', 'mine'],
      ['2026-01-02T03:00:00.000Z', 'mine']
    ]
  )
})

test('cdk.out, with a layer, and with CommonJS assets in a project of ES modules', async () => {
  const asset = hash => ({ S3Bucket: 'cdk-assets', S3Key: `${hash}.zip` })
  const app = await engine.load(
    project({
      'cdk.out/manifest.json': {
        artifacts: { Shop: { type: 'aws:cloudformation:stack', properties: { templateFile: 'Shop.template.json' } } }
      },
      'cdk.out/Shop.assets.json': {
        files: { aaa: { source: { path: 'asset.aaa' } }, bbb: { source: { path: 'asset.bbb' } } }
      },
      'cdk.out/Shop.template.json': {
        Resources: {
          Tax: { Type: 'AWS::Lambda::LayerVersion', Properties: { Content: asset('bbb') } },
          Quote1A2B3C4D: plain(asset('aaa'), { Layers: [{ Ref: 'Tax' }] })
        }
      },
      'package.json': { type: 'module' },
      'cdk.out/asset.aaa/index.js': 'exports.handler = async () => require("./lib/rate.js")',
      'cdk.out/asset.aaa/lib/rate.js': 'module.exports = require("tax")',
      'cdk.out/asset.bbb/nodejs/node_modules/tax/index.js': 'module.exports = 19'
    })
  )
  assert.equal(await app.functions.Quote1A2B3C4D.invoke(), 19)
})

test('only the top-level "type" of package.json makes a file an ES module', async () => {
  const app = await engine.load(
    project({
      'template.json': sam({
        Nested: inline(undefined, { CodeUri: 'nested' }),
        Marked: inline(undefined, { CodeUri: 'marked' })
      }),
      'nested/package.json': { publishConfig: { type: 'module' } },
      'nested/index.js': 'Object.assign(exports, { handler: async () => typeof require })',
      'marked/package.json': '\uFEFF{ "type": "module" }',
      'marked/index.js': 'export const handler = async () => typeof require'
    })
  )
  assert.equal(await app.functions.Nested.invoke(), 'function')
  assert.equal(await app.functions.Marked.invoke(), 'undefined')
})

test('two stacks of CDK with the same construct', async () => {
  const stack = name => sam({ Handler886CB40B: inline(`exports.handler = async () => '${name}'`) })
  const app = await engine.load(
    project({ 'cdk.out/Orders.template.json': stack('Orders'), 'cdk.out/Users.template.json': stack('Users') })
  )
  assert.equal(await app.functions.Handler.invoke(), 'Orders')
  assert.equal(await app.functions['Users-Handler'].invoke(), 'Users')
})

test('a zip file', async () => {
  project({
    'index.js': `exports.handler = async () => "${'zipped'.repeat(50)}"`,
    'template.json': sam({ F: inline(undefined, { CodeUri: 'code.zip' }) })
  })
  execFileSync('python3', ['-m', 'zipfile', '-c', 'code.zip', 'index.js'], { cwd: folder })
  rmSync(join(folder, 'index.js'))
  assert.equal(await (await engine.load(folder)).functions.F.invoke(), 'zipped'.repeat(50))
})

test('several APIs, and a function URL that streams', async () => {
  const route = (Type, Path) => ({ Events: { E: { Type, Properties: { Method: 'GET', Path } } } })
  const app = await engine.load(
    project({
      'template.json': sam({
        Rest: inline(
          'exports.handler = async e => ({ statusCode: 200, body: JSON.stringify([e.pathParameters, e.multiValueQueryStringParameters]) })',
          route('Api', '/a/{id}')
        ),
        Http: inline(
          'exports.handler = async () => ({ statusCode: 200, cookies: ["a=1", "b=2"], body: "http" })',
          route('HttpApi', '/b')
        ),
        Url: inline(
          `exports.handler = awslambda.streamifyResponse(async (event, stream) => {
        awslambda.HttpResponseStream.from(stream, { statusCode: 202 }).write('a')
        setTimeout(() => stream.end('b'), 1000)
      })`,
          { FunctionUrlConfig: { AuthType: 'NONE', InvokeMode: 'RESPONSE_STREAM' } }
        )
      })
    })
  )
  assert.deepEqual((await app.http.get('/a/7', { query: { q: ['x y', 2] } })).json(), [
    { id: '7' },
    { q: ['x y', '2'] }
  ])
  assert.deepEqual((await app.http.get('/b')).cookies, ['a=1', 'b=2'])
  await assert.rejects(app.http.get('/c'), /no API has GET \/c. Routes: .*GET \/a\/{id}/)
  assert.equal((await app.apis.ServerlessHttpApi.get('/c')).status, 404)
  assert.deepEqual(
    { ...(await app.functions.Url.http.get('/')), headers: undefined },
    { status: 202, text: 'ab', headers: undefined }
  )
  assert.equal((await engine.function('f', async event => event.rawPath).http.get('/x')).text, '/x')
})

test('the timers of a loaded module are frozen between invocations', async () => {
  const code = project({
    'app.js':
      'let n = 0; setInterval(() => n++, 1000); exports.handler = () => new Promise(r => setTimeout(() => r(n), 10))'
  })
  const f = engine.function('f', 'app.handler', { code })
  assert.equal(await f.invoke(), 0)
  await engine.advance({ minutes: 1 })
  assert.equal(await f.invoke(), 1)
})

test('a module that fails is loaded again by the next invocation', async () => {
  const code = project({
    'a.js': 'console.log("starting"); throw new RangeError("no TABLE")',
    'b.js': 'require("not-installed")',
    'c.js': 'exports.handler = ('
  })
  const a = engine.function('a', 'a.handler', { code })
  await a.call()
  await a.call()
  assert.deepEqual(
    a.runs.map(run => [run.isCold, run.exception.message, run.log]),
    Array(2).fill([true, 'no TABLE', 'starting\n'])
  )
  assert.equal((await engine.function('b', 'b.handler', { code }).call()).error.errorType, 'Runtime.ImportModuleError')
  assert.equal(
    (await engine.function('c', 'c.handler', { code }).call()).error.errorType,
    'Runtime.UserCodeSyntaxError'
  )
})

test('ten years pass exactly', async () => {
  const f = engine.function('f', () => new Promise(resolve => setTimeout(resolve, 100.3))).onSchedule('rate(10 days)')
  await engine.advance({ days: 3650 })
  assert.deepEqual(
    [f.runs.length, f.runs.at(-2).durationMs, engine.now.toISOString()],
    [365, 100, '2035-12-30T00:00:00.000Z']
  )
})

test('a function can be replaced', async () => {
  for (const n of [1, 2]) assert.equal(await engine.function('f', async () => n).invoke(), n)
})

test("a table's stream takes plain values", async () => {
  const table = engine.tableStream('t', { keys: ['id'] })
  const f = engine.function('f', async () => {}).onStream(table, { filters: [{ eventName: ['INSERT', 'REMOVE'] }] })
  table.insert({ id: 'a', all: [1, true, null, { s: new Set(['x']) }] })
  table.modify({ id: 'a' }, { id: 'a', n: 1 })
  table.remove({ id: 'a' })
  await engine.settle()
  assert.deepEqual(
    f.runs.flatMap(run => run.event.Records.map(record => record.eventName)),
    ['INSERT', 'REMOVE']
  )
  assert.deepEqual(f.runs[0].bodies[0].NewImage.all, {
    L: [{ N: '1' }, { BOOL: true }, { NULL: true }, { M: { s: { SS: ['x'] } } }]
  })
})

test('a topic invokes a function, and FIFO messages are unique unless their content decides', async () => {
  const f = engine.function('f', async () => {})
  engine.topic('t').subscribe(f, { filter: { n: [{ numeric: ['>', 1] }] } })
  for (const n of [1, 2]) engine.topics.t.publish({ n }, { attributes: { n } })
  const [unique, byContent] = [engine.queue('a.fifo'), engine.queue('b.fifo', { contentBasedDeduplication: true })]
  engine.topic('u.fifo').subscribe(unique, { raw: true }).publish('x', { group: 'g' })
  for (const queue of [unique, byContent]) queue.send('x', 'x', { group: 'g' })
  await engine.settle()
  assert.deepEqual(
    [f.runs.map(run => run.bodies), unique.messages, byContent.messages],
    [[['{"n":2}']], ['x', 'x', 'x'], ['x']]
  )
})

test('the report has each failure once, and the timeline', async () => {
  engine
    .function('charge', async function charge() {
      console.log('charging')
      throw new Error('declined', { cause: new Error('no funds') })
    })
    .send({ order: 1 })
  await engine.settle()
  engine.close()
  const report = engine.report()
  assert.match(
    report,
    /charge failed 3 times, first at 2026-01-01 00:00:00\n {2}Event: {"order":1}\n {2}Error: declined\n +at charge .*load.test.js/
  )
  assert.match(report, /Caused by: Error: no funds[^]*Output:\n +charging/)
  assert.match(report, /00:03:00 {2}charge: Error: declined\n.*the event was dropped/)
})

test('an engine closes while a request and an injected delay wait', async () => {
  engine.faults({ do: 'slow', duration_ms: 2000 })
  const waiting = engine.function('f', () => 1).http.get('/')
  engine.close()
  await assert.rejects(waiting, { code: 'LI_E_CLOSED' })
})

// ---- bad input

test('settle stops at a message that always fails, and at work that never runs', async () => {
  const queue = engine.queue('q')
  engine
    .function('poisoned', async () => {
      throw new TypeError('no id')
    })
    .onQueue(queue)
  queue.send('a')
  await assert.rejects(
    engine.settle({ maxRuns: 50 }),
    /poisoned: 50 of the last 50 runs; last failure: TypeError: no id/
  )
  engine.function('poisoned', async () => {}, { concurrency: 0 })
  await assert.rejects(engine.settle(), /never runs:\n {2}poisoned: /)
})

test('a wrong name lists the valid ones', async () => {
  await assert.rejects(engine.load(shop, { handlers: { Intak: () => {} } }), /no function named Intak.*Intake/)
  await assert.rejects(engine.load(shop, { parameters: { Stag: 'a' } }), /Stag\b.*Stage/)
  await assert.rejects(
    engine.load(shop, { parameter: {} }),
    /load takes { parameters, handlers, env, .*strict }, not parameter$/
  )
  await assert.rejects(engine.load(join(shop, 'nothing.yaml')), /nothing.yaml/)
  const app = await engine.load(shop)
  assert.throws(() => app.queues.Incomming, /no queue named Incomming. Valid names: .*Incoming\b/)
  assert.throws(() => app.resources.Order, /no resource named Order.*Orders/)
  assert.throws(() => app.functions.Post.start(), /durable/)
  await assert.rejects(app.http.get('orders'), /must begin with \//)
  await assert.rejects(app.functions.Post.http.get('/'), /Post has no function URL/)
  await assert.rejects(app.functions.Legacy.invoke(), /Legacy has the runtime python3.13.*handlers: { Legacy/)
})

test('a wrong handler fails the test at once', async () => {
  assert.throws(() => engine.function('f', 'ap.handler', { code: counter }), /has no file ap.js.*app.js, quote.js/)
  assert.throws(() => engine.function('f', 'app', { code: counter }), /FILE.EXPORT/)
  assert.throws(
    () => engine.function('f', 'app.handler', { code: join(counter, 'nothing') }),
    /nothing is not a folder/
  )
  engine.function('f', 'app.handle', { code: counter }).send()
  await assert.rejects(engine.settle(), /exports no function handle. Its functions: handler/)
  const app = await engine.load(project({ 'template.json': sam({ F: inline(undefined, { CodeUri: 'gone' }) }) }))
  await assert.rejects(app.functions.F.invoke(), /F cannot run: CodeUri gone/)
})

test("a template's errors have their lines", async () => {
  project({
    'template.yaml':
      '\ufeffResources:\r\n  Q:\r\n    Type: AWS::SQS::Queue\r\n    Properties:\r\n      QueueName: !Ref Nothing\r\n'
  })
  await assert.rejects(engine.load(folder), /template.yaml:5:\d+: .*Nothing/)
})

test('wrong options are named as the package names them', () => {
  const f = engine.function('f', () => {})
  assert.throws(() => engine.queue('q.fifo').send('a'), /needs a message group/)
  assert.throws(() => f.onStream(engine.stream('s'), { parallelization: 11 }), /parallelization\b.*10/)
  assert.throws(() => f.onStream(engine.streams.s, { start: 'first' }), /start is one of TRIM_HORIZON, LATEST/)
  assert.throws(
    () => engine.function('g', () => {}, { timeout: 9999 }),
    /timeout must be between 0.001 and 1800, but is 9999 seconds/
  )
  assert.throws(() => f.on('s4'), /Valid kinds: .*\bs3\b/)
  assert.throws(() => engine.tableStream('t').insert({ n: 1 }), /must have its key id/)
  assert.throws(() => engine.topic('t').subscribe('q'), /a queue or a function/)
  assert.throws(() => engine.tableStream('t').insert({ id: 'a', at: new Date() }), /DynamoDB has no type/)
})

test('tenants have their own module state', async () => {
  const code =
    'const seen = []; exports.handler = async (event, context) => { seen.push(context.tenantId); return seen }'
  const app = await engine.load(
    project({ 'template.json': sam({ F: inline(code, { TenancyConfig: { TenantIsolationMode: 'PER_TENANT' } }) }) })
  )
  const isolated = app.functions.F
  assert.deepEqual(await isolated.invoke({}, { tenant: 'a' }), ['a'])
  isolated.send({}, { tenant: 'b' })
  await app.settle()
  assert.deepEqual(await isolated.invoke({}, { tenant: 'b' }), ['b', 'b'])
  await assert.rejects(isolated.invoke(), /Add a valid tenant ID/)
})
