'use strict'

// The worker of hangs.js. It counts ticks and reads no clock, so the time in which the process is stopped does not count.

const { writeSync } = require('node:fs')
const { workerData } = require('node:worker_threads')

const { blockedMs, limitMs, name, tickMs, hasStack } = workerData
const STACK_WAIT_MS = 3000
const READ_STACK = 'Error.stackTraceLimit = 50, new Error().stack'

// A worker's console and its process.exit both need the blocked thread.
function end(where) {
  const text =
    `\nlambdainvoke: a run hangs, so the process ends. The test's thread has been blocked for ${Math.round(blockedMs[0] / 1000)} real seconds, ` +
    `and the last function to begin was ${Buffer.from(name).toString().replaceAll('\0', '')}. ` +
    `If it needs longer, raise its timeout or LAMBDAINVOKE_HANG_SECONDS.\n${where}\n`
  try {
    writeSync(2, text)
  } finally {
    process.kill(process.pid, 'SIGKILL')
  }
}

// The inspector interrupts JavaScript, and evaluates the expression on top of its stack.
function endWithStack() {
  const session = new (require('node:inspector').Session)()
  setTimeout(end, STACK_WAIT_MS, 'It is in a native call, such as execSync or readFileSync, where Node gives no stack.')
  session.connectToMainThread()
  session.post('Runtime.evaluate', { expression: READ_STACK }, (error, response) =>
    end(error?.message ?? String(response.result.value).replace(/^.*\n.*/, 'It is here:'))
  )
}

const timer = setInterval(() => {
  const limit = limitMs[0]
  blockedMs[0] = limit > 0 ? blockedMs[0] + tickMs : 0
  if (blockedMs[0] <= limit) return
  clearInterval(timer)
  if (hasStack) endWithStack()
  else end("For a stack, run the tests in processes instead of threads, as with vitest's --pool=forks.")
}, tickMs)
