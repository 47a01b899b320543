'use strict'

// Installed packages: which one a file belongs to, and whether an execution environment has its own copy of it. resolve.js asks, perhaps in
// the thread of Node's loader hooks.

const { existsSync, readFileSync, realpathSync } = require('node:fs')
const { dirname, join } = require('node:path')

const IN_PACKAGE = /^(.*[\\/]node_modules[\\/]((?:@[^\\/]+[\\/])?[^\\/]+))[\\/]/

// The engine's hooks and the test's mocks are in these.
const ALWAYS_SHARED =
  /^(@aws-sdk|@smithy|@?vitest|vite-node|@?jest|lambdainvoke|sinon|nock|msw|@mswjs)(\/|$)|^(jest-|aws-sdk-client-mock)/
const isAlwaysShared = name => ALWAYS_SHARED.test(name)

// Returns { folder, name }, or undefined for a file of the project.
function packageOf(file) {
  const [, folder, name] = file.match(IN_PACKAGE) ?? []
  return folder && { folder, name: name.replace('\\', '/') }
}

// The folder of the package that the files in a folder get by a name, or undefined.
function findInstalled(name, from) {
  const folder = join(from, 'node_modules', name)
  if (existsSync(join(folder, 'package.json'))) return realpathSync(folder)
  return dirname(from) === from ? undefined : findInstalled(name, dirname(from))
}

// A folder's package.json, or {} if it is missing or malformed. Node accepts a byte order mark there.
function readManifest(folder) {
  try {
    return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8').replace(/^\uFEFF/, ''))
  } catch {
    return {}
  }
}

function memoize(compute) {
  const results = new Map()
  return key => results.get(key) ?? results.set(key, compute(key)).get(key)
}

// The pairs of a name and a folder.
const listDirectDependencies = memoize(folder => {
  const { dependencies, peerDependencies, optionalDependencies } = readManifest(folder)
  return Object.keys({ ...dependencies, ...peerDependencies, ...optionalDependencies })
    .filter(name => !isAlwaysShared(name))
    .map(name => [name, findInstalled(name, folder)])
    .filter(([, found]) => found)
})

// The names of all packages that a package depends on, with their scopes.
const listDependencies = memoize(root => {
  const folders = new Set([root])
  const names = new Set()
  for (const each of folders) {
    for (const [name, folder] of listDirectDependencies(each)) {
      names.add(name).add(name.split('/')[0])
      folders.add(folder)
    }
  }
  return names
})

// copies has names of packages and scopes. A package that depends on one of them is copied too, because it would keep the first copy.
function isCopied(file, copies) {
  const found = copies.length > 0 && packageOf(file)
  if (!found || isAlwaysShared(found.name)) return false
  const { folder, name } = found
  return copies.some(copy => copy === name || name.startsWith(`${copy}/`) || listDependencies(folder).has(copy))
}

module.exports = { findInstalled, isAlwaysShared, isCopied, packageOf, readManifest }
