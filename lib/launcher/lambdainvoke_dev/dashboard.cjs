'use strict'
// serverless.py preloads this file into `serverless package`, to keep a service with `org` away from the Serverless Dashboard. The
// Dashboard hands out the organization's AWS credentials, and they take precedence over --aws-profile.

const Module = require('node:module')

const PLUGIN = /\/@serverless\/(dashboard|enterprise)-plugin\/lib\/plugin\.js$/

// The plugin reads service.org. The configuration keeps its copy, so ${self:org} still has a value.
function construct (Plugin, [serverless, ...more]) {
  if (serverless.service.org) {
    console.error('lambdainvoke dev: warning: the service has an `org`, but is packaged without the credentials, parameters and ' +
      'outputs of the Serverless Dashboard. To use them, pass --aws-credentials and no emulator')
  }
  serverless.service.org = undefined
  const plugin = new Plugin(serverless, ...more)
  const output = plugin.configurationVariablesSources?.output
  if (output) output.resolve = async () => ({ value: null })
  return plugin
}

const compile = Module.prototype._compile
Module.prototype._compile = function (source, file, ...more) {
  const result = compile.call(this, source, file, ...more)
  if (PLUGIN.test(file)) this.exports = new Proxy(this.exports, { construct })
  return result
}
