// Runs in the folder that check.py has prepared, with the Node package: reads jobs.json and writes results.json.
const fs = require('node:fs')
const { Engine, LambdaError } = require('lambdainvoke')
const handlers = require(process.cwd() + '/handlers.js')

async function response (engine, name) {
  const call = await engine.function(name, handlers[name], { memory: 512 }).call({ n: 1 })
  return call.error ?? call.payload
}

async function firstEvent (engine, { kind, options, occurrence }) {
  const seen = []
  const record = engine.function('record', event => seen.push(event) && event)
  try {
    if (kind === 'sqs') {
      const queue = engine.queue('orders')
      record.onQueue(queue)
      queue.send(occurrence)
    } else {
      record.on(kind, options)
      if (occurrence !== null) await engine.occur(kind, occurrence)
    }
  } catch (error) {
    if (error instanceof LambdaError) return null
    throw error
  }
  await engine.advance({ hours: occurrence === null ? 25 : 1 })
  return seen[0] ?? null
}

async function each (jobs, run) {
  const results = []
  for (const job of jobs) {
    const engine = new Engine()
    results.push(await run(engine, job))
    engine.close()
  }
  return results
}

async function main () {
  const jobs = JSON.parse(fs.readFileSync('jobs.json'))
  fs.writeFileSync('results.json', JSON.stringify({ responses: await each(jobs.handlers, response), events: await each(jobs.events, firstEvent) }))
}

main()
