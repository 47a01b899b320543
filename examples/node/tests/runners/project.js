// Writes a project for a test. The projects are inside the folder of the tests, so that handlers find the installed packages.
'use strict'

const { mkdirSync, mkdtempSync, realpathSync, symlinkSync, writeFileSync } = require('node:fs')
const { dirname, join } = require('node:path')

// files has text, or a value to write as JSON, by path. Returns the folder.
function project(files) {
  mkdirSync(join(__dirname, '../projects'), { recursive: true })
  const folder = realpathSync(mkdtempSync(join(__dirname, '../projects/a project ')))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), typeof text === 'string' ? text : JSON.stringify(text))
  }
  return folder
}

// The same in a folder that has the packages of LIBRARIES, which node.sh sets.
function projectWithLibraries(files) {
  const folder = project(files)
  symlinkSync(process.env.LIBRARIES, join(folder, 'node_modules'), 'junction')
  return folder
}

// Returns the path of a template whose function F is built by esbuild from src/a.ts or src/a.js.
function builtProject(BuildProperties, files) {
  const Properties = { Runtime: 'nodejs22.x', CodeUri: 'src', Handler: 'a.handler' }
  const F = { Type: 'AWS::Serverless::Function', Metadata: { BuildMethod: 'esbuild', BuildProperties }, Properties }
  const template = { Transform: 'AWS::Serverless-2016-10-31', Resources: { F } }
  return join(project({ 'template.json': template, ...files }), 'template.json')
}

module.exports = { builtProject, project, projectWithLibraries }
