// The common cases under vitest, and vitest's own mocks and imports.
import { createRequire } from 'node:module'
import middy from '@middy/core'
import { test } from 'lambdainvoke/vitest'
import { expect, vi } from 'vitest'
import { price } from '../shop/src/esm/tariff.mjs'

vi.mock('../shop/src/esm/tariff.mjs')
vi.setConfig({ testTimeout: 300000 })

createRequire(import.meta.url)('./cases.js')(
  (name, body) => test(name, ({ engine }) => body(engine)),
  (actual, expected) => expect(actual).toStrictEqual(expected)
)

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
