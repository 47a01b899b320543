'use strict'

// The file system of a strict function: its working directory is the folder of its code, that folder and the layers are read-only, and
// os.tmpdir() is a folder of its engine. Handlers overlap, so the real working directory never changes, and relative paths are resolved here.

const { isUtf8 } = require('node:buffer')
const childProcess = require('node:child_process')
const fs = require('node:fs')
const os = require('node:os')
const { isAbsolute, resolve } = require('node:path')
const { fileURLToPath } = require('node:url')
const { isWithin } = require('../modules/resolve.js')
const { running } = require('./scope.js')
const { findOptionsIndex, callersOf, isMock, isRunner } = require('./wrap.js')

// What each function does with its first arguments: r reads a path, w writes it, o opens it with the flags that follow, and - is no path.
const USES = {
  r: 'access exists lstat opendir readFile readdir readlink realpath stat statfs createReadStream watch watchFile unwatchFile openAsBlob',
  w: 'appendFile chmod chown lchown lutimes mkdir mkdtemp rm rmdir truncate unlink utimes writeFile',
  o: 'open',
  rw: 'copyFile cp link',
  ww: 'rename',
  '-w': 'symlink'
}
const SYSTEM_CALLS = { appendFile: 'open', writeFile: 'open', copyFile: 'copyfile' }
const WRITE_FLAGS = fs.constants.O_WRONLY | fs.constants.O_RDWR

const conditions = () => running.getStore()?.conditions
const isWriting = flags =>
  typeof flags === 'number' ? (flags & WRITE_FLAGS) !== 0 : typeof flags === 'string' && /[wa+]/.test(flags)

// Returns the error for a write, or undefined. A test runner may have its cache in the project.
function refusal({ readOnly }, name, given) {
  const path = given?.protocol === 'file:' ? fileURLToPath(given) : given
  if (typeof path !== 'string' || !readOnly.some(folder => isWithin(folder, resolve(path)))) return undefined
  if ((name === 'mkdir' && fs.existsSync(path)) || callersOf(refusal, 8).some(isRunner)) return undefined
  const syscall = SYSTEM_CALLS[name] ?? name
  running
    .getStore()
    .environment.note('tried to write beside its code, which is read-only on AWS. Write to os.tmpdir() instead')
  const error = new Error(`EROFS: read-only file system, ${syscall} '${path}'`)
  return Object.assign(error, { code: 'EROFS', errno: -os.constants.errno.EROFS, syscall, path })
}

// fail(error, arguments) reports an error in the manner of the function.
function registerFunction(wrappers, owner, member, name, uses, fail) {
  if (!owner[member]) return
  wrappers.around(owner, member, (usual, self, args) => {
    const own = conditions()
    for (let i = 0; own && i < uses.length; i++) {
      if (uses[i] === '-') continue
      if (Buffer.isBuffer(args[i]) && isUtf8(args[i])) args[i] = args[i].toString()
      if (typeof args[i] === 'string' && args[i] !== '' && !isAbsolute(args[i])) args[i] = resolve(own.cwd, args[i])
      const writes = uses[i] === 'w' || (uses[i] === 'o' && isWriting(args[1]))
      const error = writes && refusal(own, name, args[i])
      if (error) return fail(error, args)
    }
    return usual.apply(self, args)
  })
}

function raise(error) {
  throw error
}

function registerFs(wrappers) {
  // These come first, because the wrappers of their owners copy them.
  for (const owner of [fs.realpath, fs.realpathSync]) registerFunction(wrappers, owner, 'native', 'realpath', 'r')
  for (const [uses, names] of Object.entries(USES)) {
    for (const name of names.split(' ')) {
      registerFunction(wrappers, fs, name, name, uses, (error, args) => process.nextTick(args.at(-1), error))
      registerFunction(wrappers, fs, `${name}Sync`, name, uses, raise)
      registerFunction(wrappers, fs.promises, name, name, uses, error => Promise.reject(error))
    }
  }
}

function registerChildren(wrappers) {
  const cwdOf = given => (typeof given === 'string' || !given ? resolve(conditions().cwd, given ?? '') : given)
  wrappers.around(childProcess.ChildProcess.prototype, 'spawn', (usual, self, [options]) =>
    usual.call(self, conditions() ? { ...options, cwd: cwdOf(options.cwd) } : options)
  )
  for (const name of ['execSync', 'execFileSync', 'spawnSync']) {
    wrappers.around(childProcess, name, (usual, self, args) => {
      const i = findOptionsIndex(name, args)
      if (conditions()) args[i] = { ...args[i], cwd: cwdOf(args[i]?.cwd) }
      return usual.apply(self, args)
    })
  }
}

// graceful-fs puts a cache around process.cwd and fills it at once, which would give one directory to the test and all handlers.
// So the wrapper takes its place back when another function calls it from there.
function registerCwd(wrappers, process) {
  wrappers.around(process, 'cwd', (usual, self, _, wrapper) => {
    const isCovered = self === process && process.cwd !== wrapper && process.cwd !== usual
    if (isCovered && !isMock(process.cwd)) process.cwd = wrapper
    return conditions()?.cwd ?? usual.call(self)
  })
}

function register(wrappers, realm) {
  registerCwd(wrappers, realm.process)
  wrappers.around(realm.process, 'chdir', (usual, self, args) => {
    if (!conditions()) return usual.apply(self, args)
    conditions().cwd = fs.realpathSync(args[0])
  })
  if (realm !== globalThis) return
  wrappers.around(os, 'tmpdir', usual => (conditions() ? running.getStore().environment.temporaryFolder : usual()))
  registerFs(wrappers)
  registerChildren(wrappers)
}

module.exports = { register }
