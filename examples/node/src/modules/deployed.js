'use strict'

// Builds a function with the options that `sam build` passes to esbuild, and tells source.js what to run. The library has the rule for
// those options. A test's mocks do not reach into a bundle, so as little is bundled as gives the behavior of the deployed function.

const { dirname } = require('node:path')
const { build, isOfPackage, keepOutside } = require('./bundle.js')
const { isAlwaysShared, packageOf } = require('./packages.js')
const { running } = require('../process/scope.js')

const REPEATED = ['drop', 'external', 'inject', 'pure']
const WITH_COMMAS = ['conditions', 'dropLabels', 'mainFields', 'resolveExtensions', 'target']
const CHANGING_CODE = ['alias', 'define', 'drop', 'dropLabels', 'inject', 'loader'] // a test runner has its own
const ONLY_FOR_OUTPUT = /^(analyze|color|lineLimit|logLimit|mangle|metafile|minify|reserveProps|source|splitting)/
const MAX_CHECKED = 100
const REQUIRE = '__lambdainvokeRequire'
const DEFINE_REQUIRE = `import { createRequire as ${REQUIRE}Of } from 'node:module'; const ${REQUIRE} = ${REQUIRE}Of(import.meta.url);`

// Turns options of esbuild's command line into those of its API, which alone takes plugins.
function toApiOptions(flags) {
  const options = {}
  for (const flag of flags) {
    const [, dashed, separator, value] = flag.match(/^--([^:=]*)([:=]?)(.*)$/s)
    const name = dashed.replace(/-(.)/g, (_, letter) => letter.toUpperCase())
    const [key, ...rest] = value.split('=')
    if (ONLY_FOR_OUTPUT.test(name)) continue
    if (separator === ':' && REPEATED.includes(name)) options[name] = [...(options[name] ?? []), value]
    else if (name === 'supported') options[name] = { ...options[name], [key]: rest[0] === 'true' }
    else if (separator === ':') options[name] = { ...options[name], [key]: rest.join('=') }
    else if (WITH_COMMAS.includes(name)) options[name] = value.split(',').filter(Boolean)
    else if (!separator || value === 'true' || value === 'false') options[name] = value !== 'false'
    else options[name] = value
  }
  // Without short names, those of the source could collide with those that a banner declares.
  if (options.banner && flags.includes('--minify')) return { ...options, minifyIdentifiers: true, keepNames: true }
  return options
}

// esbuild puts each CommonJS module into a function, whose statements are indented by four spaces.
const WRAPPED_MODULE = /^var ([\w$]+) = __(?:commonJS|esm)\(\{\n([^]*?)^\}\);$/gm
const CONDITIONAL = /(\b(if|function)\b|=>|\?|&&|\|\|).*/

// Whether a bundle calls require while it is loaded. If so, it is run to get its error, so a mistake here cannot fail a correct handler.
function requiresAtStart(text) {
  const bodies = new Map(Array.from(text.matchAll(WRAPPED_MODULE), ([, name, body]) => [name, body]))
  const callsIn = lines => (lines ?? []).flatMap(line => line.replace(CONDITIONAL, '').match(/\b[\w$]+(?=\()/g) ?? [])
  const called = new Set(callsIn(text.match(/^\S.*/gm)))
  for (const name of called) for (const next of callsIn(bodies.get(name)?.match(/^ {4}\S.*/gm))) called.add(next)
  return called.has('__require')
}

const checked = new Map() // the results of #checkRequire, because bundling all packages is slow

class DeployedBuild {
  #esbuild
  #file
  #options
  #plan
  #withoutPackages
  #withPackages

  constructor(esbuild, file, folder, flags) {
    this.#esbuild = esbuild
    this.#file = file
    this.#options = { ...toApiOptions(flags), absWorkingDir: folder }
    this.isModule = this.#options.outExtension?.['.js'] === '.mjs' // `sam build` deploys no package.json
  }

  #build(more) {
    return build(this.#esbuild, this.#file, { ...this.#options, ...more })
  }

  // An ES module has no require, unless a banner or an injected file defines it.
  async #checkRequire() {
    const text = await this.#build({ plugins: [], sourcemap: false, minifyIdentifiers: false })
    if (requiresAtStart(text))
      return { text, reason: 'calls require in an ES module. Add a Banner that defines it with createRequire' }
    if (!text.includes('__require(')) return {}
    return { note: 'has a bundle with Format: esm, whose calls of require fail on AWS if they are reached' }
  }

  #checkRequireOnce(text) {
    const key = JSON.stringify([this.#file, this.#options, text])
    const explain = error => ({ note: `could not be bundled with its packages: ${error.message}` })
    if (checked.size > MAX_CHECKED) checked.clear()
    if (!checked.has(key)) checked.set(key, this.#checkRequire().catch(explain))
    return checked.get(key)
  }

  async #makePlan() {
    const { format, banner } = this.#options
    const text = await this.#build()
    if (this.isModule !== (format === 'esm'))
      return { text, reason: 'needs both or neither of Format: esm and OutExtension: [.js=.mjs]' }
    const lacksRequire = this.isModule && !/\brequire\b/.test(banner?.js)
    const plan = { text, ...(lacksRequire && (await this.#checkRequireOnce(text))) }
    const given = CHANGING_CODE.filter(name => this.#options[name])
    if (plan.reason || given.length === 0) return plan
    const without = await this.#build(Object.fromEntries(given.map(name => [name, undefined]))).catch(() => '')
    return without === text ? plan : { ...plan, needed: given.join(', ') }
  }

  // Resolves to { text, reason, note, needed }, or rejects if `sam build` would fail. reason says why a test runner cannot run the source
  // instead. needed lists the options that change the code.
  plan() {
    return (this.#plan ??= running.run(undefined, () => this.#makePlan()))
  }

  #bannerAfter(text) {
    return { js: `${text}\n${this.#options.banner?.js ?? ''}` }
  }

  // An ES module that has the variables of CommonJS, and no import.meta.
  #buildImporting() {
    const [file, folder] = [this.#file, dirname(this.#file)].map(path => JSON.stringify(path))
    const variables = `var require = ${REQUIRE}, __filename = ${file}, __dirname = ${folder};`
    const supported = { ...this.#options.supported, 'import-meta': false }
    return this.#build({ format: 'esm', supported, banner: this.#bannerAfter(DEFINE_REQUIRE + variables) })
  }

  #buildRequiring() {
    return this.#build({ plugins: [keepOutside(isOfPackage, REQUIRE)], banner: this.#bannerAfter(DEFINE_REQUIRE) })
  }

  async #buildLikeSource(isSourceModule) {
    const { text, reason } = await this.plan()
    if (reason || isSourceModule === this.isModule) return { text, isModule: this.isModule }
    if (isSourceModule) return { text: await this.#buildImporting(), isModule: true }
    if (/^export \* from/m.test(text)) return { text, isModule: true } // only import can pass on a package's exports
    const canBeCommonJs = await this.#build({ format: 'cjs' }).catch(() => false) // not with a top-level await
    return { text: canBeCommonJs ? await this.#buildRequiring() : text, isModule: true }
  }

  // Resolves to { text, isModule }. import and require may give different instances of a package, and only the test's has its spies.
  // So the bundle loads packages as its source would, whatever its Format is.
  withoutPackages(isSourceModule) {
    return (this.#withoutPackages ??= running.run(undefined, () => this.#buildLikeSource(isSourceModule)))
  }

  // The same for a function whose packages Node cannot load that way.
  async withPackages() {
    const plugins = [keepOutside(file => isAlwaysShared(packageOf(file)?.name))]
    this.#withPackages ??= running.run(undefined, () => this.#build({ plugins }))
    return { text: await this.#withPackages, isModule: this.isModule }
  }
}

module.exports = { DeployedBuild }
