// bench_node.js PACKED - what a call and an event cost from Node, beside the handler called plainly with JSON both ways; how long load takes;
// how big the packed file is.
'use strict'

const { mkdtempSync, rmSync, statSync, writeFileSync } = require('node:fs')
const { tmpdir } = require('node:os')
const { join } = require('node:path')
const { Engine } = require('lambdainvoke')

const N = 3000
const EVENT = { order: 1, card: '4242', items: [{ sku: 'a', n: 2 }] }
const handler = async event => ({ charged: event.order })
const engine = new Engine()
const orders = engine.function('orders', handler)

const cases = [
  async () => { for (let i = 0; i < N; i++) JSON.parse(JSON.stringify(await handler(JSON.parse(JSON.stringify(EVENT))))) },
  async () => { for (let i = 0; i < N; i++) await orders.invoke(EVENT) },
  async () => {
    for (let i = 0; i < N; i += 500) { // as many as run at once
      for (let n = 0; n < 500; n++) orders.send(EVENT)
      await engine.advance()
    }
  }
]
const median = values => values.sort((a, b) => a - b)[values.length >> 1]

// Milliseconds for a new engine and a template of 20 functions, each with a queue and a route. No handler is imported.
async function timeLoad () {
  const folder = mkdtempSync(join(tmpdir(), 'bench-'))
  const resources = Array.from({ length: 20 }, (_, i) => `
  Queue${i}:
    Type: AWS::SQS::Queue
  Function${i}:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: nodejs22.x
      Handler: app.handler
      CodeUri: .
      Environment: { Variables: { QUEUE: !Ref Queue${i} } }
      Events:
        Queue: { Type: SQS, Properties: { Queue: !GetAtt Queue${i}.Arn } }
        Route: { Type: HttpApi, Properties: { Method: POST, Path: /route${i} } }`)
  writeFileSync(join(folder, 'template.yaml'), `Transform: AWS::Serverless-2016-10-31\nResources:${resources.join('')}\n`)
  const times = []
  for (let round = -20; round < 9; round++) { // V8 optimizes the WebAssembly code on other threads during the first ones
    const start = process.cpuUsage()
    const own = new Engine()
    await own.load(folder)
    const used = process.cpuUsage(start)
    if (round >= 0) times.push((used.user + used.system) / 1000)
    own.close()
  }
  rmSync(folder, { recursive: true })
  return median(times)
}

async function main () {
  const rounds = []
  for (let round = -5; round < Number(process.env.BENCH_ROUNDS ?? 9); round++) { // the compiler needs some first
    const times = []
    for (const run of cases) {
      const start = process.cpuUsage()
      await run()
      const used = process.cpuUsage(start)
      times.push((used.user + used.system) / N)
    }
    if (round >= 0) rounds.push(times)
  }
  engine.close()
  const floor = median(rounds.map(times => times[0])).toFixed(1)
  for (const [i, what, target] of [[1, 'invoke, a handler in Node', 12], [2, 'an event, sent and run by a handler in Node', 5]]) {
    const ratio = median(rounds.map(times => times[i] / times[0]))
    const ours = median(rounds.map(times => times[i])).toFixed(1)
    console.log(`ND | ${what} | the plain call, JSON both ways ${floor} us | ${ours} us | ${ratio.toFixed(2)} | <= ${target} | ${ratio <= target ? 'ok' : 'short'}`)
  }
  const ms = await timeLoad()
  console.log(`ND | load, a template of 20 functions | - | ${ms.toFixed(1)} ms | - | <= 50 ms | ${ms <= 50 ? 'ok' : 'short'}`)
  const size = statSync(process.argv[2]).size / 1e6
  console.log(`ND | the npm package | - | ${size.toFixed(2)} MB | - | - | -`)
}

main()
