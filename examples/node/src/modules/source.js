'use strict'

// The code of a function whose handler is given by its name: finds the file, and loads it at each cold start. The test runner loads it if it can,
// so that its mocks, its transforms and its coverage apply. Otherwise Node does, after esbuild for TypeScript.

const { existsSync, readFileSync, readdirSync, realpathSync, statSync, writeFileSync } = require('node:fs')
const { createRequire } = require('node:module')
const { basename, dirname, extname, join, relative, resolve } = require('node:path')
const { fileURLToPath } = require('node:url')
const { findCopies, isBuildOutput } = require('./copies.js')
const { SetupError } = require('../engine/errors.js')
const { listOf } = require('../engine/names.js')
const {
  DeployedBuild,
  bundle,
  modules,
  realm,
  scope: { outside, running },
  work
} = require('../process/outer.js')
const runner = require('./runner.js')
const { unzip } = require('../project/unzip.js')

const JAVASCRIPT = ['.js', '.mjs', '.cjs']
const TYPESCRIPT = ['.ts', '.mts', '.cts', '.tsx']

const pathOf = path => (typeof path === 'string' ? path : fileURLToPath(path))
const variablesOf = env => Object.fromEntries(Object.entries(env).map(([name, value]) => [name, String(value)]))
const isFile = path => existsSync(path) && statSync(path).isFile()
const isFolder = path => existsSync(path) && statSync(path).isDirectory()
const shown = path => outside(() => relative('.', path)) || '.'

const { isModule } = modules

// Whether Node has refused an import or an export that esbuild would accept.
const isFormatMismatch = error =>
  /^ERR_(REQUIRE_(ESM|ASYNC_MODULE)|MODULE_NOT_FOUND|UNSUPPORTED_DIR_IMPORT|PACKAGE_PATH_NOT_EXPORTED)$/.test(
    error?.code
  ) || /^Named export |does not provide an export named|^(module|exports) is not defined/.test(error?.message)

class Source {
  note = undefined // for the report
  wantsBundle = undefined // the option bundle of load
  #located
  #found
  #usesNode = false
  #bundled
  #deployed
  #bundlesPackages = false
  #neededOptions // see DeployedBuild.plan
  #graph
  #mayHaveCopy // see copies.js
  #warnings = new Set()

  // locate() returns { code, layers }, and may unpack them first. code is as in li_project_describe, and layers are folders.
  constructor(name, handler, locate, problem) {
    this.name = name
    this.handler = handler
    this.locate = locate
    this.problem = problem
  }

  static missing(problem) {
    return new Source(undefined, undefined, undefined, problem)
  }

  // An error is reported by load().
  #locate() {
    try {
      return (this.#located ??= this.problem ? { code: {}, layers: [] } : this.locate())
    } catch (error) {
      this.problem = `the code of ${this.name} cannot be unpacked: ${error.message}`
      return this.#locate()
    }
  }

  get folder() {
    return this.#locate().code.Folder
  }

  // See resolve.js. A later layer takes precedence.
  get places() {
    const { code, layers } = this.#locate()
    const opt = [...layers].reverse()
    const major = parseInt(process.versions.node)
    const ofLayers = opt.flatMap(folder => [join(folder, `nodejs/node${major}`), join(folder, 'nodejs'), folder])
    const packages = [...(code.Packages ? [dirname(code.Packages)] : []), ...ofLayers]
    return { opt, packages, code: code.Folder, test: outside(() => process.cwd()) }
  }

  // Returns { file, path, names, needsBuild }. Lambda splits "src/app.handlers.get" at the first dot of its last part.
  find() {
    const { code } = this.#locate()
    if (this.problem) throw new SetupError(this.problem)
    const [, path, names] = this.handler.match(/^((?:.*\/)?[^./]+)\.([^/]+)$/) ?? []
    if (!path)
      throw new SetupError(
        `${this.name}: the handler must have the form FILE.EXPORT, such as app.handler, but is ${this.handler}`
      )
    if (this.handler.includes('..'))
      throw new SetupError(`${this.name}: the handler must not contain "..", but is ${this.handler}`)
    const isBuilt = code.BuildMethod === 'esbuild'
    const root = isBuilt ? (code.Source ?? code.Folder) : code.Folder
    const entries = (code.EntryPoints ?? [])
      .map(entry => resolve(root, entry))
      .filter(entry => basename(entry, extname(entry)) === basename(path))
    const extensions = isBuilt ? [...TYPESCRIPT, ...JAVASCRIPT] : [...JAVASCRIPT, ...TYPESCRIPT]
    const stem = path.startsWith('/opt/') ? modules.inLayer(path, this.places) : join(root, path)
    const direct = [stem, join(stem, 'index')].flatMap(each => ['', ...extensions].map(extension => each + extension))
    const file =
      [...entries.filter(entry => direct.includes(entry)), ...entries, ...direct].find(isFile) ??
      this.#findInPackages(path)
    if (file)
      return {
        file: realpathSync(file),
        path,
        names: names.split('.'),
        needsBuild: isBuilt || TYPESCRIPT.includes(extname(file))
      }
    const folder = [dirname(join(root, path)), root].find(isFolder)
    const files = readdirSync(folder).filter(name => extensions.includes(extname(name)))
    throw new SetupError(
      `${this.name}: the handler is ${this.handler}, but ${shown(root)} has no file ${path}.js or ${path}.ts. ` +
        `Files in ${shown(folder)}: ${listOf(files)}`
    )
  }

  // A handler may be in a package of the code or of a layer, as the wrappers of monitoring tools are.
  #findInPackages(path) {
    const { code, packages } = this.places
    const folder = [code, ...packages].find(each => existsSync(join(each, 'node_modules', path.split('/')[0])))
    try {
      return folder && createRequire(join(folder, 'index.js')).resolve(path)
    } catch {
      return undefined
    }
  }

  // Evaluates the module in the running environment, and returns the handler.
  async load() {
    const { file, names, needsBuild } = (this.#found ??= outside(() => this.#findAndRead()))
    const { code, conditions } = running.getStore()
    code.entry = file
    if (conditions && !needsBuild) code.places.roots = code.folders
    if (conditions && this.#locate().code.EsbuildOptions && !isBuildOutput(file)) await this.#buildAsDeployed()
    const { exports } = await this.#evaluate()
    const handler = findHandler(exports, names, conditions?.hasCallbacks, code.isModule(file) && !needsBuild)
    if (typeof handler === 'function') return handler
    const functions = Object.keys(exports ?? {}).filter(name => typeof exports[name] === 'function')
    throw new SetupError(
      `${this.name}: the handler is ${this.handler}, but ${shown(file)} exports no function ${names.join('.')}. ` +
        `Its functions: ${listOf(functions)}`
    )
  }

  #findAndRead() {
    const found = this.find()
    if (!found.needsBuild) this.#mayHaveCopy = findCopies(found.file, readFileSync(found.file, 'utf8'))
    return found
  }

  // Warns once of each spy that does not reach the running environment, whose handler would run the real code unnoticed.
  warnOfMissedMocks() {
    if (!this.#mayHaveCopy) return
    const { code } = running.getStore()
    for (const { name, file } of outside(() => code.findMissedMocks(this.#mayHaveCopy))) {
      const text =
        `runs a bundle or a copy of its source (${shown(this.#found.file)}), so the test's spy on ${name} of ${shown(file)} ` +
        'does not apply, and the real code runs if the handler calls it. ' +
        "Load the source instead, as in engine.function(name, 'app.handler', { code: 'src' }), with vitest or jest for TypeScript"
      this.#warn(text)
    }
  }

  #warn(text) {
    if (this.#warnings.has(text)) return
    this.#warnings.add(text)
    running.getStore().environment.note(text)
    outside(() => realm.process.emitWarning(`${this.name} ${text}`, 'LambdaInvokeWarning'))
  }

  // Builds a function whose BuildMethod is esbuild, and decides whether the test runner may load its source.
  async #buildAsDeployed() {
    const { file } = this.#found
    const { code } = this.#locate()
    const { environment } = running.getStore()
    const esbuild = outside(() => modules.findTool('esbuild', file))
    if (!esbuild && this.wantsBundle)
      throw new SetupError(`${this.name}: the option bundle needs esbuild (npm install --save-dev esbuild)`)
    if (!esbuild) return environment.note('was not built with its BuildProperties, because esbuild is not installed')
    this.#deployed ??= new DeployedBuild(esbuild, file, code.Source ?? code.Folder, code.EsbuildOptions)
    const { reason, note, needed } = await work.holding('esbuild', this.#deployed.plan())
    if (note) environment.note(note)
    this.#neededOptions = needed
    if (this.wantsBundle) this.#usesNode = true
    if (!reason) return
    this.#usesNode = true
    if (runner.loads(true)) this.#warn(`runs as a bundle, without ${runner.name}'s module mocks, because it ${reason}`)
    else environment.note(reason)
  }

  // The runner's configuration may have the same options, which cannot be seen here.
  #warnOfNeededOptions() {
    if (!this.#neededOptions || this.wantsBundle !== undefined) return
    this.#warn(
      `depends on its BuildProperties (${this.#neededOptions}), but ${runner.name} has loaded its source without them. ` +
        `Pass bundle: true to load to apply them without module mocks, or configure ${runner.name} alike and pass bundle: false`
    )
  }

  async #evaluateDeployed() {
    const { file } = this.#found
    const built = this.#bundlesPackages ? this.#deployed.withPackages() : this.#deployed.withoutPackages(isModule(file))
    const { text, isModule: asModule } = await work.holding('esbuild', built)
    this.#mayHaveCopy ??= findCopies(file, text)
    try {
      return await modules.load(file, asModule, text)
    } catch (error) {
      if (!isFormatMismatch(error) || text === (await work.holding('esbuild', this.#deployed.withPackages())).text)
        throw error
      this.#bundlesPackages = true
      running
        .getStore()
        .environment.note(`has its packages in its bundle, where spies do not apply: ${error.message.split('\n')[0]}`)
      return this.#evaluateDeployed()
    }
  }

  async #evaluate() {
    const { file, needsBuild } = this.#found
    const { code } = running.getStore()
    const isForNode = code.hasWrongSyntax(file) || (isModule(file) && code.isCommonJs(file))
    if (isForNode && !needsBuild) return { exports: await this.#evaluateInNode().catch(error => this.#explain(error)) }
    let refusal
    if (!this.#usesNode && runner.loads(isModule(file) || needsBuild)) {
      try {
        const exports = await runner.load(file)
        this.#warnOfNeededOptions()
        return { exports }
      } catch (error) {
        const lacksOptions = this.#neededOptions && /^(Reference|Syntax|Rollup)Error$/.test(error?.name)
        if (!lacksOptions && !runner.isRefusal(error)) throw error
        refusal = error
      }
    }
    const exports = await this.#evaluateInNode().catch(error => {
      throw refusal && error instanceof SetupError ? refusal : error
    })
    if (refusal) {
      this.#usesNode = true
      this.note =
        `${runner.name} could not load ${shown(file)}, so Node loaded it, and ${runner.name}'s module mocks do not apply: ` +
        refusal.message.trim().split('\n')[0]
    }
    return { exports }
  }

  #explain(error) {
    const { code, environment } = running.getStore()
    const { file } = this.#found
    if (error?.name === 'SyntaxError' && code.hasWrongSyntax(file)) {
      environment.note(
        `has import or export in ${shown(file)}, which is CommonJS on AWS. ` +
          `Rename the file to .mjs, or put a package.json with "type": "module" into ${shown(this.folder)}`
      )
    }
    throw error
  }

  async #evaluateInNode() {
    const { file, path, needsBuild } = this.#found
    const { code: own, conditions, driver } = running.getStore()
    if (conditions) conditions.process = realm.process
    if (this.#deployed) return this.#evaluateDeployed()
    if (!needsBuild && !own.isModule(file)) return modules.load(file, false)
    if (!needsBuild) {
      const graph = await work.holding('an import', (this.#graph ??= outside(() => modules.findGraph(file, driver))))
      return modules.importWithMocks(file, graph)
    }
    const esbuild = outside(() => modules.findTool('esbuild', file))
    if (esbuild) {
      const { text, format } = await work.holding('esbuild', (this.#bundled ??= bundle(esbuild, file, isModule(file))))
      this.#mayHaveCopy ??= findCopies(file, text)
      return modules.load(file, format === 'esm', text)
    }
    const { code } = this.#locate()
    const built =
      code.Folder !== code.Source && JAVASCRIPT.map(extension => join(code.Folder, path + extension)).find(isFile)
    if (built) return modules.load(built, own.isModule(built))
    if (process.features.typescript || JAVASCRIPT.includes(extname(file)) || hasLoader())
      return modules.load(file, isModule(file))
    throw new SetupError(
      `${this.name}: Node cannot load ${shown(file)}. ` +
        'Install esbuild (npm install --save-dev esbuild), or run the test with vitest, or with jest and ts-jest'
    )
  }
}

// Up to nodejs22.x, AWS does not search the default export of an ES module. Later runtimes do, but search no function below the exports.
function findHandler(exports, names, hasCallbacks, isEsModule) {
  const isSearched = (owner, from) =>
    hasCallbacks !== false || typeof owner !== 'function' || (owner === from && !isEsModule)
  const get = from => names.reduce((owner, name) => (isSearched(owner, from) ? owner?.[name] : undefined), from)
  return hasCallbacks && isEsModule ? get(exports) : (get(exports) ?? get(exports?.default))
}

// Such as that of tsx or ts-node.
const hasLoader = () => Boolean(require.extensions?.['.ts'])

// For engine.function.
function folderSource(name, handler, code, layers = []) {
  const [Folder, ...folders] = [code, ...layers].map(pathOf).map(path => {
    if (!isFolder(path)) throw new SetupError(`${name}: ${resolve(path)} is not a folder`)
    return realpathSync(path)
  })
  const source = new Source(name, handler, () => ({ code: { Folder, Source: Folder }, layers: folders }))
  source.find()
  return source
}

// The folder of code that the template has in a zip file or inline. It is removed with the engine.
function unpack(engine, { Zip, Inline }) {
  const folder = engine._makeFolder()
  if (Zip) unzip(engine._driver.addon, Zip, folder)
  else writeFileSync(join(folder, 'index.js'), Inline)
  return folder
}

// For a function of a template. layers is a Map by ARN; the layers of other accounts are not in it.
function templateSource(engine, { LogicalId: id, Input: input, Code }, layers) {
  const code = Code ?? {}
  const advice = `Pass a fake to load, as in { handlers: { ${id}: async event => ({}) } }`
  if (input.Runtime && !input.Runtime.startsWith('nodejs')) {
    return Source.missing(`${id} has the runtime ${input.Runtime}, which does not run in Node.js. ${advice}`)
  }
  if (code.Missing && !code.Source) return Source.missing(`${id} cannot run: ${code.Missing}. ${advice}`)
  const folderOf = code => (code.Zip || code.Inline ? unpack(engine, code) : (code.Folder ?? code.Source))
  return new Source(id, input.Handler, () => ({
    code: { ...code, Folder: folderOf(code) },
    layers: (input.Layers ?? [])
      .flatMap(arn => layers.get(arn)?.Code ?? [])
      .flatMap(layer => [layer.Packages, folderOf(layer)])
      .filter(Boolean)
  }))
}

module.exports = { Source, folderSource, pathOf, templateSource, variablesOf }
