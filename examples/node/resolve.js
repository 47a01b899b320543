'use strict'

// Where a function's imports are found, and which of them belong to the function. modules.js uses this for require, and gives the hooks at the end
// to Node for import. They may run in another thread, so they get all that they need from the query of the importing module's URL.
//
// places is { opt, packages }: the folders that /opt stands for, and further folders whose node_modules are searched.

const { existsSync, readFileSync } = require('node:fs')
const { isBuiltin } = require('node:module')
const { dirname, join, sep } = require('node:path')
const { fileURLToPath, pathToFileURL } = require('node:url')

const NO_PLACES = { opt: [], packages: [] }

// Each execution environment evaluates these files again. Packages are shared, so that a mock of the AWS SDK applies to every function.
function isOwnFile(file, { opt }) {
  if (dirname(file) === __dirname || file.endsWith('.node')) return false
  const layer = opt.find(folder => file.startsWith(folder + sep))
  return layer
    ? !/[\\/]@(aws|aws-sdk|smithy)[\\/]/.test(file.slice(layer.length))
    : !file.includes(`${sep}node_modules${sep}`)
}

// `sam build` puts a layer's folder at /opt/nodejs, unless it has a folder nodejs itself.
function inLayer(path, { opt }) {
  const candidates = opt.flatMap(folder => [
    join(folder, path.slice('/opt'.length)),
    join(folder, path.replace(/^\/opt\/nodejs/, ''))
  ])
  return candidates.find(file => ['', '.js', '.json', '.cjs'].some(extension => existsSync(file + extension))) ?? path
}

const hasPackage = (folder, name) =>
  ['', '.js'].some(extension => existsSync(join(folder, 'node_modules', name + extension)))
const sees = (folder, name) => hasPackage(folder, name) || (dirname(folder) !== folder && sees(dirname(folder), name))

// The folder from which to resolve a package that the importing file cannot see. The test's own packages come last, in place of the AWS SDK that
// Lambda's runtime has.
function findPackage(specifier, importer, { packages }) {
  const name = specifier.match(/^(@[^/]+\/)?[^./\\#:][^/:]*(?=\/|$)/)?.[0]
  if (!name || isBuiltin(specifier) || sees(dirname(importer), name)) return undefined
  return packages.find(folder => hasPackage(folder, name)) ?? [process.cwd()].find(folder => sees(folder, name))
}

// ---- hooks for import. Node calls them synchronously or asynchronously, depending on its version.

const queryOf = url =>
  url?.startsWith('file:') && url.includes('?lambdainvoke=') ? new URL(url).searchParams : undefined

function resolve(specifier, context, next) {
  const query = queryOf(context.parentURL)
  if (!query) return next(specifier, context)
  const places = query.has('places') ? JSON.parse(query.get('places')) : NO_PLACES
  const folder = findPackage(specifier, fileURLToPath(context.parentURL), places)
  query.delete('bundle')
  const mark = found =>
    found.url.startsWith('file:') && !found.url.includes('?') && isOwnFile(fileURLToPath(found.url), places)
      ? { ...found, url: `${found.url}?${query}` }
      : found
  const found = next(
    specifier.startsWith('/opt/') ? pathToFileURL(inLayer(specifier, places)).href : specifier,
    folder ? { ...context, parentURL: pathToFileURL(join(folder, 'index.js')).href } : context
  )
  return found.then ? found.then(mark) : mark(found)
}

function load(url, context, next) {
  const bundle = queryOf(url)?.get('bundle')
  return bundle ? { format: 'module', source: readFileSync(bundle, 'utf8'), shortCircuit: true } : next(url, context)
}

module.exports = { NO_PLACES, findPackage, inLayer, isOwnFile, load, resolve }
