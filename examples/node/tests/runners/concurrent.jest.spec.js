// jest 29 runs a concurrent test beside the ordinary tests of its file, so this one has a file of its own.
const { explore } = require('lambdainvoke')

jest.setTimeout(300000)

test.concurrent('a concurrent test that cannot be explored fails', async () => {
  let nScenarios = 0
  const search = explore(async ({ engine }) => {
    engine.function('f', () => {}).send()
    await engine.settle()
    expect(++nScenarios).toBe(1)
  })
  await expect(search).rejects.toThrow('cannot be explored')
})
