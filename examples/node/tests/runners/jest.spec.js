// The common cases under jest, and jest's own mocks.
const { join } = require('node:path')
const { Engine } = require('lambdainvoke')

jest.mock('../shop/src/counter/tariff.js', () => ({ price: jest.fn() }))
jest.setTimeout(300000)

let engine
beforeEach(() => {
  engine = new Engine()
})
afterEach(() => engine.close())

const withEngine = (name, body) => test(name, () => body(engine))
const equal = (actual, expected) => expect(actual).toStrictEqual(expected)

require('./cases.js')(withEngine, equal)
require('./isolation.js')(withEngine, equal)
require('./table.js')(withEngine, equal, 'jest')
require('./strict.js')(withEngine, equal, {
  name: 'jest',
  load: file => (file.endsWith('.mjs') ? import(file) : require(file)),
  spy(owner, name, fake) {
    const spy = jest.spyOn(owner, name).mockImplementation(fake)
    return () => spy.mockRestore()
  }
})

test('jest.mock applies to a handler that the engine loads', async () => {
  require('../shop/src/counter/tariff.js').price.mockReturnValue(5)
  expect(await engine.function('f', 'quote.handler', { code: join(__dirname, '../shop/src/counter') }).invoke()).toBe(5)
})

for (const bundle of [undefined, true])
  test(`BuildProperties: a module mock applies unless bundle is true, and it is ${bundle}`, async () => {
    const template = require('./project.js').builtProject(
      { Define: ['process.env.STAGE="prod"'] },
      {
        'src/a.js': "exports.handler = async () => require('./pay.js').pay()",
        'src/pay.js': 'exports.pay = () => process.env.STAGE'
      }
    )
    jest.doMock(template.replace('template.json', 'src/pay.js'), () => ({ pay: () => 'mocked' }))
    expect(await (await engine.load(template, { bundle })).functions.F.invoke()).toBe(bundle ? 'prod' : 'mocked')
  })
