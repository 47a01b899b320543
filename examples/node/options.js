'use strict'

// What calls are given by name. One that is unknown or of another kind is refused: the test would go on without it, and nobody would notice.

const { inspect } = require('node:util')

const NUMBER = ['a number, 0 or more', value => typeof value === 'number' && value >= 0 && value < 2 ** 31]
const WHOLE = ['a whole number, 0 or more', value => Number.isInteger(value) && value >= 0 && value < 2 ** 31]
const TIME = ['a number', Number.isFinite]
const BOOLEAN = ['true or false', value => typeof value === 'boolean']
const TARGET = ['a queue, a function or an ARN', value => typeof value === 'string' || typeof value?.arn === 'string']
const QUEUE = ['what engine.queue() gives', value => typeof value?.arn === 'string' && typeof value.send === 'function']

const OPTIONS = {
  Engine: { realTime: BOOLEAN, start: ['a Date or milliseconds since 1970', value => Number.isFinite(Number(value))] },
  function: { timeout: NUMBER, memory: WHOLE, concurrency: WHOLE, retries: WHOLE, maxAge: NUMBER, onSuccess: TARGET, onFailure: TARGET, deadLetter: TARGET },
  queue: { maxReceives: WHOLE, deadLetter: QUEUE, visibility: NUMBER },
  onQueue: { batch: WHOLE, window: NUMBER, filters: ['an array', Array.isArray], partial: BOOLEAN },
  advance: { days: TIME, hours: TIME, minutes: TIME, seconds: TIME }
}

function need (what, [kind, is], value) {
  if (!is(value)) throw new TypeError(`${what} is ${kind}, not ${inspect(value, { depth: 0 })}`)
}

function checked (call, options) {
  const known = OPTIONS[call]
  const takes = `${call} takes { ${Object.keys(known).join(', ')} }`
  if (options === null || typeof options !== 'object') throw new TypeError(`${takes}, not ${inspect(options)}`)
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(known, name)) throw new TypeError(`${takes}, not ${name}`)
    if (value !== undefined) need(name, known[name], value)
  }
  return options
}

module.exports = { checked, need, QUEUE }
