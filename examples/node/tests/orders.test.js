// What happens to orders, in hours that pass at once.
'use strict'

const assert = require('node:assert/strict')
const { beforeEach, afterEach, test } = require('node:test')
const { Engine } = require('lambdainvoke')
const { setTimeout: sleep } = require('node:timers/promises')
const app = require('./app.js')

let engine, runs, after, tries

beforeEach(() => {
  engine = new Engine()
  runs = []
  after = []
  tries = 0
})
afterEach(() => engine.close())

const flaky = async event => {
  if (++tries < 3) throw new Error('the payment service is away')
  return { charged: event.order }
}
const report = async event => {
  runs.push(event.time)
}
const slow = async event => {
  await sleep(5000)
  after.push(event)
}

test('three attempts', async () => {
  // flaky fails twice
  const charged = engine.queue('charged')
  const event = engine.function('orders', flaky, { onSuccess: charged }).send({ order: 1 })
  await engine.advance({ hours: 1 })
  assert.deepEqual(
    event.attempts.map(a => a.at),
    [0, 60, 180]
  )
  assert.deepEqual(charged.messages[0].responsePayload, { charged: 1 })
})

test('a dead letter', async () => {
  const dead = engine.queue('dead')
  engine.function('orders', app.handler, { deadLetter: dead }).send({ declined: true })
  await engine.advance({ hours: 1 })
  assert.deepEqual(dead.messages, [{ declined: true }])
})

test('a batch with one bad message', async () => {
  // the handler answers with batchItemFailures
  const dead = engine.queue('dead')
  const inbox = engine.queue('inbox', { maxReceives: 2, deadLetter: dead })
  engine.function('orders', app.handler).onQueue(inbox)
  inbox.send({ n: 1 }, { n: 2, bad: true })
  await engine.advance({ minutes: 10 })
  assert.deepEqual(dead.messages, [{ n: 2, bad: true }])
  assert.deepEqual(inbox.messages, [])
})

test('a week', async () => {
  engine.function('report', report).onSchedule('cron(0 9 ? * MON-FRI *)')
  await engine.advance({ days: 7 })
  assert.equal(runs.length, 5)
})

test('a time-out', async () => {
  // slow awaits 5 s of virtual time; then after.push(event)
  const event = engine.function('slow', slow, { timeout: 3 }).send()
  await engine.advance({ hours: 1 })
  assert.deepEqual(
    event.attempts.map(a => a.took),
    [3, 3, 3]
  )
  assert.deepEqual(after, [])
})

test('one at a time', async () => {
  const one = engine.function('one', slow, { timeout: 9, concurrency: 1 })
  const events = [0, 1, 2].map(n => one.send({ n }))
  await engine.advance({ minutes: 5 })
  assert.deepEqual(
    events.map(e => e.state),
    ['succeeded', 'succeeded', 'succeeded']
  )
})
