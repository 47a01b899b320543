'use strict'
// cdk.py preloads this file into a CDK app. It writes the arguments of each run of esbuild into the asset, because most of them leave no
// trace in a bundle. The server's reload/from_source_cdk.c reads them, and bundles the function's source in the same way.

const childProcess = require('node:child_process')
const fs = require('node:fs')
const path = require('node:path')

const RECORD = '.lambdainvoke-esbuild.json'
const OUTFILE = '--outfile='
const BUNDLE_NAMES = ['index.js', 'index.mjs'] // as CDK calls them; a command hook may build other files
const SHELL_WORD = /(?:[^\s"'\\]|\\.|"(?:[^"\\]|\\.)*"|'[^']*')+|\n/gs
const QUOTED = /\\.|"(?:[^"\\]|\\.)*"|'[^']*'/gs
const usual = childProcess.spawnSync
const stamps = new Map() // of each recorded bundle, by its path

// A package manager, such as npx, may come before esbuild.
function findArguments (words) {
  const index = words.findLastIndex((word, at) => /(^|\/)esbuild["']?$/.test(word) && words[at + 1] === '--bundle')
  return index < 0 ? undefined : words.slice(index + 1)
}

function isOnlyAnArgument (word) {
  const hasOperator = /[;|&<>\n]/.test(word.replace(QUOTED, ''))
  const runsCommand = /`|\$\(/.test(word)
  return !hasOperator && !runsCommand
}

// Older versions of CDK join all steps into one script. Its shell removes the quotes. A step after esbuild may have edited the bundle.
function findInScript (shell, script, options) {
  const words = findArguments(script.trim().match(SHELL_WORD) ?? [])
  if (!words?.every(isOnlyAnArgument)) return undefined
  const printed = usual(shell, ['-c', `printf '%s\\0' ${words.join(' ')}`], { cwd: options.cwd, env: options.env, encoding: 'utf8' })
  return printed.status === 0 ? printed.stdout.split('\0').slice(0, -1) : undefined
}

function recordOf (bundle) {
  return path.join(path.dirname(bundle), RECORD)
}

function stampOf (bundle) {
  const info = fs.statSync(bundle, { bigint: true, throwIfNoEntry: false })
  return info && `${info.ino} ${info.size} ${info.mtimeNs}`
}

// The server could not repeat a command hook's edit. Without a record, it runs the asset.
function forgetEditedBundles () {
  for (const [bundle, stamp] of stamps) {
    if (stampOf(bundle) === stamp) continue
    fs.rmSync(recordOf(bundle), { force: true })
    stamps.delete(bundle)
  }
}

function record (command, words, options) {
  const isScript = command === 'bash' && words[0] === '-c'
  const given = isScript ? findInScript(command, words[1], options) : findArguments([command, ...words])
  const outfile = given?.find(word => word.startsWith(OUTFILE))?.slice(OUTFILE.length)
  if (!outfile?.startsWith(`${process.env.CDK_OUTDIR}/`)) return
  if (!BUNDLE_NAMES.includes(path.basename(outfile))) return
  const [, entry, ...others] = given
  const folder = path.resolve(options.cwd ?? '.')
  // The output's name is temporary, and would change the asset's hash.
  const run = { Folder: folder, Entry: path.resolve(folder, entry), Options: others.filter(word => !word.startsWith(OUTFILE)) }
  fs.writeFileSync(recordOf(outfile), JSON.stringify(run))
  stamps.set(outfile, stampOf(outfile))
}

childProcess.spawnSync = function (...given) {
  const result = usual.apply(this, given)
  const [command, words, options] = given
  forgetEditedBundles()
  if (result.status === 0 && Array.isArray(words)) record(command, words.map(String), options ?? {})
  return result
}
