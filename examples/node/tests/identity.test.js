// Nothing in a process that has imported the package gets the developer's identity, or reaches AWS. Each case is a process with an invented key.
// Its lookups of names fail, so even a broken package would send nothing.
'use strict'

const assert = require('node:assert/strict')
const { spawnSync } = require('node:child_process')
const { join } = require('node:path')
const { test } = require('node:test')
const { project } = require('./runners/project.js')

const KEY = 'AKIA' + 'INVENTED'.repeat(2)
const OFFLINE = `require('node:dns').lookup = (host, ...rest) =>
  host === '127.0.0.1' ? rest.at(-1)(null, ...(rest[0].all ? [[{ address: host, family: 4 }]] : [host, 4]))
    : process.nextTick(rest.at(-1), new Error('would connect to ' + host))`
const COMMON = `${OFFLINE}
  const { DynamoDB } = require('@aws-sdk/client-dynamodb')
  const { S3 } = require('@aws-sdk/client-s3')
  const { SNS } = require('@aws-sdk/client-sns')
  const { SQS } = require('@aws-sdk/client-sqs')
  const logger = { debug() {}, info() {}, warn() {}, error() {} }
  const config = { region: 'us-east-1', maxAttempts: 1, logger }
  const outcome = call => call.then(() => 'ok', error => error.cause?.message ?? error.message)
  const findKey = async more => (await new SQS({ ...config, ...more }).config.credentials()).accessKeyId
  const list = more => outcome(new DynamoDB({ ...config, ...more }).listTables())
`
const profile = name => `[${name}]\naws_access_key_id = ${KEY}\naws_secret_access_key = invented\n`
const home = project({
  '.aws/credentials': profile('default') + profile('work'),
  'parent.js':
    "exports.handler = async () => JSON.parse(require('child_process').execFileSync(process.execPath, ['other.js']))",
  'key.js': `${COMMON} exports.handler = event => findKey(event)`,
  'bundled.js': `${COMMON} exports.send = (QueueUrl, more) => outcome(new SQS({ ...config, ...more }).sendMessage({ QueueUrl, MessageBody: 'm' }))`,
  'other.js': `${COMMON}
    const calls = [findKey(), list(), outcome(new S3(config).listBuckets()), outcome(new SNS(config).listTopics())]
    calls.push(outcome(new SQS(config).sendMessage({ QueueUrl: 'https://sqs.us-east-1.amazonaws.com/0/q', MessageBody: 'm' })))
    Promise.all(calls).then(seen => require('node:worker_threads').parentPort?.postMessage(seen) ?? console.log(JSON.stringify(seen)))`
})

// body is that of an async function. Returns its result, and the standard error.
function run(body, variables) {
  const program = `${COMMON}
    const { execFileSync } = require('node:child_process')
    const { Engine } = require('lambdainvoke')
    const { Worker } = require('node:worker_threads')
    const runChild = (...args) => JSON.parse(execFileSync(process.execPath, args))
    const main = async () => { ${body} }
    main().then(result => console.log(JSON.stringify(result ?? null)))`
  const { PATH, SYSTEMROOT } = process.env
  const env = { PATH, SYSTEMROOT, HOME: home, USERPROFILE: home, AWS_EC2_METADATA_DISABLED: 'true', ...variables }
  const { status, stdout, stderr } = spawnSync(process.execPath, ['-e', program], { cwd: home, env, encoding: 'utf8' })
  assert.equal(status, 0, stderr)
  return { seen: JSON.parse(stdout), stderr }
}

const WITH_KEY = { AWS_ACCESS_KEY_ID: KEY, AWS_SECRET_ACCESS_KEY: 'invented' }
const REFUSED = /was not sent to AWS.*LAMBDAINVOKE_USE_AWS=1/

test('a deployed handler that imports sideEffect keeps its role', () => {
  const body = 'const before = [await findKey(), await list()]; new Engine(); return [...before, await findKey()]'
  const { seen } = run(body, { ...WITH_KEY, AWS_LAMBDA_RUNTIME_API: '127.0.0.1:9001' })
  assert.deepEqual(seen, [KEY, 'would connect to dynamodb.us-east-1.amazonaws.com', 'testing'])
})

test('the key is hidden and calls are refused before the first engine and after the last', () => {
  const { seen, stderr } = run(
    `const before = [await findKey(), await list(), await outcome(fetch('https://sqs.us-east-1.amazonaws.com'))]
    new Engine().close()
    return [before, [await findKey(), await list(), await list({ endpoint: 'http://dynamodb.us-east-1.amazonaws.com' })]]`,
    { ...WITH_KEY, AWS_PROFILE: 'work' }
  )
  for (const [key, ...errors] of seen) {
    assert.equal(key, 'testing')
    for (const error of errors) assert.match(error, REFUSED)
  }
  assert.match(stderr, /A call was refused:\n.*dynamodb.us-east-1.amazonaws.com/)
})

test('a profile that the code names is not found', () => {
  const { seen } = run(`
    const f = new Engine().function('f', 'key.handler', { code: '.', timeout: 900 })
    return [await outcome(findKey({ profile: 'work' })), await outcome(f.invoke({ profile: 'work' }))]`)
  for (const error of seen) assert.match(error, /Could not (load|resolve) credentials/)
})

test('workers, child processes and exit hooks get the placeholder, and an error that says why', () => {
  const { seen, stderr } = run(
    `const engine = new Engine()
    process.on('exit', () => console.error(JSON.stringify(runChild('other.js'))))
    const ofHandler = await engine.function('f', 'parent.handler', { code: '.', timeout: 900 }).invoke()
    engine.close()
    return [ofHandler, await new Promise(resolve => new Worker('./other.js').on('message', resolve))]`,
    { ...WITH_KEY, AWS_USE_FIPS_ENDPOINT: 'true', AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' }
  )
  for (const [key, ...errors] of [...seen, JSON.parse(stderr.match(/^\[.*/m)[0])]) {
    assert.equal(key, 'testing')
    for (const error of errors) assert.match(error, REFUSED)
  }
})

test("a worker keeps the process's options, and a subclass of Worker its methods", () => {
  const child = `require('lambdainvoke')
    class Own extends require('node:worker_threads').Worker { kind = 'own' }
    const worker = new Own("require('node:worker_threads').parentPort.postMessage(process.noDeprecation)", { eval: true })
    worker.on('message', seen => console.log(JSON.stringify([seen, worker.kind])))`
  const args = JSON.stringify(['--no-deprecation', '--max-old-space-size=999', '-e', child])
  assert.deepEqual(run(`return runChild(...${args})`, { NODE_OPTIONS: '--max-old-space-size=999' }).seen, [true, 'own'])
})

test('a child or a worker with variables of its own finds no profile', () => {
  const show = "[process.env.AWS_SHARED_CREDENTIALS_FILE, process.env.AWS_CONFIG_FILE].join(' ')"
  const { seen } = run(`
    const { execFile, execFileSync: runNow } = require('node:child_process')
    const command = [process.execPath, ['-p', "${show}"], { env: { AWS_CONFIG_FILE: 'own' }, encoding: 'utf8' }]
    const worker = new Worker("require('node:worker_threads').parentPort.postMessage(${show})", { ...command[2], eval: true })
    const [ofWorker] = await require('node:events').once(worker, 'message')
    const { stdout } = await require('node:util').promisify(execFile)(...command)
    return [ofWorker, stdout.trim(), runNow(...command).trim()]`)
  assert.deepEqual(seen, Array(3).fill(`${require('node:os').devNull} own`))
})

test("a child that imports the package does not take its parent's endpoint for an emulator", () => {
  const child = `${COMMON} new (require('lambdainvoke').Engine)()
    outcome(new SQS().listQueues()).then(seen => console.log(JSON.stringify(seen)))`
  assert.equal(run(`return runChild('-e', ${JSON.stringify(child)})`).seen, 'ok')
})

test("clients keep AWS's host names, and one that is given AWS_ENDPOINT_URL reaches the engine", () => {
  const outfile = join(home, 'bundle.js')
  require('esbuild').buildSync({ entryPoints: [join(home, 'bundled.js')], bundle: true, platform: 'node', outfile })
  const { seen } = run(`
    const { getSignedUrl } = require('@aws-sdk/s3-request-presigner')
    const command = new (require('@aws-sdk/client-s3').GetObjectCommand)({ Bucket: 'photos', Key: 'k' })
    const { host } = new URL(await getSignedUrl(new S3(config), command))
    require('nock')('https://dynamodb.us-east-1.amazonaws.com').post('/').reply(200, {})
    const faked = await list()
    require('nock').restore()
    const queue = new Engine().queue('q')
    const endpoint = process.env.AWS_ENDPOINT_URL
    const sent = await require('./bundle.js').send(queue.url, { endpoint })
    return [host, faked, sent, await outcome(new SQS({ endpoint }).listQueues()), queue.messages]`)
  assert.deepEqual(seen, ['photos.s3.us-east-1.amazonaws.com', 'ok', 'ok', 'ok', ['m']])
})

test("an emulator's key and endpoint stay, also if the test sets them after the import", () => {
  const own = { AWS_ACCESS_KEY_ID: 'minio', AWS_SECRET_ACCESS_KEY: 's', AWS_ENDPOINT_URL: 'http://emulator.invalid' }
  const check = 'new Engine(); return [await findKey(), process.env.AWS_SESSION_TOKEN, await list()]'
  for (const { seen } of [run(check, own), run(`Object.assign(process.env, ${JSON.stringify(own)}); ${check}`)])
    assert.deepEqual(seen, ['minio', null, 'would connect to emulator.invalid'])
})

test('useNetwork gives the identity until its engine is closed, and not to the handlers of another', () => {
  const { seen } = run(
    `const [engine, other] = [new Engine().useNetwork(), new Engine()]
    const ask = each => each.function('f', 'key.handler', { code: '.', timeout: 900 }).invoke()
    const keys = [await findKey(), await ask(engine), await ask(other)]
    other.close()
    const sent = await list()
    engine.close()
    return [keys, sent, await findKey(), await list()]`,
    { AWS_PROFILE: 'work' }
  )
  assert.deepEqual(seen.slice(0, 3), [
    [KEY, KEY, 'testing'],
    'would connect to dynamodb.us-east-1.amazonaws.com',
    'testing'
  ])
  assert.match(seen[3], REFUSED)
})

test('LAMBDAINVOKE_USE_AWS=1 keeps the identity, and sends to AWS what the engine does not serve', () => {
  const body = `const before = await list()
    const f = new Engine().function('f', 'key.handler', { code: '.', timeout: 900 })
    const fetched = await outcome(fetch('https://b.s3.amazonaws.com'))
    return [await f.invoke(), await outcome(new SQS().listQueues()), before, await list(), fetched, process.env.AWS_ENDPOINT_URL]`
  const sent = 'would connect to dynamodb.us-east-1.amazonaws.com'
  const { seen } = run(body, { ...WITH_KEY, LAMBDAINVOKE_USE_AWS: '1' })
  assert.deepEqual(seen, [KEY, 'ok', sent, sent, 'would connect to b.s3.amazonaws.com', null])
})

test('another value of LAMBDAINVOKE_USE_AWS is reported once, and the identity stays hidden', () => {
  const { seen, stderr } = run('new Engine().close(); return findKey()', { ...WITH_KEY, LAMBDAINVOKE_USE_AWS: 'true' })
  assert.equal(seen, 'testing')
  assert.equal(stderr.match(/LAMBDAINVOKE_USE_AWS must be 1 or 0, but is "true"/g).length, 1)
})
