const { explore } = require('lambdainvoke')

jest.setTimeout(300000)

describe('orders', () => {
  require('./explore.js')(
    (name, body, options) => test(name, () => explore(body, options)),
    (actual, expected) => expect(actual).toBe(expected)
  )
})

require('./explore-expect.js')(test, expect)
