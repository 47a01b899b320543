'use strict'

// Finds the running test of node:test from any asynchronous context. work.js reports each resource of the type Test, and runner.js asks.

let known // any test, which leads to the root

function note(resource) {
  if (resource.constructor.name === 'Test') known = resource
}

// Returns undefined if tests run concurrently.
function findRunning() {
  let test = known
  while (test?.parent) test = test.parent
  for (;;) {
    const running = test?.subtests?.filter(({ startTime, endTime }) => startTime && !endTime) ?? []
    if (running.length > 1) return undefined
    if (running.length === 0) return test?.parent ? test : undefined
    test = running[0]
  }
}

module.exports = { findRunning, note }
