// wasi.mjs PROGRAM [ARGUMENT...] - runs a WebAssembly program with Node.js. Its root folder is the current one, and it can read the time zones.
import { readFileSync } from 'node:fs'
import { WASI } from 'node:wasi'

const args = process.argv.slice(2)
const wasi = new WASI({ version: 'preview1', args, preopens: { '/': '.', '/usr/share/zoneinfo': '/usr/share/zoneinfo' }, returnOnExit: true })
const { instance } = await WebAssembly.instantiate(readFileSync(args[0]), wasi.getImportObject())
process.exitCode = wasi.start(instance)
