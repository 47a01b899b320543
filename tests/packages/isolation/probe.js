'use strict'

// The probe of cases.py in Node.js. Its worker does not load the package.

const { execSync } = require('node:child_process')
const { once } = require('node:events')
const { writeSync } = require('node:fs')
const { Worker, isMainThread } = require('node:worker_threads')
const { SQS } = require('@aws-sdk/client-sqs')

async function probe(place) {
  let key = 'none'
  let result
  try {
    const client = new SQS({ region: 'us-east-1', profile: place === 'profile' ? 'work' : undefined })
    key = (await client.config.credentials()).accessKeyId
    result = `ok ${(await client.listQueues({})).QueueUrls}`
  } catch (error) {
    result = error.message
  }
  writeSync(1, `probe ${place} ${key} ${result.replaceAll('\n', ' ')}\n`) // the engine captures a handler's console
}

async function main() {
  const { Engine } = require('lambdainvoke')
  await probe('start')
  const engine = new Engine()
  engine.queue('of-engine')
  await probe('test')
  await engine.function('probe', () => probe('handler'), { timeout: 900 }).invoke()
  await new Promise(resolve => setImmediate(() => resolve(probe('thread'))))
  await once(new Worker(__filename), 'exit')
  execSync(`${process.env.CLIENT} child`, { stdio: 'inherit' })
  await probe('profile')
  engine.close()
  await probe('after')
  console.log(await (await fetch('https://other.example/')).text())
  process.once('beforeExit', () => probe('exit'))
}

if (isMainThread) main()
else probe('worker')
