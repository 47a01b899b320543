// A function whose Format differs from that of its source gets the test's packages, and still behaves as its deployed bundle does.
'use strict'

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { pathToFileURL } = require('node:url')
const { Engine } = require('lambdainvoke')
const { builtProject } = require('./runners/project.js')

const OTHER_FORMAT = { module: {}, commonjs: { Format: 'esm', OutExtension: ['.js=.mjs'] } }
const DUAL = { import: './index.mjs', require: './index.cjs' }
const PAYING = "import api from 'pay'; export const handler = async () => api.pay()"
const VARIABLES = 'export const handler = async () => `${typeof __dirname} ${typeof import.meta.url}`'

for (const [type, name, exports, source, expected] of [
  ['module', 'a spy on an ES module', './index.mjs', PAYING, 'spy'],
  ['module', 'a spy on a package that only import finds', { import: './index.mjs' }, PAYING, 'spy'],
  ['module', 'a spy on a package with both formats', DUAL, PAYING, 'spy'],
  ['module', 'the variables of CommonJS', DUAL, VARIABLES, 'string undefined'],
  ['module', 'require', DUAL, "export const handler = async () => require('node:util').format('ok')", 'ok'],
  ['module', 'module.exports', DUAL, "module.exports = { handler: async () => 'ok' }", 'ok'],
  ['commonjs', 'a spy on a package with both formats', DUAL, PAYING, 'spy'],
  ['commonjs', 'the variables of an ES module', DUAL, VARIABLES, 'undefined string'],
  ['commonjs', "a package's handler", DUAL, "export * from 'pay'", 'ok'],
  ['commonjs', 'a top-level await', DUAL, "const text = await 'ok'; export const handler = async () => text", 'ok']
]) {
  test(`source of the type ${type}: ${name}`, async t => {
    const template = builtProject(
      { Target: 'es2022', ...OTHER_FORMAT[type] },
      {
        'src/package.json': { type },
        'src/a.ts': source,
        'src/spied.js': type === 'module' ? "export { default } from 'pay'" : "module.exports = require('pay')",
        'src/node_modules/pay/package.json': { exports },
        'src/node_modules/pay/index.mjs':
          "export default { pay: () => 'real' }; export const handler = async () => 'ok'",
        'src/node_modules/pay/index.cjs': "exports.pay = () => 'real'"
      }
    )
    const spied = await import(new URL('src/spied.js', pathToFileURL(template)))
    t.mock.method(spied.default, 'pay', () => 'spy')
    const engine = new Engine()
    t.after(() => engine.close())
    assert.equal(await (await engine.load(template)).functions.F.invoke(), expected)
  })
}
