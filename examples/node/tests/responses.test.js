// What the response of a handler means for a queue's messages.
const assert = require('node:assert/strict')
const { createHash } = require('node:crypto')
const { afterEach, beforeEach, test } = require('node:test')
const { Engine } = require('lambdainvoke')

let engine
beforeEach(() => {
  engine = new Engine()
})
afterEach(() => engine.close())

const firstFails = event => ({
  batchItemFailures: event.Records.filter(r => r.body === 'a').map(r => ({ itemIdentifier: r.messageId }))
})

for (const [respond, partial, left] of [
  [() => 'ok', undefined, []],
  [() => [1], undefined, []],
  [() => ({ statusCode: 200 }), undefined, []],
  [firstFails, undefined, ['a']],
  [() => ({ batchItemFailures: [{ itemIdentifier: 'unknown' }] }), undefined, ['a', 'b']],
  [() => 'ok', true, ['a', 'b']],
  [firstFails, true, ['a']],
  [() => 'ok', false, []],
  [firstFails, false, []]
]) {
  test(`partial: ${partial}, ${respond.name || respond} leaves [${left}]`, async () => {
    const inbox = engine.queue('inbox')
    inbox.send('a', 'b')
    engine.function('orders', async event => respond(event)).onQueue(inbox, { partial })
    await engine.advance({ minutes: 2 })
    assert.deepEqual(inbox.messages, left)
  })
}

test('partial is a boolean', () => {
  assert.throws(
    () => engine.function('orders', () => {}).onQueue(engine.queue('inbox'), { partial: 'no' }),
    /partial is true or false/
  )
})

test('a message has the MD5 of its body', async () => {
  const sums = []
  const inbox = engine.queue('inbox')
  engine
    .function('orders', event => {
      sums.push(event.Records[0].md5OfBody)
    })
    .onQueue(inbox)
  inbox.send('Köln')
  await engine.advance({ minutes: 1 })
  assert.deepEqual(sums, [createHash('md5').update('Köln').digest('hex')])
})
