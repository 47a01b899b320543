'use strict'
// Makes a spare process wait until a cold start takes it; ../spare.h describes spares. preload.cjs calls it first, because nothing of the
// project may be read before that.

const fs = require('node:fs')

// Loads what preload.cjs and the client will need. These modules read no file of the project, and none of the variables that arrive later.
function loadAhead () {
  for (const name of ['http2', 'module', 'url', 'worker_threads']) require(`node:${name}`)
  require('./http2.cjs')
  if (process.argv[1] !== `${__dirname}/client.cjs`) return
  for (const name of ['connection', 'console', 'stream', 'unfinished']) require(`./${name}.cjs`)
}

// The server sends lines of NAME=VALUE, and then an empty one.
function waitForColdStart () {
  delete process.env._LAMBDAINVOKE_SPARE
  loadAhead()
  const message = fs.readFileSync(0, 'utf8')
  if (!message.endsWith('\n\n')) process.exit(1)
  for (const [, name, value] of message.matchAll(/^(\w+)=(.*)$/gm)) process.env[name] = value
  fs.closeSync(0)
  fs.openSync('/dev/null') // it gets the lowest free descriptor
  process.chdir(process.env.LAMBDA_TASK_ROOT)
}

module.exports = { waitForColdStart }
