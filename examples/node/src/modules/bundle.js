'use strict'

// Compiles a handler with the project's own esbuild, for source.js and deployed.js. Packages stay outside the bundle, so that a test can mock them.

const { dirname } = require('node:path')
const { running } = require('../process/scope.js')

const PLUGIN = 'packages-outside'

// A plugin that leaves to Node the packages that cannot be found, and the files for which isOutside is true. The paths of tsconfig.json
// look like packages, so each name is resolved first.
const keepOutside = isOutside => ({
  name: PLUGIN,
  setup(build) {
    const aliases = Object.keys(build.initialOptions.alias ?? {})
    build.onResolve({ filter: /^[^./]|^\/opt\// }, async ({ path, kind, resolveDir, importer, pluginData }) => {
      const isAlias = aliases.some(alias => `${path}/`.startsWith(`${alias}/`))
      if (kind === 'entry-point' || pluginData === PLUGIN || isAlias) return undefined
      const found = await build.resolve(path, { kind, resolveDir, importer, pluginData: PLUGIN })
      return found.path && !found.external && !isOutside(found.path) ? { path: found.path } : { path, external: true }
    })
  }
})

// Resolves to the text of the bundle.
async function build(esbuild, file, options) {
  try {
    const { outputFiles } = await esbuild.build({
      sourcemap: 'inline',
      plugins: [keepOutside(path => /node_modules.*\.([cm]?js|node)$/.test(path))],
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

module.exports = { build, bundle, keepOutside }
