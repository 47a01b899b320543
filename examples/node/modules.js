'use strict'

// Gives each execution environment its own instances of the function's modules, and loads a handler's module with Node's own loaders.
//
// For CommonJS, the module cache is replaced by a view that depends on the running scope. An ES module cannot be evaluated twice, so each
// environment imports it under another URL.

const { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs')
const Module = require('node:module')
const { tmpdir } = require('node:os')
const { dirname, isAbsolute, join, sep } = require('node:path')
const { fileURLToPath, pathToFileURL } = require('node:url')
const hooks = require('./resolve.js')
const { running } = require('./scope.js')
const { noteModule } = require('./sdk-hooks.js')

// Whether Node takes a file for an ES module.
function isModule(file) {
  if (/\.[cm][jt]s$/.test(file)) return /\.m.s$/.test(file)
  for (let folder = dirname(file); ; folder = dirname(folder)) {
    if (existsSync(join(folder, 'package.json')))
      return /"type"\s*:\s*"module"/.test(readFileSync(join(folder, 'package.json'), 'utf8'))
    if (folder === dirname(folder)) return false
  }
}

// The modules of one execution environment.
class Code {
  static #count = 0
  #caches = new Map()

  // folder is that of the function's code.
  constructor(folder, places) {
    this.roots = [folder, ...places.opt].filter(Boolean)
    this.places = places
    this.number = ++Code.#count
  }

  // Lambda does not see a package.json above the code's folder. In a project with "type": "module", the assets of CDK are still CommonJS.
  isCommonJs(file) {
    const root = file.endsWith('.js') && this.roots.find(folder => file.startsWith(folder + sep))
    if (!root) return false
    for (let folder = file; folder !== root;)
      if (existsSync(join((folder = dirname(folder)), 'package.json'))) return false
    return !/^(import|export)[\s{*]|\bexport\s*{/m.test(readFileSync(file, 'utf8'))
  }

  cacheFor(shared, key) {
    const file = key.startsWith('file:') ? fileURLToPath(key) : key
    if (!isAbsolute(file) || !hooks.isOwnFile(file, this.places)) return undefined
    if (!this.#caches.has(shared)) this.#caches.set(shared, new Map())
    return this.#caches.get(shared)
  }
}

// The running environment's cache for this key, if it has its own.
const ownCache = (shared, key) =>
  typeof key === 'string' ? running.getStore()?.code?.cacheFor(shared, key) : undefined

// For the module registries of jest.
function redirectMap(shared) {
  for (const method of ['get', 'has', 'set', 'delete']) {
    shared[method] = (key, value) => {
      if (method === 'set') noteModule(key, value, true)
      return Map.prototype[method].call(ownCache(shared, key) ?? shared, key, value)
    }
  }
  for (const [key, value] of shared) noteModule(key, value, true)
}

let isRequireRedirected = false

function redirectRequire() {
  if (isRequireRedirected) return
  isRequireRedirected = true
  const { _cache: shared, _resolveFilename: resolve } = Module
  Module._cache = new Proxy(shared, {
    get(_, key) {
      const own = ownCache(shared, key)
      return own ? own.get(key) : shared[key]
    },
    set(_, key, module) {
      noteModule(key, module, false)
      return Boolean(ownCache(shared, key)?.set(key, module)) || Reflect.set(shared, key, module)
    },
    deleteProperty(_, key) {
      const own = ownCache(shared, key)
      return own ? own.delete(key) || true : Reflect.deleteProperty(shared, key)
    }
  })
  Module._resolveFilename = function (request, parent, isMain, options, ...rest) {
    const places = running.getStore()?.code?.places
    if (!places || !parent?.filename || options?.paths)
      return resolve.call(this, request, parent, isMain, options, ...rest)
    const folder = hooks.findPackage(request, parent.filename, places)
    return resolve.call(
      this,
      request.startsWith('/opt/') ? hooks.inLayer(request, places) : request,
      parent,
      isMain,
      folder ? { ...options, paths: [folder] } : options,
      ...rest
    )
  }
  const loadJs = Module._extensions['.js']
  Module._extensions['.js'] = function (module, file) {
    const isForced = running.getStore()?.code?.isCommonJs(file) && isModule(file)
    return isForced ? module._compile(readFileSync(file, 'utf8'), file, 'commonjs') : loadJs.call(this, module, file)
  }
  for (const key in shared) noteModule(key, shared[key], false)
}

let hasImportHooks = false

async function importFresh(file, more) {
  if (!hasImportHooks) {
    hasImportHooks = true
    running.run(undefined, () =>
      Module.registerHooks
        ? Module.registerHooks(hooks)
        : Module.register?.(pathToFileURL(join(__dirname, 'resolve.js')))
    )
  }
  const { number, places } = running.getStore().code
  const hasPlaces = places.opt.length + places.packages.length > 0
  return import(
    `${pathToFileURL(file)}?${new URLSearchParams({ lambdainvoke: number, ...(hasPlaces && { places: JSON.stringify(places) }), ...more })}`
  )
}

// Evaluates a file in the running environment. If text is given, it takes the place of the file's contents.
async function load(file, asModule, text) {
  if (text === undefined) return asModule ? importFresh(file) : Module.createRequire(file)(file)
  process.setSourceMapsEnabled(true)
  if (!asModule) {
    const module = Object.assign(new Module(file), { filename: file, paths: Module._nodeModulePaths(dirname(file)) })
    module._compile(text, file, 'commonjs')
    return module.exports
  }
  const folder = mkdtempSync(join(tmpdir(), 'lambdainvoke-'))
  try {
    writeFileSync(join(folder, 'bundle'), text)
    return await importFresh(file, { bundle: join(folder, 'bundle') })
  } finally {
    rmSync(folder, { recursive: true })
  }
}

// A package that this file or the test can see, or undefined.
function findTool(name, file) {
  for (const from of [file, join(process.cwd(), 'index.js'), __filename]) {
    try {
      return Module.createRequire(from)(name)
    } catch (error) {
      if (error.code !== 'MODULE_NOT_FOUND') throw error
    }
  }
}

module.exports = { Code, findTool, isModule, load, redirectMap, redirectRequire }
