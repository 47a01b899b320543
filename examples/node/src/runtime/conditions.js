'use strict'

// The conditions of AWS, under which the handler of a strict function runs. environment.js gives them to the function's scope, where
// variables.js, files.js, local-time.js and handler.js apply them.

const { isolation } = require('../process/outer.js')

// The test's variables that a handler keeps: the identity and the endpoints of the SDK, and what child processes and coverage need.
const INHERITED = /^(AWS_(CA_BUNDLE|ENDPOINT_URL\w*)|NODE_V8_COVERAGE|PATH|PATHEXT|COMSPEC|SYSTEMROOT)$/i
const isInherited = name => INHERITED.test(name) || isolation.isIdentityVariable(name)

// Adds to a function's variables those that it does not get from the test any more. lambdaVariables are those of executor.c.
function addInherited(variables, lambdaVariables) {
  for (const name of Object.keys(process.env))
    if (isInherited(name) && !(name in variables)) variables[name] = process.env[name]
  for (const [name, value] of lambdaVariables) variables[name] ??= value
}

// AWS's runtime client accepts a callback up to nodejs22.x, and a plain return value after that. Without a runtime, both work.
function hasCallbacks({ Runtime }, variables) {
  const version = Runtime?.match(/^nodejs(\d+)/)?.[1]
  return version === undefined ? undefined : version < 24 && !variables.AWS_LAMBDA_MAX_CONCURRENCY
}

// settings are the function's attributes in the engine.
function conditionsOf(source, settings, variables) {
  return {
    process, // whose env is sealed. jest's transforms run in the handler's scope, and need the variables of the outer process
    cwd: source.folder,
    readOnly: [source.folder, ...source.places.opt],
    hasCallbacks: hasCallbacks(settings, variables),
    isJsonLog: variables.AWS_LAMBDA_LOG_FORMAT === 'JSON',
    logLevel: variables.AWS_LAMBDA_LOG_LEVEL?.toUpperCase()
  }
}

module.exports = { addInherited, conditionsOf }
