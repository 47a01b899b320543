'use strict'
// Node.js loads this before either runtime client, with --require. It makes a plain `node` behave like AWS's runtime.

if (process.env._LAMBDAINVOKE_SPARE) require('./spare.cjs').waitForColdStart()

const fs = require('node:fs')
const Module = require('node:module')
const path = require('node:path')
const { pathToFileURL } = require('node:url')
const { proxyHttp2 } = require('./http2.cjs')
const { notify } = require('./notice.cjs')
const { explainMissing, isModuleFolder, warnIfOutside } = require('./outside.cjs')
const hooks = require('./resolve.cjs')
const { warnOfCallsToAws } = require('./redirect.cjs')

// Node queues whatever does not fit into a pipe, so a long line would be split by the response, or lost at an exit. Opening either stream
// makes their common pipe non-blocking, so both are opened first. The streams of worker threads have no handles.
function makeOutputBlocking () {
  for (const { _handle: handle } of [process.stdout, process.stderr]) handle?.setBlocking?.(true)
}

function checkVersion () {
  const wanted = /nodejs(\d+)\.x$/.exec(process.env.AWS_EXECUTION_ENV ?? '')
  if (wanted && Number(wanted[1]) !== parseInt(process.versions.node)) {
    notify('warning', `${wanted[0]} functions run on Node.js ${process.versions.node} (${process.execPath}). ` +
      `To match AWS, put Node.js ${wanted[1]} on PATH, as node or node${wanted[1]}`)
  }
}

// The path of a handler's file without its extension: "src/app.handler" names "src/app".
const handlerFile = handler => path.resolve(process.env.LAMBDA_TASK_ROOT ?? '.', path.dirname(handler), path.basename(handler).split('.')[0])

function isHandlerModule () {
  const file = handlerFile(process.env._HANDLER ?? '')
  const isCjsFile = fs.existsSync(file + '.cjs') && !fs.existsSync(file + '.js') // the clients prefer .js
  return fs.existsSync(file + '.mjs') || (!isCjsFile && isModuleFolder(path.dirname(file)))
}

// Runs a costly action once, before the first code that may need it. That is a CommonJS file that matches the pattern, or an ES module,
// because the files that it imports are not seen here.
function runWhenNeeded (pattern, action) {
  if (isHandlerModule()) return action()
  const compile = Module.prototype._compile
  let hasRun = false
  Module.prototype._compile = function (source, name, ...more) {
    if (!hasRun && path.dirname(name) !== __dirname && pattern.test(source)) {
      hasRun = true
      action()
    }
    return compile.call(this, source, name, ...more)
  }
}

// On AWS, `import` searches NODE_PATH as `require` does. Before Node.js 22.15, the hook for that needs a thread with about 15 MB of memory.
function searchNodePathOnImport () {
  if (Module.registerHooks) return Module.registerHooks({ resolve: hooks.resolveNow })
  runWhenNeeded(/\bimport\s*\(\s*(?!["']node:)/, () => Module.register?.(pathToFileURL(require.resolve('./resolve.cjs'))))
}

function watchRequire () {
  const resolve = Module._resolveFilename
  Module._resolveFilename = function (name, parent, ...more) {
    try {
      const file = resolve.call(this, name, parent, ...more)
      warnIfOutside(name, parent?.filename, file)
      return file
    } catch (error) {
      explainMissing(name, parent?.filename)
      throw error
    }
  }
}

// The runtime's script is the last argument, because wrapper scripts insert options before that. Version 3 of aws-lambda-ric wants one more.
function passHandlerToClient () {
  const isClient = process.argv.length === 2 && /\/aws-lambda-ric\//.test(process.argv[1])
  if (isClient) process.argv.push(process.env._HANDLER)
}

// The thread of the import hook loads this file too, and has no parent port.
const { isMainThread, parentPort } = require('node:worker_threads')
if (isMainThread || parentPort) {
  makeOutputBlocking()
  if (isMainThread && !process.send) checkVersion()
  passHandlerToClient()
  searchNodePathOnImport()
  watchRequire()
  proxyHttp2()
  warnOfCallsToAws(notify)
}

module.exports = { handlerFile }
