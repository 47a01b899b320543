// Each execution environment has its own cache of middy, under each runner. That cache is an object in middy 6, and a Map in middy 7.
'use strict'

const assert = require('node:assert/strict')
const { spawnSync } = require('node:child_process')
const { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } = require('node:fs')
const { dirname, join } = require('node:path')
const { test } = require('node:test')

const modules = dirname(dirname(require.resolve('jest/package.json')))
const VERSIONS = { 6: modules, 7: process.env.LIBRARIES ?? '' }
const RUNNERS = {
  node: ["import { test } from 'node:test'", []],
  vitest: ["import { test } from 'vitest'", [join(modules, 'vitest/vitest.mjs'), 'run']],
  jest: ['', ['--experimental-vm-modules', join(modules, 'jest/bin/jest.js'), '--no-cache', '--testRegex']]
}

// As a middleware does, it fetches when it is loaded, and asks the cache in each invocation.
const handlerOf = name => `import { processCache } from '@middy/util'
const options = { cacheKey: 'ssm', cacheExpiry: -1 }
let nFetches = 0
const fetch = () => ({ key: '${name} ' + ++nFetches })
processCache(options, fetch)
export const handler = async () => processCache(options, fetch).value.key`

const CASES = `import assert from 'node:assert/strict'
import { clearCache } from '@middy/util'
import { Engine } from 'lambdainvoke'
import { handler as imported } from './imported.mjs'

for (const name of ['an engine', 'a later engine'])
  test(name, async () => {
    const engine = new Engine()
    const functions = ['mail', 'pay'].map(name => engine.function(name, name + '.handler', { code: 'src', timeout: 900 }))
    const invokeAll = async () => [await functions[0].invoke(), await functions[1].invoke()].join()
    assert.equal(await invokeAll(), 'mail 1,pay 1')
    assert.equal(await invokeAll(), 'mail 1,pay 1')
    assert.match(await engine.function('imported', imported).invoke(), /^imported/)
    clearCache()
    assert.equal(await invokeAll(), 'mail 2,pay 2')
    clearCache(['ssm'])
    assert.equal(await invokeAll(), 'mail 3,pay 3')
    engine.close()
  }, 300000)`

for (const [version, from] of Object.entries(VERSIONS)) {
  for (const [runner, [imports, command]] of Object.entries(RUNNERS)) {
    const skip = !existsSync(join(from, '@middy/util')) && '@middy/util is missing: make all-deps'
    test(`middy ${version} under ${runner}`, { skip }, t => {
      const folder = mkdtempSync(join(__dirname, 'middy-')) // where this package can be found
      t.after(() => rmSync(folder, { recursive: true }))
      cpSync(join(from, '@middy/util'), join(folder, 'node_modules/@middy/util'), { recursive: true })
      mkdirSync(join(folder, 'src'))
      for (const name of ['mail', 'pay']) writeFileSync(join(folder, `src/${name}.mjs`), handlerOf(name))
      writeFileSync(join(folder, 'imported.mjs'), handlerOf('imported'))
      writeFileSync(join(folder, 'package.json'), '{}')
      writeFileSync(
        join(folder, 'cache.spec.mjs'),
        `${imports}\n${runner === 'node' ? CASES.replace(', 300000', '') : CASES}`
      )
      const options = { cwd: folder, env: { ...process.env, NODE_TEST_CONTEXT: undefined }, encoding: 'utf8' }
      const { status, stdout, stderr } = spawnSync(process.execPath, [...command, 'cache.spec.mjs'], options)
      assert.equal(status, 0, stdout + stderr)
    })
  }
}
