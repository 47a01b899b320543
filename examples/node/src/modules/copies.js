'use strict'

// Finds the test's spies that cannot reach a handler, because the handler runs a bundle or a build's copy of the project's modules. modules.js
// asks before each invocation, and the test gets a warning. variables.js asks which part of a bundle is the project's.

const { basename, sep } = require('node:path')

const BUILD_OUTPUT = /[\\/](asset\.[0-9a-f]+|\.aws-sam[\\/]build|\.serverless)[\\/]/
const SOURCE_COMMENT = /^ *\/\/ (?:\.\.\/)*(.+\.[cm]?[jt]sx?)$/gm // esbuild writes one before each module
const MINIFIED_LINE = 1000 // in characters

const stemOf = file => basename(file).replace(/\.\w+$/, '')
const isBuildOutput = file => BUILD_OUTPUT.test(file)
const isMinified = text => text.split('\n').some(line => line.length > MINIFIED_LINE && /\bfunction\b|=>/.test(line))

// file and text are those of a handler's module. Returns undefined if that is the project's source. Otherwise the result tells whether
// the handler may have a copy of a source file, given the files that it has loaded.
function findCopies(file, text) {
  const sources = [...text.matchAll(SOURCE_COMMENT)]
    .map(([, path]) => sep + path.replaceAll('/', sep))
    .filter(path => !path.includes('node_modules') && !file.endsWith(path))
  if (sources.length > 0) return source => sources.some(path => source.endsWith(path))
  if (isMinified(text)) return () => true
  if (!isBuildOutput(file)) return undefined
  return (source, loaded) => loaded.length <= 1 || loaded.some(each => stemOf(each) === stemOf(source))
}

// The project's own code in a bundle that has packages, or '' if that cannot be told. Returns undefined for any other file.
function findOwnPart(text) {
  const parts = text.split(SOURCE_COMMENT) // each path is followed by its code
  const isPackage = i => i % 2 === 1 && parts[i].includes('node_modules')
  if (parts.some((_, i) => isPackage(i))) return parts.filter((_, i) => i % 2 === 0 && !isPackage(i - 1)).join('')
  return isMinified(text) || /__(webpack|nccwpck)_require__/.test(text) ? '' : undefined
}

module.exports = { findCopies, findOwnPart, isBuildOutput }
