// A handler of orders: one at a time, or a batch of a queue.
'use strict'

function charge (order) {
  if (order.declined || order.bad) throw new Error(`no such card: ${JSON.stringify(order)}`)
}

exports.handler = async (event, context) => {
  if (!event.Records) {
    charge(event)
    return { charged: event.order }
  }
  const batchItemFailures = []
  for (const record of event.Records) {
    try {
      charge(JSON.parse(record.body))
    } catch {
      batchItemFailures.push({ itemIdentifier: record.messageId })
    }
  }
  return { batchItemFailures }
}
