'use strict'

// What calls are given by name. One that is unknown or of another kind is refused: the test would go on without it, and nobody would notice.

const { inspect } = require('node:util')
const { isAlwaysShared } = require('../modules/packages.js')

// The description of a kind of value, and its test.
const kind = (text, is) => ({ text, is })

const NUMBER = kind('a number, 0 or more', value => typeof value === 'number' && value >= 0 && value < 2 ** 31)
const WHOLE = kind('a whole number, 0 or more', value => Number.isInteger(value) && value >= 0 && value < 2 ** 31)
const POSITIVE = kind('a whole number, 1 or more', value => WHOLE.is(value) && value > 0)
const TIME = kind('a number', Number.isFinite)
const BOOLEAN = kind('true or false', value => typeof value === 'boolean')
const TARGET = kind(
  'a queue, a function or an ARN',
  value => typeof value === 'string' || typeof value?.arn === 'string'
)
const QUEUE = kind(
  'what engine.queue() gives',
  value => typeof value?.arn === 'string' && typeof value.send === 'function'
)
const STREAM = kind('a stream or the stream of a table', value => /:(kinesis|dynamodb):/.test(value?.streamArn))
const SUBSCRIBER = kind('a queue or a function', value => /:(sqs|lambda):/.test(value?.arn))
const TEXT = kind('a string', value => typeof value === 'string')
const PATH = kind('a path or a file URL', value => typeof value === 'string' || value?.protocol === 'file:')
const ARRAY = kind('an array', Array.isArray)
const OBJECT = kind('an object', value => Object.prototype.toString.call(value) === '[object Object]')
const FUNCTION = kind('a function', value => typeof value === 'function')
const ANY = kind('any value', () => true)

const arrayOf = (what, { is }) => kind(`an array of ${what}`, value => Array.isArray(value) && value.every(is))
const objectOf = (what, is) =>
  kind(`an object whose values are ${what}`, value => OBJECT.is(value) && Object.values(value).every(is))
const oneOf = (...words) => kind(`one of ${words.join(', ')}`, value => words.includes(value))
const isScalar = value => ['string', 'number', 'boolean'].includes(typeof value)

const NAMES = kind('a name or an array of names', value => [value].flat().every(TEXT.is))
const COPYABLE = kind(
  'the name of a package',
  value => TEXT.is(value) && /^(@[\w.-]+|(@[\w.-]+\/)?\w[\w.-]*)$/.test(value) && !isAlwaysShared(value)
)
const SCALARS = objectOf('strings, numbers or booleans', isScalar)
const LISTS = objectOf('strings, numbers, booleans or arrays of them', value => [value].flat().every(isScalar))
const ATTRIBUTES = objectOf(
  'strings, numbers, Buffers or arrays',
  value => isScalar(value) || Array.isArray(value) || ArrayBuffer.isView(value)
)

const OPTIONS = {
  Engine: {
    realTime: BOOLEAN,
    start: kind("a Date, milliseconds since 1970 or 'now'", value => value === 'now' || Number.isFinite(Number(value))),
    copyPackages: arrayOf('names of packages or scopes, other than those of the AWS SDK and the test runner', COPYABLE)
  },
  load: {
    parameters: LISTS,
    handlers: objectOf('functions', value => typeof value === 'function'),
    env: SCALARS,
    authorizers: BOOLEAN,
    region: TEXT,
    permissions: oneOf('warn', 'enforce', 'off', 'enforce-all'),
    bundle: BOOLEAN,
    account: TEXT,
    strict: BOOLEAN
  },
  function: {
    timeout: NUMBER,
    memory: WHOLE,
    concurrency: WHOLE,
    retries: WHOLE,
    maxAge: NUMBER,
    onSuccess: TARGET,
    onFailure: TARGET,
    deadLetter: TARGET,
    code: PATH,
    env: SCALARS,
    layers: arrayOf('paths', PATH),
    runtime: kind('a Node.js runtime such as nodejs22.x', value => /^nodejs\d+\.x$/.test(value)),
    strict: BOOLEAN,
    durable: kind('true, false or { timeout, retentionDays }', value => typeof value === 'boolean' || OBJECT.is(value))
  },
  durable: { timeout: POSITIVE, retentionDays: POSITIVE },
  invoke: { tenant: TEXT },
  start: { name: TEXT },
  queue: {
    maxReceives: WHOLE,
    deadLetter: QUEUE,
    visibility: NUMBER,
    delay: NUMBER,
    contentBasedDeduplication: BOOLEAN
  },
  send: { attributes: ATTRIBUTES, group: TEXT, deduplicationId: TEXT, delay: WHOLE },
  onQueue: { batch: WHOLE, window: NUMBER, filters: ARRAY, partial: BOOLEAN },
  stream: { shards: POSITIVE },
  put: { key: TEXT },
  tableStream: {
    keys: kind(
      'an array of one or two attribute names',
      value => Array.isArray(value) && [1, 2].includes(value.length) && value.every(TEXT.is)
    ),
    view: oneOf('NEW_AND_OLD_IMAGES', 'NEW_IMAGE', 'OLD_IMAGE', 'KEYS_ONLY')
  },
  onStream: {
    batch: WHOLE,
    window: WHOLE,
    bisect: BOOLEAN,
    retries: WHOLE,
    maxAge: WHOLE,
    onFailure: TARGET,
    partial: BOOLEAN,
    filters: ARRAY,
    parallelization: WHOLE,
    start: oneOf('TRIM_HORIZON', 'LATEST')
  },
  subscribe: {
    filter: OBJECT,
    filterScope: oneOf('MessageAttributes', 'MessageBody'),
    raw: BOOLEAN,
    deadLetter: QUEUE
  },
  publish: { attributes: ATTRIBUTES, subject: TEXT, group: TEXT, deduplicationId: TEXT },
  request: {
    json: ANY,
    body: kind('a string or a Buffer', value => typeof value === 'string' || ArrayBuffer.isView(value)),
    headers: LISTS,
    query: LISTS,
    iam: OBJECT,
    claims: OBJECT
  },
  advance: { days: TIME, hours: TIME, minutes: TIME, seconds: TIME },
  settle: { maxRuns: WHOLE },
  explore: {
    faults: WHOLE,
    scenarios: WHOLE,
    only: NAMES,
    skip: NAMES,
    synchronous: BOOLEAN,
    staleAnswers: BOOLEAN,
    allFindings: BOOLEAN,
    accept: kind('a finding or an array of findings', NAMES.is),
    replay: TEXT,
    engine: OBJECT
  }
}

function need(what, { text, is }, value) {
  if (!is(value)) throw new TypeError(`${what} is ${text}, not ${inspect(value, { depth: 0 })}`)
}

function refusal(call, wrong) {
  return new TypeError(`${call} takes { ${Object.keys(OPTIONS[call]).join(', ')} }, not ${wrong}`)
}

function checked(call, options) {
  const known = OPTIONS[call]
  if (options === null || typeof options !== 'object') throw refusal(call, inspect(options))
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(known, name)) throw refusal(call, name)
    if (value !== undefined) need(name, known[name], value)
  }
  return options
}

// The last of several arguments holds the options if it has only their names, and the one before it does not.
function splitOptions(call, args) {
  const isOptions = value =>
    OBJECT.is(value) &&
    Object.keys(value).length > 0 &&
    Object.keys(value).every(name => Object.hasOwn(OPTIONS[call], name))
  return args.length > 1 && isOptions(args.at(-1)) && !isOptions(args.at(-2))
    ? [args.slice(0, -1), checked(call, args.at(-1))]
    : [args, undefined]
}

module.exports = { checked, need, splitOptions, FUNCTION, OBJECT, PATH, QUEUE, STREAM, SUBSCRIBER, TEXT }
