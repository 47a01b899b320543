const { explore } = require('lambdainvoke')

jest.setTimeout(300000)

describe('orders', () => {
  require('./explore.js')(
    (name, body, options) => test(name, () => explore(body, options)),
    (actual, expected) => expect(actual).toBe(expected)
  )
})

require('./explore-expect.js')(test, expect)

test.concurrent('a concurrent test that cannot be explored fails', async () => {
  let nScenarios = 0
  const search = explore(async ({ engine }) => {
    engine.function('f', () => {}).send()
    await engine.settle()
    expect(++nScenarios).toBe(1)
  })
  await expect(search).rejects.toThrow('cannot be explored')
})
