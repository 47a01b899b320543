'use strict'

// Everything that changes Node's globals and core modules. The changes take effect only inside a handler, which scope.js recognizes by its
// asynchronous context. They are made when the package is loaded, because modules keep references to timers. outer.js loads this file.

const { syncBuiltinESMExports } = require('node:module')
const { bundle } = require('./bundle.js')
const clock = require('./clock.js')
const modules = require('./modules.js')
const scope = require('./scope.js')
const sdkHooks = require('./sdk-hooks.js')
const streaming = require('./streaming.js')
const work = require('./work.js')

const installed = new WeakSet()

// realm is a global object: that of the process, or that of a test file's sandbox.
function install(realm) {
  if (installed.has(realm)) return
  installed.add(realm)
  if (realm !== globalThis) sdkHooks.forgetSandbox()
  for (const part of [scope, clock, work, streaming]) part.install(realm)
  syncBuiltinESMExports()
}

install(globalThis)

module.exports = { install, bundle, clock, modules, scope, sdkHooks, streaming, work }
