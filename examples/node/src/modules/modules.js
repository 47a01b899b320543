'use strict'

// Gives each execution environment its own instances of the function's modules, and loads a handler's module with Node's own loaders.
//
// For CommonJS, the module cache is replaced by a view that depends on the running scope. An ES module cannot be evaluated twice, so each
// environment imports it under another URL.

const { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs')
/** @type {any} because the types have only its public members */
const Module = require('node:module')
const { tmpdir } = require('node:os')
const { dirname, isAbsolute, join, resolve, sep } = require('node:path')
const { pathToFileURL } = require('node:url')
const vm = require('node:vm')
const { lateLayerImportOf, staticGraphOf, wrongImportsOf } = require('./imports.js')
const { exportsOf, link, namesOfMocks } = require('./mocks.js')
const { isCopied, readManifest } = require('./packages.js')
const { noteSource } = require('../process/globals.js')
const { relyOn } = require('../process/private-apis.js')
const { callersOf, fileOf } = require('../process/wrap.js')
const middy = require('../process/middy.js')
const powertools = require('../process/powertools.js')
const hooks = require('./resolve.js')
const { loadingShared, outside, running } = require('../process/scope.js')
const sdkHooks = require('../sdk/sdk-hooks.js')

const MODULE_SYNTAX = /^(import|export)[\s{*]|\bexport\s*{/m

// For each kind of module cache, find(file) returns the test's instance of a file, and keys() lists the cache.
const cachesOfTest = new Map()

function noteModule(file, module, isOfSandbox) {
  sdkHooks.noteModule(file, module, isOfSandbox)
  powertools.noteModule(file, module)
  middy.noteModule(file, module)
}

// Whether Node loads a file as an ES module: its extension decides, or else the "type" of the nearest package.json.
function isModule(file) {
  if (/\.[cm][jt]s$/.test(file)) return /\.m.s$/.test(file)
  for (let folder = dirname(file); ; folder = dirname(folder)) {
    if (existsSync(join(folder, 'package.json'))) return readManifest(folder)?.type === 'module'
    if (folder === dirname(folder)) return false
  }
}

// The pattern also matches comments and strings.
function hasModuleSyntax(file) {
  const text = readFileSync(file, 'utf8')
  try {
    if (MODULE_SYNTAX.test(text)) vm.compileFunction(text)
    return false
  } catch {
    return true
  }
}

// V8 does not call prepareStackTrace while one is running.
function isFormattingStack() {
  const { prepareStackTrace } = Error
  Error.prepareStackTrace = () => undefined
  const { stack } = new Error()
  Error.prepareStackTrace = prepareStackTrace
  return stack !== undefined
}

// The modules of one execution environment.
class Code {
  static #count = 0
  entry = undefined // the file of the handler's module
  bundle = undefined // the text that is evaluated in its place
  #caches = new Map()
  #modules = new Map() // by file, for the test's mocks
  #admitted = new Set()
  #wrongImports = new Map() // see imports.js

  // places is that of resolve.js. Source sets its roots if the code is strict, and is not compiled. realm is the test's.
  constructor(places, realm) {
    this.realm = realm
    this.folders = [places.code, ...places.opt].filter(Boolean)
    this.places = { ...places, roots: [] }
    this.number = ++Code.#count
  }

  // For the name of a file in a stack.
  has(name) {
    if (name.startsWith('file:') && name.includes(`?lambdainvoke=${this.number}&`)) return true
    const file = isAbsolute(fileOf(name)) && resolve(fileOf(name))
    return file === this.entry || this.#modules.has(file) || this.#modules.has(name)
  }

  isConfined(file) {
    return this.places.roots.some(root => hooks.isWithin(root, file))
  }

  // Lambda does not see a package.json above the code's folder. In a project with "type": "module", the assets of CDK are still CommonJS.
  isCommonJs(file) {
    const root = file.endsWith('.js') && this.folders.find(folder => file.startsWith(folder + sep))
    if (!root) return false
    for (let folder = file; folder !== root;)
      if (existsSync(join((folder = dirname(folder)), 'package.json'))) return false
    return this.isConfined(file) || !hasModuleSyntax(file)
  }

  isModule(file) {
    return isModule(file) && !this.isCommonJs(file)
  }

  // Whether a file that is CommonJS for Lambda has import or export. The runners and newer versions of Node would accept it.
  hasWrongSyntax(file) {
    return /\.c?js$/.test(file) && this.isConfined(file) && !this.isModule(file) && hasModuleSyntax(file)
  }

  // The keys of an index may be relative to the runner's root, and then do not tell which package they mean.
  cacheFor(shared, key, isIndex) {
    const file = fileOf(key)
    const mayBeCopied = isIndex && this.places.copies.length > 0
    if (!isAbsolute(file) || !(mayBeCopied || hooks.isOwnFile(file, this.places))) return undefined
    if (!this.#caches.has(shared)) this.#caches.set(shared, new Map())
    return this.#caches.get(shared)
  }

  // For a module that is about to be evaluated. The mocks apply as soon as it is, because its importer may copy its functions.
  add(file, module) {
    if (typeof module !== 'object' || module === null || file.endsWith('.json')) return
    this.#modules.set(file, module)
    if (existsSync(file)) noteSource(readFileSync(file, 'utf8'), isCopied(file, this.places.copies))
    const flag = 'loaded' in module ? 'loaded' : 'evaluated' // that of require, or of vitest
    let isEvaluated = module[flag]
    const set = value => {
      isEvaluated = value
      if (value) this.#link(file, module)
    }
    Reflect.defineProperty(module, flag, { get: () => isEvaluated, set, enumerable: true, configurable: true })
  }

  // Returns a description of a mock that cannot apply, or undefined.
  linkMocks() {
    let refused
    for (const [file, module] of this.#modules) refused = this.#link(file, module) ?? refused
    return refused
  }

  // The test's mocks of which the handler may have a copy instead, each as { name, file }. mayHaveCopy is from copies.js.
  findMissedMocks(mayHaveCopy) {
    const loaded = [...this.#modules.keys()]
    const missed = []
    for (const { find, keys } of cachesOfTest.values()) {
      for (const key of keys()) {
        if (key.includes('node_modules')) continue
        const file = fileOf(key)
        if (!isAbsolute(file) || this.#modules.has(file) || !mayHaveCopy(resolve(file), loaded)) continue
        for (const name of namesOfMocks(exportsOf(find(file)))) missed.push({ name, file })
      }
    }
    return missed
  }

  // For a file that a runner is about to load. The error makes source.js turn to Node. vitest also looks files up to format a stack.
  admit(key) {
    const file = resolve(fileOf(key))
    const refuse = message => {
      if (!isFormattingStack()) throw Object.assign(new Error(message), { code: 'MODULE_NOT_FOUND' })
    }
    if (this.#wrongImports.has(file)) refuse(this.#wrongImports.get(file))
    if (this.#admitted.has(file) || isCopied(file, this.places.copies)) return
    this.#admitted.add(file)
    const late = lateLayerImportOf(file, this.places)
    if (late) refuse(`${file} imports ${late} from a layer`)
    if (!this.isConfined(file)) return
    for (const [target, problem] of wrongImportsOf(file, this.places.roots)) this.#wrongImports.set(target, problem)
  }

  #link(file, module) {
    let refused
    const own = exportsOf(module)
    for (const { find } of cachesOfTest.values()) {
      const ofTest = exportsOf(find(file))
      refused = link(own, ofTest) ?? refused
      if ('loaded' in module && ofTest?.[Symbol.toStringTag] === 'Module') link(own, ofTest.default) // the test has imported CommonJS
    }
    return refused && `${refused} of ${file}`
  }
}

// The running environment's cache for this key, if it has its own.
const ownCache = (shared, key, isIndex = false) =>
  typeof key === 'string' ? running.getStore()?.code?.cacheFor(shared, key, isIndex) : undefined

// ---- the module caches of the runners

// Gives each execution environment its own entries in a Map whose keys are paths. An index only refers to the modules of a registry.
function redirectMap(shared, isIndex) {
  for (const method of ['get', 'has', 'set', 'delete'])
    shared[method] = (key, value) => Map.prototype[method].call(ownCache(shared, key, isIndex) ?? shared, key, value)
}

function addToRegistry(shared, file, module) {
  const own = ownCache(shared, file)
  if (!own) return Map.prototype.set.call(shared, file, module)
  running.getStore().code.add(fileOf(file), module)
  return own.set(file, module)
}

function findInRegistry(shared, file) {
  const own = ownCache(shared, file)
  if (own) running.getStore().code.admit(file)
  return Map.prototype.get.call(own ?? shared, file)
}

// The same for a Map from files to modules, as jest and vitest 4 have them. kind tells it from the runner's other Maps.
function redirectRegistry(kind, shared) {
  const get = key => Map.prototype.get.call(shared, key)
  cachesOfTest.set(kind, { find: file => get(file) ?? get(pathToFileURL(file).href), keys: () => shared.keys() })
  redirectMap(shared, false)
  shared.get = file => findInRegistry(shared, file)
  shared.has = file => findInRegistry(shared, file) !== undefined
  shared.set = (file, module) => {
    noteModule(file, module, true)
    return addToRegistry(shared, file, module)
  }
  for (const [file, module] of shared) noteModule(file, module, true)
}

// The same for the ModuleCacheMap of vitest 1 to 3, which creates an entry when it is asked for one.
function redirectModuleCacheMap(shared) {
  const { getByModuleId } = Object.getPrototypeOf(shared)
  cachesOfTest.set('vitest', { find: file => Map.prototype.get.call(shared, file), keys: () => shared.keys() })
  shared.getByModuleId = file => {
    if (!ownCache(shared, file)) return getByModuleId.call(shared, file)
    if (!findInRegistry(shared, file)) addToRegistry(shared, file, { imports: new Set(), importers: new Set() })
    return findInRegistry(shared, file)
  }
}

// vitest gives each ES module the variables of CommonJS, as parameters of a function. They get other names of the same length, so that
// source maps and coverage still fit.
function withoutCommonJs(text, file) {
  const code = running.getStore()?.code
  if (
    typeof file !== 'string' ||
    !code?.isConfined(resolve(file)) ||
    !existsSync(file) ||
    !code.isModule(resolve(file))
  )
    return text
  const rename = parameters =>
    parameters.replace(/\b(require|exports|module|__filename|__dirname)\b/g, name => '$' + name.slice(1))
  return text.replace(/^'use strict';async \([^)]*\)/, rename)
}

function register(wrappers, realm) {
  if (!realm.__vitest_worker__) return
  for (const name of ['runInThisContext', 'runInContext']) {
    wrappers.around(vm, name, (usual, self, [text, ...rest]) =>
      usual.call(self, withoutCommonJs(text, rest.at(-1)?.filename), ...rest)
    )
  }
}

// ---- Node's own loaders

// AWS's runtimes turn require() of ES modules off.
function checkRequire(code, module, file) {
  const parent = module.parent?.filename
  const isAllowed = /--experimental-require-module/.test(running.getStore().variables.NODE_OPTIONS)
  if (
    !parent ||
    isAllowed ||
    !code.isConfined(parent) ||
    parent.includes(`${sep}node_modules${sep}`) ||
    !code.isModule(file)
  )
    return
  const message = `require() of ES Module ${file} from ${parent} is not supported on AWS. Use import(), or set NODE_OPTIONS to --experimental-require-module`
  throw Object.assign(new Error(message), { code: 'ERR_REQUIRE_ESM' })
}

let justResolved // the result of Module._resolveFilename, until the next look into the cache

// An import of CommonJS puts the modules that it re-exports into the cache, before they are evaluated. require has a shortcut for a
// name that it has resolved before, as in an earlier environment, and would take such a module for a circular dependency there.
// So the shortcut does not find it.
function findInCache(shared, key) {
  const isResolved = key === justResolved
  justResolved = undefined
  const own = ownCache(shared, key)
  if (!own) return shared[key]
  const module = own.get(key)
  if (isResolved || !module || module.loaded || module.parent) return module
  return callersOf(findInCache, 1)[0] === 'node:internal/modules/cjs/loader' ? undefined : module
}

let isRequireRedirected = false

function redirectRequire() {
  if (isRequireRedirected) return
  isRequireRedirected = true
  const { _cache: shared, _resolveFilename: resolveFilename } = Module
  const hasLoader = shared && resolveFilename && Module._extensions?.['.js']
  if (!relyOn(hasLoader, 'Module._cache, Module._resolveFilename and Module._extensions', 'Node.js')) return
  cachesOfTest.set('require', { find: file => shared[file], keys: () => Object.keys(shared) })
  Module._cache = new Proxy(shared, {
    get: findInCache,
    set(_, key, module) {
      noteModule(key, module, false)
      if (!ownCache(shared, key)?.set(key, module)) return Reflect.set(shared, key, module)
      running.getStore().code.add(key, module)
      return true
    },
    deleteProperty(_, key) {
      const own = ownCache(shared, key)
      return own ? own.delete(key) || true : Reflect.deleteProperty(shared, key)
    }
  })
  function resolveInCode(request, parent, isMain, options, ...rest) {
    const places = running.getStore()?.code?.places
    if (!places || !parent?.filename || options?.paths)
      return resolveFilename.call(this, request, parent, isMain, options, ...rest)
    if (hooks.leavesCode(parent.filename, request, places.roots))
      throw Object.assign(new Error(hooks.describeOutside(parent.filename, request)), { code: 'MODULE_NOT_FOUND' })
    const folder = hooks.findPackage(request, parent.filename, places)
    return resolveFilename.call(
      this,
      hooks.findFile(request, parent.filename, places) ?? request,
      parent,
      isMain,
      folder ? { ...options, paths: [folder] } : options,
      ...rest
    )
  }
  Module._resolveFilename = function (...args) {
    justResolved = resolveInCode.apply(this, args)
    return justResolved
  }
  const loadJs = Module._extensions['.js']
  Module._extensions['.js'] = function (module, file) {
    const code = running.getStore()?.code
    if (code) checkRequire(code, module, file)
    const isForced = code && ((isModule(file) && code.isCommonJs(file)) || code.hasWrongSyntax(file))
    const load = () =>
      isForced ? module._compile(readFileSync(file, 'utf8'), file, 'commonjs') : loadJs.call(this, module, file)
    return code ? loadingShared.run(!hooks.isOwnFile(file, code.places), load) : load()
  }
  for (const key in shared) noteModule(key, shared[key], false)
}

let hasImportHooks = false

// The URL under which the running environment imports a file.
function freshUrlOf(file, more) {
  if (!hasImportHooks) {
    hasImportHooks = true
    outside(() =>
      Module.registerHooks
        ? Module.registerHooks(hooks)
        : Module.register?.(pathToFileURL(join(__dirname, 'resolve.js')))
    )
  }
  const { number, places } = running.getStore().code
  return `${pathToFileURL(file)}?${new URLSearchParams({ lambdainvoke: number, places: JSON.stringify(places), ...more })}`
}

const importFresh = async (file, more) => import(freshUrlOf(file, more))

// Node does not tell which ES modules it evaluates with a file.
function importEntry(file) {
  for (const each of staticGraphOf(file, true)) noteSource(readFileSync(each, 'utf8'))
  return importFresh(file)
}

// vitest leaves packages to Node. fetched is its description of a module.
function redirectExternal(fetched) {
  const copies = running.getStore()?.code?.places.copies
  const file = copies && fetched?.externalize && fileOf(fetched.externalize)
  return file && isCopied(file, copies) ? { ...fetched, externalize: freshUrlOf(file) } : fetched
}

// The URLs of all scripts and modules. Node has no other way to tell whether it has loaded an ES module.
function loadedUrls() {
  const urls = new Set()
  if (!process.features.inspector) return urls
  const session = new (require('node:inspector').Session)()
  session.connect()
  session.on('Debugger.scriptParsed', ({ params }) => urls.add(params.url))
  session.post('Debugger.enable')
  session.disconnect()
  return urls
}

const urlsOf = new WeakMap() // by driver, because the list takes some 50 ms
const importedByTest = new Map() // by file
cachesOfTest.set('import', { find: file => importedByTest.get(file), keys: () => importedByTest.keys() })

// The ES modules that are evaluated with a file. Those that the test has imported, too, are remembered for its mocks.
async function findGraph(entry, driver) {
  const files = staticGraphOf(entry).filter(file => file === entry || isModule(file))
  const unknown = files.filter(file => file !== entry && !importedByTest.has(file))
  if (unknown.length > 0 && !urlsOf.has(driver)) urlsOf.set(driver, loadedUrls())
  for (const file of unknown.filter(file => urlsOf.get(driver).has(pathToFileURL(file).href)))
    importedByTest.set(file, { exports: await import(pathToFileURL(file).href) })
  return files
}

// graph is from findGraph.
async function importWithMocks(file, graph) {
  const exports = await importEntry(file)
  const { code } = running.getStore()
  for (const each of graph) code.add(each, { exports: await importFresh(each) })
  return exports
}

// Evaluates a file in the running environment. If text is given, it takes the place of the file's contents.
async function load(file, asModule, text) {
  if (text === undefined) return asModule ? importEntry(file) : Module.createRequire(file)(file)
  noteSource(text)
  running.getStore().code.bundle = text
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

module.exports = {
  Code,
  findGraph,
  findTool,
  importWithMocks,
  inLayer: hooks.inLayer,
  isModule,
  load,
  redirectExternal,
  redirectMap,
  redirectModuleCacheMap,
  redirectRegistry,
  redirectRequire,
  register
}
