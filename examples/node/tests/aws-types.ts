// tsc --strict takes handlers that are typed with @types/aws-lambda, middy or AWS's durable SDK, and the calls of a test.
import { SQSClient } from '@aws-sdk/client-sqs'
import { withDurableExecution } from '@aws/durable-execution-sdk-js'
import middy from '@middy/core'
import type {
  APIGatewayProxyEventV2,
  APIGatewayProxyHandlerV2,
  Context,
  Handler,
  SQSEvent,
  SQSHandler
} from 'aws-lambda'
import { Engine } from 'lambdainvoke'
import { test } from 'lambdainvoke/vitest'

const worker: SQSHandler = async event => {
  console.log(event.Records[0].body)
}
const api: APIGatewayProxyHandlerV2 = async () => ({ statusCode: 200 })
const add: Handler<{ n: number }, number> = async event => event.n + 1
const intake = async (event: SQSEvent, context: Context) => context.awsRequestId
const wrapped = middy<APIGatewayProxyEventV2, { statusCode: number }>().handler(async () => ({ statusCode: 200 }))

test('types', async ({ engine }) => {
  const app = await engine.load('template.yaml', {
    handlers: { Intake: intake, Worker: worker, Api: api, Wrapped: wrapped, Fake: async event => event.n }
  })
  const response = await app.http.post('/orders', { json: { id: '7' } })
  await app.settle()
  const seen: [number, string | undefined, boolean] = [
    response.status,
    response.headers.location,
    app.functions.Worker.runs[0].isCold
  ]
  engine.function('worker', worker).onQueue(app.queues.Incoming)
  engine.function('wrapped', wrapped)
  engine.function('direct', middy(intake))
  engine
    .function('loaded', 'app.handler', { code: new URL('file:///src'), env: { N: 1 } })
    .onStream(engine.stream('s'), { bisect: true })
  engine.function('callback', (event, context, callback) => callback(null, context.functionName))
  engine
    .function(
      'order',
      withDurableExecution(async () => 1),
      { durable: true }
    )
    .start({ amount: 42 })
    .callback('signed')
    .succeed('yes')
  const sum: number = await engine.function('add', add).invoke({ n: 1 })
  using other = new Engine()
  console.log(seen, sum, new SQSClient({ requestHandler: other.requestHandler }))

  // @ts-expect-error: the event has its type
  await engine.function('add', add).invoke({ n: 'one' })
  // @ts-expect-error: a handler that is given by name needs its folder
  engine.function('loaded', 'app.handler')
})
