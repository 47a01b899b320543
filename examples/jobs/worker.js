// A bare worker for Node.js, on the installed library and the package koffi: node worker.js shop.db
// It runs the jobs that any process inserts into the outbox table of that SQLite database.
const { promisify } = require('node:util')
const koffi = require('koffi')

const MAX_RUNNING = 16
const GRACE_MS = 8000 // for running jobs at a stop; Docker kills a process after 10 seconds

// A handler's second argument is an AbortSignal for the job's timeout and its cancellation.
const handlers = {
  async ship({ order }) {
    if (!order) throw new Error('the job has no order')
    console.log(`Node.js ships order ${order}`)
  }
}

koffi.config({ async_stack_size: 1024 * 1024 }) // li_next runs SQLite on this stack
const li = koffi.load('liblambdainvoke-sqlite.so.0')
const liError = koffi.struct('li_error', {
  size: 'size_t', status: 'int32_t', detail: 'int32_t', offset: 'uint64_t', line: 'uint32_t', column: 'uint32_t',
  subject: 'char[288]', text: 'char[256]'
})
const sqlite = li.func('void *li_part_sqlite()')
const logger = li.func('void *li_logger_stderr()')
const open = li.func('int li_jobs_open(_Out_ void **, void *, str, void *, void *, _Inout_ li_error *)')
const register = li.func('int li_jobs_register_poll(void *, str, uint32_t, _Inout_ li_error *)')
const attach = li.func('int li_sqlite_outbox_attach(void *, str, size_t, _Inout_ li_error *)')
const listen = li.func('int li_sqlite_control_listen(void *, _Inout_ li_error *)')
const start = li.func('int li_engine_start(void *, uint32_t, _Inout_ li_error *)')
const next = promisify(li.func('int li_next(void *, str, size_t, uint64_t, _Out_ void **)').async)
const nameOf = li.func('str li_invocation_get_function_name(void *)')
const payloadOf = li.func('void *li_invocation_get_payload(void *, _Out_ size_t *)')
const isCancelled = li.func('int li_invocation_is_cancelled(void *)')
const respond = li.func('int li_respond(void *, str, size_t)')
const respondError = li.func('int li_respond_error(void *, str, str)')
const drain = li.func('int li_engine_drain(void *)')
const stop = li.func('int li_engine_stop(void *, uint64_t, void *, void *)')
const free = li.func('int li_engine_free(void *)')
const strerror = li.func('str li_strerror(int)')

function check(status) {
  if (status !== 0) throw new Error(strerror(status))
}

// Calls a function whose last parameter is a li_error.
function call(func, ...args) {
  const error = { size: koffi.sizeof(liError) }
  if (func(...args, error) !== 0) throw new Error(error.text)
}

// Each job needs a response, even after its timeout.
async function run(job) {
  const controller = new AbortController()
  const watch = setInterval(() => isCancelled(job) && controller.abort(), 1000)
  try {
    const size = [0]
    const payload = koffi.decode(payloadOf(job, size), 'char', Number(size[0]))
    await handlers[nameOf(job)](JSON.parse(payload), controller.signal)
  } catch (error) {
    return respondError(job, String(error?.name ?? 'Error'), String(error?.stack ?? error))
  } finally {
    clearInterval(watch)
  }
  return respond(job, null, 0)
}

// The stop times out, and the running jobs keep their attempts.
function interrupt(engine) {
  stop(engine, 100, null, null)
  process.exit()
}

async function main(database = 'shop.db') {
  const out = [null]
  call(open, out, sqlite(), `sqlite:${database}.jobs?wait=forever`, logger(), null)
  const [engine] = out
  for (const name of Object.keys(handlers)) call(register, engine, name, 0)
  call(attach, engine, database, Buffer.byteLength(database))
  call(listen, engine)
  call(start, engine, 2)

  let isStopping = false
  let grace
  const beginStop = () => {
    isStopping = true
    drain(engine) // no further job starts, and a kill no longer counts as a crash
    console.log('stopping')
    grace ??= setTimeout(interrupt, GRACE_MS, engine)
  }
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, beginStop)
  console.log('ready')
  const running = new Set()
  let wake = () => {}
  while (!isStopping) {
    check(await next(engine, null, 0, 250, out)) // it waits on one of libuv's threads
    if (!out[0]) continue
    const done = run(out[0]).then(() => {
      running.delete(done)
      wake()
    })
    running.add(done)
    if (running.size >= MAX_RUNNING) await new Promise(resolve => (wake = resolve))
  }
  await Promise.all(running)
  clearTimeout(grace)
  check(stop(engine, 10000, null, null))
  check(free(engine))
}

main(process.argv[2])
