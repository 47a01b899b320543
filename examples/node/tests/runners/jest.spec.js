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

require('./cases.js')(
  (name, body) => test(name, () => body(engine)),
  (actual, expected) => expect(actual).toStrictEqual(expected)
)

test('jest.mock applies to a handler that the engine loads', async () => {
  require('../shop/src/counter/tariff.js').price.mockReturnValue(5)
  expect(await engine.function('f', 'quote.handler', { code: join(__dirname, '../shop/src/counter') }).invoke()).toBe(5)
})
