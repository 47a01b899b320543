const { DynamoDBClient, PutItemCommand } = require('@aws-sdk/client-dynamodb')
const { PublishCommand, SNSClient } = require('@aws-sdk/client-sns')
const { SQSClient, SendMessageCommand } = require('@aws-sdk/client-sqs')

const [dynamodb, sns, sqs] = [new DynamoDBClient(), new SNSClient(), new SQSClient()]
const { NEXT, STAGE, TABLE, TOPIC } = process.env
const forward = order => sqs.send(new SendMessageCommand({ QueueUrl: NEXT, MessageBody: JSON.stringify(order) }))

exports.authorize = async event => ({ isAuthorized: event.headers.authorization === 'good' })

exports.post = async event => {
  await forward({ id: '1', ...JSON.parse(event.body) })
  return { statusCode: 201, headers: { Location: '/orders/1' }, body: event.body }
}

exports.intake = async event => {
  for (const { body } of event.Records) {
    console.log('accepting', body)
    await forward(JSON.parse(body))
  }
}

exports.work = async event => {
  for (const { body } of event.Records) await dynamodb.send(new PutItemCommand({ TableName: TABLE, Item: { id: { S: JSON.parse(body).id }, stage: { S: STAGE } } }))
}

exports.transform = async event => { await sns.send(new PublishCommand({ TopicArn: TOPIC, Message: event.Records[0].s3.object.key })) }

exports.ignore = async event => {}
