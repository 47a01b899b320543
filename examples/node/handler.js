'use strict'

// Calls a handler and describes its errors as AWS's runtime client for Node (aws-lambda-ric) does. Version 3 of that client, which
// nodejs20.x and nodejs22.x have, accepts callbacks. Version 4 accepts a plain return value instead. Both work here.

const { types } = require('node:util')
const { theirs } = require('./errors.js')

const isThenable = value => value !== null && typeof value === 'object' && typeof value.then === 'function'

// The handler's result, or a promise of it. Only the first of its promise, its callback and context.done counts.
// A handler of one parameter can use neither, and is spared their cost.
function callHandler(handler, event, context, invocation) {
  return handler.length === 1 ? handler(event, context) : callWithCallbacks(handler, event, context, invocation)
}

function callWithCallbacks(handler, event, context, invocation) {
  let outcome // { error } or { value }, once the handler has given one
  let deliver = () => {}
  const finish = given => {
    if (outcome) return
    outcome = given
    deliver()
  }
  const done = (error, value) => finish(error === undefined || error === null ? { value } : { error })
  const callback = (error, value) =>
    finish(error === undefined || error === null ? { value, waits: context.callbackWaitsForEmptyEventLoop } : { error })
  Object.assign(context, {
    done,
    succeed: value => finish({ value }),
    fail: error => finish({ error: error ?? 'handled' })
  })

  const returned = handler(event, context, callback)
  if (isThenable(returned)) {
    returned.then(
      value => finish({ value }),
      error => finish({ error })
    )
  } else if (!outcome && handler.length < 3) {
    // A handler that has started something, and returned nothing, may still call context.done.
    if (returned !== undefined || invocation.driver.isReal) return returned
    invocation.onIdle = () => finish({ value: undefined })
  }
  return new Promise((resolve, reject) => {
    deliver = () => {
      if ('error' in outcome) reject(outcome.error)
      else if (outcome.waits && !invocation.driver.isReal) invocation.onIdle = () => resolve(outcome.value)
      else resolve(outcome.value)
    }
    if (outcome) deliver()
  })
}

function errorDocument(error) {
  const isError =
    types.isNativeError(error) || ['name', 'message', 'stack'].every(member => typeof error?.[member] === 'string')
  if (isError) return { errorType: String(error.name), errorMessage: String(error.message), trace: theirs(error.stack) }
  try {
    return { errorType: typeof error, errorMessage: String(error), trace: [] }
  } catch {
    // an object without a prototype
    return {
      errorType: 'handled',
      errorMessage: 'the handler failed with a value that cannot be converted to a string',
      trace: []
    }
  }
}

module.exports = { callHandler, errorDocument, isThenable }
