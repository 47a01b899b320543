'use strict'

// The text that a failed test shows: each failed run with its stack trace, the handlers' output, a timeline, and lost and pending work.
// Also the error for work that never ends.

const { LambdaError, theirs } = require('./errors.js')

const MAX_FAILURES = 20
const MAX_TIMELINE = 40
const MAX_LOG_LINES = 40
const MAX_CAUSES = 5
const RECENT_RUNS = 1000

const indent = (text, by) => text.replace(/^/gm, by)
const cut = (text, length) => (text.length > length ? `${text.slice(0, length)}…` : text)
const timeOf = date =>
  date
    .toISOString()
    .replace('T', ' ')
    .replace(/(\.000)?Z/, '')
const idOf = (engine, name) => engine._own.functions.get(name)?.logicalId ?? name
const count = (n, noun) => `${n} ${noun}${n === 1 ? '' : 's'}`

function shorten(lines, max) {
  return lines.length <= max
    ? lines
    : [...lines.slice(0, max / 2), `… ${count(lines.length - max, 'more line')} …`, ...lines.slice(-max / 2)]
}

// Why a run counts as failed, or undefined. Frameworks catch exceptions, and report them in the result.
function problemOf(run) {
  if (run.error?.errorType === 'Closed') return undefined
  if (run.error)
    return `${run.error.errorType}: ${
      String(run.error.errorMessage)
        .replace(/^RequestId: \S+ Error: /, '')
        .split('\n')[0]
    }`
  const { result } = run
  if (result?.batchItemFailures?.length > 0)
    return `reported ${count(result.batchItemFailures.length, 'failed record')}`
  if (result?.statusCode >= 500) return `responded with status ${result.statusCode}`
  return result?.Status === 'FAILED' && result.Error
    ? `the execution failed with ${result.Error.ErrorType}: ${result.Error.ErrorMessage}`
    : undefined
}

function stackOf(error, depth = 0) {
  if (typeof error?.stack !== 'string') return []
  const lines = theirs(error.stack).filter(line => !/^ +at .*\(?node:(internal|async_hooks)/.test(line))
  const [first, ...rest] = depth < MAX_CAUSES ? stackOf(error.cause, depth + 1) : []
  return first ? [...lines, `Caused by: ${first}`, ...rest] : lines
}

const formatLog = lines =>
  shorten(lines, MAX_LOG_LINES)
    .map(line => cut(line, 2000))
    .join('\n')

function describeFailures(runs) {
  const groups = new Map() // runs that failed alike
  for (const run of runs) {
    const problem = problemOf(run)
    if (!problem) continue
    const stack = stackOf(run.exception)
    const log = formatLog(run.log.trimEnd().split('\n'))
    const text = [...(stack.length > 0 ? stack : [problem]), ...(log ? ['Output:', indent(log, '  ')] : [])].join('\n')
    const group =
      groups.get(run.function + text) ?? groups.set(run.function + text, { run, text, n: 0 }).get(run.function + text)
    group.n++
  }
  const shown = [...groups.values()]
    .slice(0, MAX_FAILURES)
    .map(
      ({ run, text, n }) =>
        `${run.function} failed ${n > 1 ? `${n} times, first ` : ''}at ${timeOf(run.at)}\n` +
        `  Event: ${cut(JSON.stringify(run.bodies.length > 0 ? run.bodies : run.event), 300)}\n${indent(text, '  ')}`
    )
  return groups.size > MAX_FAILURES
    ? [...shown, `${count(groups.size - MAX_FAILURES, 'more failure')} can be found in engine.runs.`]
    : shown
}

// What the runs without a failure have printed, because a handler may catch an error. Equal outputs are shown once.
function describeOutputs(runs) {
  const logs = new Map() // counts, by function and output
  for (const run of runs) {
    if (!run.log || problemOf(run)) continue
    const counts = logs.get(run.function) ?? new Map()
    logs.set(run.function, counts.set(run.log, (counts.get(run.log) ?? 0) + 1))
  }
  const linesOf = ([log, n]) => [...log.trimEnd().split('\n'), ...(n > 1 ? [`… the same in ${n} runs`] : [])]
  const shown = [...logs]
    .slice(0, MAX_FAILURES)
    .map(([name, counts]) => `Output of ${name}\n${indent(formatLog([...counts].flatMap(linesOf)), '  ')}`)
  return logs.size > MAX_FAILURES
    ? [...shown, `The output of ${count(logs.size - MAX_FAILURES, 'more function')} can be found in engine.runs.`]
    : shown
}

function describeRun(run) {
  const outcome = problemOf(run) ?? (run.durationMs === undefined || run.error ? 'still running' : 'ok')
  const details = [
    run.isCold && 'cold start',
    run.bodies.length > 0 && count(run.bodies.length, 'record'),
    run.durationMs > 0 && `${run.durationMs} ms`
  ].filter(Boolean)
  return `${timeOf(run.at)}  ${run.function}: ${cut(outcome, 120)}${details.length > 0 ? ` (${details.join(', ')})` : ''}`
}

function pendingOf(engine) {
  const flat = engine._driver.addon.pending(engine._driver.world)
  const all = Array.from({ length: flat.length / 2 }, (_, i) => [idOf(engine, flat[2 * i]), flat[2 * i + 1]])
  return [...new Set(all.map(([name, what]) => (name ? `${name}: ${what}` : what)))]
}

// Unlike pendingOf, this leaves out the mappings whose source is empty.
function waitingOf(engine) {
  const flat = engine._driver.addon.waiting(engine._driver.world)
  const [pending, disabled] = [new Set(), new Set()]
  for (let i = 0; i < flat.length; i += 3) {
    const [name, what] = [idOf(engine, flat[i]), flat[i + 1]]
    if (flat[i + 2]) pending.add(name ? `${name}: ${what}` : what)
    else disabled.add(`${name} has ${what}`)
  }
  return { pending: [...pending], disabled: [...disabled] }
}

// Pairs of a time and an entry of the timeline, which is a run or a text.
function listRunsAndLines(engine) {
  const after = new Map([undefined, ...engine._runs].map(run => [run, run ? [[run.at, run]] : []]))
  for (const { at, text, lastRun } of engine._lines) after.get(lastRun)?.push([at, `${timeOf(at)}  ${text}`])
  return [...after.values()].flat()
}

// Reads what only an open engine can tell, and returns a function that writes the report.
function prepareReport(engine) {
  const { isOpen } = engine._driver // a trap has closed it otherwise
  const mayHaveLost = isOpen && (engine._runs.length > 1 || engine._runs[0]?.error)
  const journal = mayHaveLost ? engine._api.exchange('GET', '/_lambdainvoke/journal', []).body.toString() : ''
  const queues = [...(isOpen ? engine._own.queues.values() : [])]
    .map(queue => [queue.name, engine._driver.addon.count(queue._handle)])
    .filter(([, n]) => n > 0)
  const { pending, disabled } = isOpen ? waitingOf(engine) : { pending: [], disabled: [] }
  const now = new Date(engine._driver.wallMs())
  return () => {
    const lost = journal
      .split('\n')
      .filter(Boolean)
      .map(line => JSON.parse(line))
      .filter(line => line.step === 'delivered' || line.step === 'dropped')
      .map(line => [
        new Date(line.at),
        `${timeOf(new Date(line.at))}  ${idOf(engine, line.fn)}: the event was ${line.step} (${line.why})`
      ])
    const timeline = [...listRunsAndLines(engine), ...lost].sort(([a], [b]) => a - b).map(([, entry]) => entry)
    const notes = [...engine._own.functions.values()].flatMap(fn => [fn._source.note, ...fn._notes]).filter(Boolean)
    const section = (title, lines) => (lines.length > 0 ? [`${title}\n${indent(lines.join('\n'), '  ')}`] : [])
    return [
      `lambdainvoke: ${count(engine._runs.length, 'run')} until ${timeOf(now)}`,
      ...describeFailures(engine._runs),
      ...describeOutputs(engine._runs),
      ...section(
        'Timeline',
        shorten(timeline, MAX_TIMELINE).map(entry => (typeof entry === 'string' ? entry : describeRun(entry)))
      ),
      ...section('Lost work', shorten(engine._losses.texts, MAX_FAILURES)),
      ...section('Still pending (settle() would go on)', shorten(pending, MAX_TIMELINE)),
      ...section(
        'Queues',
        shorten(
          queues.map(([name, n]) => `${name}: ${count(n, 'message')}`),
          MAX_TIMELINE
        )
      ),
      ...section('Notes', [
        ...engine._notes,
        ...notes,
        ...shorten(disabled, MAX_FAILURES),
        ...shorten(engine._findings.texts, MAX_FAILURES)
      ])
    ].join('\n\n')
  }
}

// isIdle: no handler runs, although work is pending.
function describeLoop(engine, headline, isIdle) {
  const functions = new Map()
  for (const run of engine._runs.slice(-RECENT_RUNS)) {
    const { n = 0, problem } = functions.get(run.function) ?? {}
    functions.set(run.function, { n: n + 1, problem: problemOf(run) ?? problem })
  }
  const recent = count(Math.min(RECENT_RUNS, engine._runs.length), 'run')
  const lines = [...functions]
    .sort(([, a], [, b]) => b.n - a.n)
    .slice(0, MAX_FAILURES)
    .map(
      ([name, { n, problem }]) => `${name}: ${n} of the last ${recent}${problem ? `; last failure: ${problem}` : ''}`
    )
  if (isIdle)
    lines.unshift(
      ...pendingOf(engine)
        .slice(0, MAX_FAILURES)
        .map(work => `${work} is pending`)
    )
  const advice = isIdle
    ? "Lambda's recursion detection may have stopped a loop after 16 runs. Also check for a reserved concurrency of 0 or an injected fault."
    : 'Functions may trigger each other in a loop, or a failing message may have no dead-letter queue. Use advance() to run for a limited time.'
  return new LambdaError('LI_E_FULL', `${headline}:\n${indent(lines.join('\n'), '  ')}\n${advice}`)
}

module.exports = { describeLoop, prepareReport }
