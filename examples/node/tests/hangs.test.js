// A run that blocks the test's thread ends the process, and says where it is. The cases mostly wait, so they run at once.
'use strict'

const assert = require('node:assert/strict')
const { execFile } = require('node:child_process')
const { describe, test } = require('node:test')

const PROGRAM = `
  const block = ms => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
  const readPipe = () => require('node:child_process').execFileSync(process.execPath, ['-e', 'setInterval(console.log, 500); process.stdout.on("error", () => process.exit())'])
  const engine = new (require('lambdainvoke').Engine)()
  async function stuck() { await null; IN_HANDLER }
  engine.function('work', stuck, { timeout: 1 }).invoke().then(() => { IN_TEST; console.error('has ended') })`

describe('a blocked thread', { concurrency: true }, () => {
  for (const [name, options, inHandler, inTest, expected] of [
    ['in a loop', [], 'for (;;) block(5)', '', /a run hangs.* was work\.[^]*at stuck/],
    ['in a native call', [], 'readPipe()', '', /a run hangs.* was work\.[^]*native call/],
    ['in the test', [], '', 'block(13000)', /has ended/],
    ['under a debugger', ['--inspect=127.0.0.1:0'], 'block(13000)', '', /has ended/]
  ]) {
    test(name, async () => {
      const words = [...options, '-e', PROGRAM.replace('IN_HANDLER', inHandler).replace('IN_TEST', inTest)]
      const settings = { cwd: __dirname, env: { ...process.env, LAMBDAINVOKE_HANG_SECONDS: '1' }, timeout: 300000 }
      const [, , stderr] = await new Promise(done => execFile(process.execPath, words, settings, (...all) => done(all)))
      assert.match(stderr, expected)
    })
  }
})
