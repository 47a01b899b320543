// node.sh compiles this file, because Node.js 20 does not have `using`, and runs it with `node --test`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Engine } from 'lambdainvoke'

require('./cases.js')((name: string, body: (engine: Engine) => Promise<void>) => test(name, async () => {
  using engine = new Engine()
  await body(engine)
}), assert.deepEqual)
