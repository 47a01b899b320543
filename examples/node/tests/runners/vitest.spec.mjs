// The common cases under vitest, and vitest's own mocks and imports.
import { createRequire } from 'node:module'
import middy from '@middy/core'
import { createTest, test } from 'lambdainvoke/vitest'
import { expect, vi } from 'vitest'
import { price } from '../shop/src/esm/tariff.mjs'

vi.mock('../shop/src/esm/tariff.mjs')
vi.setConfig({ testTimeout: 300000 })

const require = createRequire(import.meta.url)
const withEngine = (name, body) => test(name, ({ engine }) => body(engine))
const equal = (actual, expected) => expect(actual).toStrictEqual(expected)

require('./cases.js')(withEngine, equal)
require('./isolation.js')(withEngine, equal)
require('./table.js')(withEngine, equal, 'vitest')
require('./strict.js')(withEngine, equal, {
  name: 'vitest',
  load: file => import(file),
  spy(owner, name, fake) {
    const spy = vi.spyOn(owner, name).mockImplementation(fake)
    return () => spy.mockRestore()
  }
})

createTest({ start: 'now' })('createTest passes its options to the engine', ({ engine }) => {
  expect(Math.abs(engine.now - (performance.timeOrigin + performance.now()))).toBeLessThan(3600000)
})

test('vi.setSystemTime applies to a warm handler, and ends', async ({ engine }) => {
  const f = engine.function('f', async () => new Date().toISOString().slice(0, 10))
  await f.invoke()
  vi.setSystemTime('2020-06-01T12:00:00Z')
  const mocked = await f.invoke()
  vi.useRealTimers()
  expect([mocked, await f.invoke()]).toEqual(['2020-06-01', '2026-01-01'])
})

test('the report names fake timers as the cause of a timeout', async ({ engine }) => {
  vi.useFakeTimers()
  const sleeper = engine.function('f', () => new Promise(resolve => setTimeout(resolve, 500)))
  const error = await sleeper.invoke().catch(failure => failure)
  vi.useRealTimers()
  expect(error.message).toMatch(/timed out/)
  expect(engine.report()).toMatch(/f has timed out under the test runner's fake timers/)
})

test('vi.spyOn applies to a CommonJS module that the test has imported, and to TypeScript', async ({ engine }) => {
  const folder = name => new URL(`../shop/src/${name}`, import.meta.url)
  const spies = [
    vi.spyOn((await import('../shop/src/counter/tariff.js')).default, 'price').mockReturnValue(7),
    vi.spyOn(await import('../shop/src/ts/lib/price.ts'), 'price').mockReturnValue(8)
  ]
  const commonJs = await engine.function('a', 'quote.handler', { code: folder('counter') }).invoke()
  const [typeScript] = await engine.function('b', 'app.handler', { code: folder('ts') }).invoke({ n: 1 })
  for (const spy of spies) spy.mockRestore()
  expect([commonJs, typeScript]).toEqual([7, 8])
})

test('a spy that cannot apply fails the test, instead of running the real function', async ({ engine }) => {
  const folder = require('./project.js').project({
    'layer/nodejs/node_modules/tax/index.js': '',
    'src/app.mjs': "import 'tax'\nimport { charge } from './pay.mjs'\nexport const handler = async () => charge()",
    'src/pay.mjs': "export const charge = () => 'real'"
  })
  vi.spyOn(await import(`${folder}/src/pay.mjs`), 'charge')
  const f = engine.function('f', 'app.handler', { code: `${folder}/src`, layers: [`${folder}/layer`], timeout: 900 })
  await expect(f.invoke()).rejects.toThrow(/mock of charge of .*pay.mjs cannot apply/)
})

test('vi.mock applies to a handler that the engine loads', async ({ engine }) => {
  price.mockReturnValue(5)
  expect(
    await engine.function('f', 'quote.handler', { code: new URL('../shop/src/esm', import.meta.url) }).invoke()
  ).toBe(5)
})

test('an import through vitest holds the clock', async ({ engine }) => {
  vi.resetModules()
  const call = await engine
    .function(
      'f',
      middy(async () => (await import('../shop/src/ts/lib/price.ts')).price(2))
    )
    .call()
  expect([call.payload, call.durationMs]).toEqual([4, 0])
})

for (const bundle of [undefined, true])
  test(`BuildProperties: a module mock applies unless bundle is true, and it is ${bundle}`, async ({ engine }) => {
    const template = require('./project.js').builtProject(
      { Define: ['process.env.STAGE="prod"'] },
      {
        'src/a.js': "import { pay } from './pay.js'; export const handler = async () => pay()",
        'src/pay.js': 'export const pay = () => process.env.STAGE'
      }
    )
    vi.doMock(template.replace('template.json', 'src/pay.js'), () => ({ pay: () => 'mocked' }))
    expect(await (await engine.load(template, { bundle })).functions.F.invoke()).toBe(bundle ? 'prod' : 'mocked')
  })
