'use strict'

// Compiles a handler with the project's own esbuild, for source.js and deployed.js. Packages stay outside the bundle, so that a test can mock them.

const { isBuiltin } = require('node:module')
const { dirname } = require('node:path')
const { running } = require('../process/scope.js')

const PLUGIN = 'packages-outside'

const isOfPackage = path => /node_modules.*\.([cm]?js|node)$/.test(path)

// A plugin that leaves to Node the packages that cannot be found, and the files for which isOutside is true. The paths of tsconfig.json
// look like packages, so each name is resolved first. requireName may name a function of the bundle that then loads them in place
// of an import statement, except for those that the options make external.
const keepOutside = (isOutside, requireName) => ({
  name: PLUGIN,
  setup(build) {
    const aliases = Object.keys(build.initialOptions.alias ?? {})
    build.onResolve({ filter: /^[^./]|^\/opt\// }, async ({ path, kind, resolveDir, importer, pluginData }) => {
      const isAlias = aliases.some(alias => `${path}/`.startsWith(`${alias}/`))
      if (kind === 'entry-point' || pluginData === PLUGIN || isAlias) return undefined
      const found = await build.resolve(path, { kind, resolveDir, importer, pluginData: PLUGIN })
      if (found.path && !found.external && !isOutside(found.path)) return { path: found.path }
      const isRequired = requireName && kind === 'import-statement' && (!found.external || isBuiltin(path))
      return isRequired ? { path: `${path}.cjs`, namespace: PLUGIN, pluginData: path } : { path, external: true }
    })
    build.onLoad({ filter: /^/, namespace: PLUGIN }, ({ pluginData }) => ({
      contents: `module.exports = ${requireName}(${JSON.stringify(pluginData)})`
    }))
  }
})

// Resolves to the text of the bundle.
async function build(esbuild, file, options) {
  try {
    const { outputFiles } = await esbuild.build({
      sourcemap: 'inline',
      plugins: [keepOutside(isOfPackage)],
      ...options,
      entryPoints: [file],
      outdir: dirname(file),
      write: false,
      logLevel: 'silent'
    })
    return (outputFiles.find(({ path }) => /\.[cm]?js$/.test(path)) ?? outputFiles[0]).text
  } catch (error) {
    throw new SyntaxError(error.message)
  }
}

async function compile(esbuild, file, format) {
  try {
    return { text: await build(esbuild, file, { bundle: true, format, platform: 'node', target: 'es2022' }), format }
  } catch (error) {
    if (format === 'cjs' && error.message.includes('Top-level await')) return compile(esbuild, file, 'esm')
    throw error
  }
}

// For a handler without build options. Resolves to { text, format }. esbuild's process is shared, so it must not belong to a handler.
const bundle = (esbuild, file, isModule) =>
  running.run(undefined, () => compile(esbuild, file, isModule ? 'esm' : 'cjs'))

module.exports = { build, bundle, isOfPackage, keepOutside }
