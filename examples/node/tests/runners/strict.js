// The tests of AWS's conditions, of the test's spies and of the one date, which must pass under every runner. tools has the runner's name, its
// load(file), and its spy(owner, name, fake), which returns a function that restores the method.
'use strict'

const { existsSync, readFileSync } = require('node:fs')
const { tmpdir } = require('node:os')
const { basename, join } = require('node:path')
const { setTimeout: sleep } = require('node:timers/promises')
const { runInThisContext } = require('node:vm')
const { GetSecretValueCommand, SecretsManagerClient } = require('@aws-sdk/client-secrets-manager')
const { SQSClient, SendMessageCommand } = require('@aws-sdk/client-sqs')
const { builtProject, project } = require('./project.js')

const realProcess = runInThisContext('process') // jest gives a test a copy

// The handler is in the first of the files, which are in the folder src.
function named(engine, files, options = {}) {
  const folder = project(Object.fromEntries(Object.entries(files).map(([name, text]) => [`src/${name}`, text])))
  const handler = Object.keys(files)[0].replace(/\.\w+$/, '.handler')
  const code = join(folder, 'src')
  return Object.assign(
    engine.function(`f${Object.keys(engine.functions).length}`, handler, { code, timeout: 900, ...options }),
    { code }
  )
}

async function withVariable(name, value, body) {
  const before = process.env[name]
  process.env[name] = value
  try {
    return await body()
  } finally {
    if (before === undefined) delete process.env[name]
    else process.env[name] = before
  }
}

const OK = "export const handler = async () => 'ok'\n"

const MISTAKES = {
  'an import from outside the code': [
    { 'a.mjs': `import '../rates.mjs'\n${OK}`, '../rates.mjs': '' },
    /outside the function's code/
  ],
  'a require from outside the code': [
    { 'a.js': "require('./b')\nexports.handler = async () => 'ok'", 'b.js': "require('../rates')", '../rates.js': '' },
    /^Runtime.ImportModuleError.*outside the function's code/
  ],
  'an import without its extension': [{ 'a.mjs': `import './one'\n${OK}`, 'one.mjs': '' }, /Cannot find module .*one'/],
  'the same after a comment that has one': [
    { 'a.mjs': `let a /* import('./one') */\nimport './one'\n${OK}`, 'one.mjs': '' },
    /Cannot find module .*one'/
  ],
  'an import of JSON without its type': [
    { 'a.mjs': `import rates from './rates.json'\n${OK}`, 'rates.json': '1' },
    /import attribute|import assertion/
  ],
  '__dirname in an ES module': [
    { 'a.mjs': 'export const handler = async () => __dirname' },
    /^ReferenceError: __dirname is not defined/
  ],
  'require in an ES module': [
    { 'a.mjs': "export const handler = async () => require('node:os').EOL" },
    /^ReferenceError: require is not defined/
  ],
  'an ES module whose package.json is not deployed': [
    { 'a.js': OK, '../package.json': { type: 'module' } },
    /^Runtime.UserCodeSyntaxError/
  ],
  'a write beside the code': [
    { 'a.js': "exports.handler = () => require('fs/promises').writeFile('out.txt', 'a')" },
    /EROFS/
  ]
}

const PAY = `
class Declined extends Error {}
class Bank { transfer() { return 'real' } }
const gateway = { refund: () => 'real' }
const charge = () => 'real'
let n = 0
const count = () => ++n
`
const CHECKOUT = `async event => {
  if (event.decline) throw new Declined()
  try {
    return [charge(), gateway.refund(), new Bank().transfer(), count()]
  } catch (error) {
    return error instanceof Declined
  }
}`
const NAMES = '{ Bank, Declined, charge, count, gateway }'
const SHOPS = {
  js: {
    'app.js': `const ${NAMES} = require('./pay.js')\nexports.handler = ${CHECKOUT}`,
    'pay.js': `${PAY}module.exports = ${NAMES}`
  },
  mjs: {
    'app.mjs': `import ${NAMES} from './pay.mjs'\nexport const handler = ${CHECKOUT}`,
    'pay.mjs': `${PAY}export ${NAMES}`
  }
}

function conditions(test, equal) {
  for (const [name, [files, said]] of Object.entries(MISTAKES)) {
    test(`fails as on AWS: ${name}`, async engine => {
      const { error } = await named(engine, files).call()
      equal(said.test(`${error?.errorType}: ${error?.errorMessage}`) || error, true)
    })
  }

  test('an optional require, a comment and createRequire are no mistakes', async engine => {
    const optional =
      "let local = 'none'\ntry { local = require('../local') } catch {}\nexports.handler = async () => local"
    equal(await named(engine, { 'a.js': optional, '../local.js': 'module.exports = 1' }).invoke(), 'none')
    const own = `// import './one'\nimport './one.mjs'\nimport { createRequire } from 'node:module'\nconst require = createRequire(import.meta.url)\nrequire('node:os')\n${OK}`
    equal(await named(engine, { 'a.mjs': own, 'one.mjs': '' }).invoke(), 'ok')
    const typed = "import n from './n.json' with { type: 'json' }\nexport const handler = async () => n"
    equal(await named(engine, { 'a.mjs': typed, 'n.json': '1' }).invoke(), 1)
    equal(engine.report().includes('Notes'), false)
  })

  test('text that looks like an import changes nothing', async engine => {
    const text =
      "const a = /** @type {import('.').A} */ (`\nimport './b'\nimport './never.mjs'\nexport {}`) // import('./b')\nconst c = [\"require('../c')\", /import('.')/, db => db.import('./b')]\n"
    const others = { 'b.mjs': 'export default 1', 'b.js': 'module.exports = 1', 'never.mjs': 'throw new Error()' }
    const sources = {
      'index.js': `${text}exports.handler = async () => [require('./b.js'), new Error('x').stack.slice(0, 8)]`,
      'index.mjs': `${text}import b from './b.mjs'\nexport const handler = async () => [b, new Error('x').stack.slice(0, 8)]`
    }
    for (const [name, source] of Object.entries(sources))
      equal(await named(engine, { [name]: source, ...others }).invoke(), [1, 'Error: x'])
    equal(engine.report().includes('Notes'), false)
  })

  test('a wrong import that never runs does not replace an error', async engine => {
    const source =
      "exports.handler = async event => { if (event.load) await import('.'); throw new RangeError('closed') }"
    equal((await named(engine, { 'index.js': source }).call()).error.errorMessage, 'closed')
  })

  test("strict: false gives back the test's variables, import path, directory and callbacks", async engine => {
    const files = {
      'a.js':
        "exports.handler = (e, c, callback) => callback(null, [process.env.ONLY_HERE, require('../rates'), process.cwd()])",
      '../rates.js': 'module.exports = 2'
    }
    const f = named(engine, files, { strict: false, runtime: 'nodejs24.x' })
    equal(await withVariable('ONLY_HERE', 'a', () => f.invoke()), ['a', 2, process.cwd()])
  })

  test('a variable that only the test has is missing, and the report says so', async engine => {
    const read = "async () => [process.env.ONLY_HERE, 'ONLY_HERE' in structuredClone(process.env), process.env.GIVEN]"
    for (const files of [{ 'a.js': `exports.handler = ${read}` }, { 'a.mjs': `export const handler = ${read}` }]) {
      const f = named(engine, files, { env: { GIVEN: 'b' } })
      equal(await withVariable('ONLY_HERE', 'a', () => f.invoke()), [null, false, 'b'])
    }
    equal(/f0 read the environment variable ONLY_HERE/.test(engine.report()), true)
  })

  test('the report does not ask for the variable that Powertools has set in the test', async engine => {
    const f = named(engine, { 'a.js': 'exports.handler = async () => process.env.AWS_SDK_UA_APP_ID' })
    equal(await withVariable('AWS_SDK_UA_APP_ID', 'PT/NO-OP/2.0.0/PTEnv/NA', () => f.invoke()), null)
    equal(engine.report().includes('AWS_SDK_UA_APP_ID'), false)
  })

  test('the report does not ask for a variable that only a bundled package has read', async engine => {
    const ofPackage = '// node_modules/p/index.js\nvar home = process.env.OF_PACKAGE\n'
    const bundle = named(engine, {
      'a.js': `${ofPackage}// src/b.js\nexports.handler = async () => process.env.ONLY_HERE`
    })
    const minified = named(engine, { 'a.js': `exports.handler=async()=>process.env.OF_PACKAGE${';0'.repeat(600)}` })
    for (const f of [bundle, minified])
      await withVariable('OF_PACKAGE', 'a', () => withVariable('ONLY_HERE', 'a', () => f.invoke()))
    equal(
      engine
        .report()
        .match(/(?<=environment variable )\w+/g)
        .join(),
      'ONLY_HERE'
    )
  })

  test('graceful-fs does not keep the working directory of a handler', async engine => {
    const before = process.cwd()
    const files = {
      'a.js': "require('./polyfills.js'); exports.handler = async () => process.cwd()",
      'polyfills.js': readFileSync(require.resolve('graceful-fs/polyfills.js'), 'utf8')
    }
    for (const f of [named(engine, files), named(engine, files)])
      equal([await f.invoke(), process.cwd()], [f.code, before])
  })

  test('each cold start gets the names that CommonJS re-exports', async engine => {
    const { code } = named(engine, {
      'a.mjs': "import all from './index.cjs'; export const handler = async () => all.next()",
      'index.cjs':
        "const __exportStar = (from, to) => Object.assign(to, from);\n__exportStar(require('./next.cjs'), exports)",
      'next.cjs': 'let n = 0; exports.next = () => ++n'
    })
    for (const name of 'abc') equal(await engine.function(name, 'a.handler', { code }).invoke(), 1)
  })

  const esm = { Format: 'esm', OutExtension: ['.js=.mjs'] }
  const Banner = ["js=import { createRequire } from 'module'; const require = createRequire(import.meta.url);"]
  for (const [name, BuildProperties, source, expected] of [
    ['a loader', { Loader: ['.html=text'] }, "import value from './page.html'", /^ok$/],
    ['no loader', {}, "import value from './page.html'", /No loader is configured/],
    ['a definition', { Define: ['STAGE="a=b"'], MainFields: 'module,main' }, 'const value = STAGE', /^a=b$/],
    ['an unknown option', { Wrong: true }, 'const value = 1', /Invalid option.*wrong/],
    ['await in CommonJS', {}, 'const value = await 1', /Top-level await/],
    ['require in an ES module', esm, "import value from 'old'", /Dynamic require of "node:util"/],
    ['require with a banner', { ...esm, Banner }, "import value from 'old'", /^ok$/],
    ['an external package', { ...esm, External: ['old'] }, "import value from 'old'", /^ok$/],
    ['require that is not reached', esm, "import { value } from 'late'", /^ok$/],
    ['an ES module named .js', { Format: 'esm' }, 'const value = 1', /Unexpected token 'export'/],
    ['a package that is an ES module', {}, "import value from 'new/index.mjs'", /^ok$/]
  ]) {
    test(`BuildProperties: ${name}`, async engine => {
      const template = builtProject(BuildProperties, {
        'src/a.ts': `${source}\nexport const handler = async (): Promise<unknown> => value`,
        'src/page.html': 'ok',
        'src/node_modules/old/index.js': "module.exports = require('node:util').format('%s', 'ok')",
        'src/node_modules/late/index.js': "Object.assign(exports, { value: 'ok', later: () => require('node:util') })",
        'src/node_modules/new/index.mjs': "export default 'ok'"
      })
      const call = await (await engine.load(template)).functions.F.call()
      const outcome = String(call.error?.errorMessage ?? call.payload)
      equal(expected.test(outcome) || outcome, true)
    })
  }

  test('the working directory is the folder of the code, also for handlers that overlap', async engine => {
    const handler = `const fs = require('fs')
      const atInit = fs.readFileSync('data.txt', 'utf8')
      exports.handler = async () => {
        await new Promise(resolve => setTimeout(resolve, 1000))
        const child = require('child_process').execFileSync(process.execPath, ['-p', 'fs.readFileSync("data.txt", "utf8")'])
        const streamed = await fs.createReadStream('data.txt').toArray()
        return [atInit, await fs.promises.readFile('./data.txt', 'utf8'), String(child).trim(), String(streamed), require('path').resolve('.')]
      }`
    const [a, b] = ['a', 'b'].map(text => named(engine, { 'a.js': handler, 'data.txt': text }))
    equal(await Promise.all([a.invoke(), b.invoke()]), [
      ['a', 'a', 'a', 'a', a.code],
      ['b', 'b', 'b', 'b', b.code]
    ])
  })

  test('the less usual ways to a variable, a path and the date have the same conditions', async engine => {
    const handler = `exports.handler = async () => {
      Object.defineProperty(process.env, 'DEFINED', { value: 'a', writable: true, enumerable: true, configurable: true })
      const format = new Intl.DateTimeFormat('en-US')
      return [process.env.DEFINED, require('fs').realpathSync.native('a.js'), format.format(), format.formatToParts()[0].value]
    }`
    const f = named(engine, { 'a.js': handler })
    equal([await f.invoke(), 'DEFINED' in process.env], [['a', join(f.code, 'a.js'), '1/1/2026', '1'], false])
  })

  test('the time zone is UTC or that of the function', async engine => {
    const files = {
      'a.js':
        "exports.handler = async () => [new Date(0).getHours(), +new Date(1970, 0, 2), Date.parse('1970-01-02T00:00'), new Intl.DateTimeFormat('de', { timeStyle: 'short' }).format(0)]"
    }
    const before = new Date(0).getHours() // node.sh sets TZ
    equal(await named(engine, files).invoke(), [0, 864e5, 864e5, '00:00'])
    equal(await named(engine, files, { env: { TZ: 'Europe/Berlin' } }).invoke(), [1, 828e5, 828e5, '01:00'])
    equal(new Date(0).getHours(), before)
  })

  test('the engine has its own temporary folder', async engine => {
    const write =
      "exports.handler = async () => { const folder = require('os').tmpdir(); require('fs').writeFileSync(folder + '/a', ''); return folder }"
    const folder = await named(engine, { 'a.js': write }).invoke()
    equal([folder === tmpdir(), existsSync(join(folder, 'a'))], [false, true])
    engine.close()
    equal(existsSync(folder), false)
  })

  test('an unhandled rejection or an exception fails the invocation, and not the test run', async engine => {
    const rejects = engine.function('rejects', async () => {
      Promise.reject(new Error('lost'))
      await sleep(200)
    })
    const throws = engine.function('throws', () => new Promise(() => setImmediate(() => JSON.parse('{'))))
    equal(
      [(await rejects.call()).error.errorType, (await throws.call()).error.errorType],
      ['Runtime.UnhandledPromiseRejection', 'SyntaxError']
    )
  })

  test('a rejection after the response causes a cold start', async engine => {
    const f = named(engine, {
      'a.js': "let n = 0; exports.handler = async () => { Promise.reject(new Error('lost')); return ++n }"
    })
    equal([await f.invoke(), await f.invoke()], [1, 1])
    equal(/had an unhandled rejection after its response: Error: lost/.test(engine.report()), true)
  })

  test('a send that is not awaited waits for the next invocation', async engine => {
    const sqs = new SQSClient()
    const out = engine.queue('out')
    const f = engine.function('f', async ({ body }) => {
      if (body) sqs.send(new SendMessageCommand({ QueueUrl: out.url, MessageBody: body }))
      else await sleep(1000)
    })
    await f.invoke({ body: 'late' })
    while (!engine.report().includes('returned before its request sqs SendMessage')) await sleep(1)
    await engine.advance({ minutes: 1 })
    equal(out.messages, [])
    await f.invoke({})
    equal(out.messages, ['late'])
  })
}

function spies(test, equal, tools) {
  for (const [extension, files] of Object.entries(SHOPS)) {
    const shop = async engine => {
      const f = named(engine, files)
      const loaded = await tools.load(join(f.code, `pay.${extension}`))
      return [f, loaded.default ?? loaded]
    }

    test(`spies on objects and classes apply to a warm handler, and end: ${extension}`, async engine => {
      const [f, pay] = await shop(engine)
      pay.count()
      equal(await f.invoke(), ['real', 'real', 'real', 1])
      const restores = [
        tools.spy(pay.gateway, 'refund', () => 'fake'),
        tools.spy(pay.Bank.prototype, 'transfer', () => 'fake')
      ]
      equal(await f.invoke(), ['real', 'fake', 'fake', 2])
      for (const restore of restores) restore()
      equal(await f.invoke(), ['real', 'real', 'real', 3])
    })

    test(`instanceof holds between the test and the handler: ${extension}`, async engine => {
      const [f, pay] = await shop(engine)
      await f.call({ decline: true })
      equal([f.runs[0].exception instanceof pay.Declined, new Error() instanceof pay.Declined], [true, false])
      tools.spy(pay.gateway, 'refund', () => {
        throw new pay.Declined()
      })
      equal(await f.invoke(), true)
    })

    test(`a spy that calls the real function has the test's module state: ${extension}`, async engine => {
      const [f, pay] = await shop(engine)
      pay.count()
      const restore = tools.spy(pay.gateway, 'refund', pay.count)
      equal(await f.invoke(), ['real', 2, 'real', 1])
      restore()
    })

    if (extension === 'mjs' && tools.name !== 'vitest') continue // only vitest can spy on an export of an ES module
    test(`a spy on an export applies, and a cold start still resets the module: ${extension}`, async engine => {
      const [f, pay] = await shop(engine)
      const restore = tools.spy(pay, 'charge', () => 'fake')
      equal(await f.invoke(), ['fake', 'real', 'real', 1])
      equal(await engine.function('other', 'app.handler', { code: f.code, timeout: 900 }).invoke(), [
        'fake',
        'real',
        'real',
        1
      ])
      restore()
      equal(await f.invoke(), ['real', 'real', 'real', 2])
    })
  }

  const CHARGE = "const charge = () => 'real'\n"
  const HANDLER = 'exports.handler = async () => charge()\n'
  const BUILDS = {
    'a bundle': { 'out/app.js': `// src/pay.js\n${CHARGE}// src/app.js\n${HANDLER}` },
    'a minified bundle': { 'out/app.js': `${'(()=>{})();'.repeat(100)}${CHARGE}${HANDLER}` },
    'an asset of CDK': {
      'cdk.out/asset.1f/app.js': `const { charge } = require('./pay.js')\n${HANDLER}`,
      'cdk.out/asset.1f/pay.js': `${CHARGE}exports.charge = charge`
    }
  }
  for (const [name, files] of Object.entries(BUILDS)) {
    test(`a spy that cannot reach ${name} causes one warning and a note`, async engine => {
      const folder = project({ ...files, 'src/pay.js': `${CHARGE}exports.charge = charge` })
      const f = engine.function('f', 'app.handler', { code: join(folder, Object.keys(files)[0], '..') })
      const loaded = await tools.load(join(folder, 'src/pay.js'))
      const isAboutSpy = text =>
        text.includes('spy on charge of') && text.includes(join(basename(folder), 'src/pay.js'))
      const warnings = []
      const restores = [tools.spy(realProcess, 'emitWarning', text => warnings.push(String(text)))]
      try {
        await f.invoke()
        equal(isAboutSpy(engine.report()), false)
        restores.push(tools.spy(loaded.default ?? loaded, 'charge', () => 'fake'))
        equal([await f.invoke(), await f.invoke()], ['real', 'real'])
      } finally {
        for (const restore of restores) restore()
      }
      equal([warnings.filter(isAboutSpy).length, isAboutSpy(engine.report())], [1, true])
    })
  }

  test('a spy on a module that is not in the bundle causes no note', async engine => {
    const folder = project({ ...BUILDS['a bundle'], 'src/mail.js': 'exports.send = () => {}' })
    const loaded = await tools.load(join(folder, 'src/mail.js'))
    const restore = tools.spy(loaded.default ?? loaded, 'send', () => {})
    await engine.function('f', 'app.handler', { code: join(folder, 'out') }).invoke()
    restore()
    equal(engine.report().includes('mail.js'), false)
  })

  const POWERTOOLS = {
    'a.js': (name, from) => `const { ${name} } = require('${from}')\n`,
    'a.mjs': (name, from) => `import { ${name} } from '${from}'\n`
  }
  for (const [file, take] of Object.entries(POWERTOOLS)) {
    test(`each execution environment has its own parameters and metrics of Powertools: ${file}`, async engine => {
      const text = `${take('getSecret', '@aws-lambda-powertools/parameters/secrets')}${take('Metrics', '@aws-lambda-powertools/metrics')}
        ${take('SecretsManagerClient', '@aws-sdk/client-secrets-manager')}
        const metrics = new Metrics({ namespace: 'shop' })
        ${file === 'a.js' ? 'exports.' : 'export const '}handler = async ({ stored, metric, flush }) => {
          const { send } = SecretsManagerClient.prototype
          SecretsManagerClient.prototype.send = async () => ({ SecretString: stored })
          metrics.addMetric(metric, 'Count', 1)
          if (flush) metrics.publishStoredMetrics()
          return getSecret('colour').finally(() => { SecretsManagerClient.prototype.send = send })
        }`
      const [a, b] = [named(engine, { [file]: text }), named(engine, { [file]: text })]
      equal(await a.invoke({ stored: 'red', metric: 'OfA' }), 'red')
      equal(await b.invoke({ stored: 'blue', metric: 'OfB', flush: true }), 'blue')
      equal(await a.invoke({ stored: 'green', metric: 'OfA' }), 'red')
      equal(
        ['OfA', 'OfB'].map(name => b.runs[0].log.includes(name)),
        [false, true]
      )
    })
  }
}

function clocks(test, equal) {
  test('the test sees the date of the engine, and keeps its own timers', async engine => {
    await engine.advance({ days: 1 })
    await sleep(2)
    equal(
      [new Date().toISOString(), Date.now()],
      ['2026-01-02T00:00:00.000Z', await engine.function('f', async () => Date.now()).invoke()]
    )
    engine.close()
    equal(Math.abs(Date.now() - performance.timeOrigin - performance.now()) < 3600000, true)
  })

  test('a repeated reading is a little later, and a sleep ends at its exact time', async engine => {
    const start = engine.now.getTime()
    const twice = engine.function('twice', async () => {
      const steps = [Date.now, () => performance.now(), process.hrtime.bigint].map(read => -Number(read() - read()))
      await sleep(1000)
      return [steps[0], steps[1] > 0, steps[2], Date.now() - start]
    })
    equal(await twice.invoke(), [1, true, 1000, 1000])
    const stamp = engine.function('stamp', async () => new Date() - start)
    equal([await stamp.invoke(), await stamp.invoke(), engine.now - start], [1001, 1002, 1000])
  })

  test('a sleep that a handler measures is not too short, in any invocation', async engine => {
    const f = engine.function('f', async () => {
      const start = Date.now()
      await sleep(1000)
      return Date.now() - start
    })
    equal([await f.invoke(), await f.invoke(), await f.invoke()], [1000, 1000, 1000])
    const overlapping = await Promise.all([f.invoke(), f.invoke(), f.invoke()])
    equal(
      overlapping.filter(elapsed => elapsed < 1000),
      []
    )
  })

  test('a request is signed with the real date', async engine => {
    let date
    const handle = async request => {
      date = request.headers['x-amz-date']
      throw new Error('enough')
    }
    const client = new SecretsManagerClient({
      endpoint: 'http://127.0.0.1:1',
      requestHandler: { handle },
      maxAttempts: 1
    })
    await engine.advance({ days: 36500 })
    await engine.function('f', () => client.send(new GetSecretValueCommand({ SecretId: 'a' }))).call()
    const signedAt = Date.parse(date.replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'))
    equal(Math.abs(signedAt - performance.timeOrigin - performance.now()) < 3600000, true)
  })
}

module.exports = (test, equal, tools) => {
  conditions(test, equal)
  spies(test, equal, tools)
  clocks(test, equal)
}
