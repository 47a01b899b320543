'use strict'

// The work that one engine has lost. Each loss is printed with the name of its test, unless that test has read it.

const { printedFindings } = require('../process/outer.js')
const { printLater } = require('./findings.js')

const MAX_LOSSES = 1000 // the first ones are kept

class Losses {
  #losses = new Set() // of { text }
  #unread = new Map() // by loss: { name, withdraw }
  #findTest

  // findTest() returns { test, name } of the running test, as far as they are known.
  constructor(findTest) {
    this.#findTest = findTest
  }

  get texts() {
    return Array.from(this.#losses, ({ text }) => text)
  }

  // Of a test's losses with one key, only the first is printed. A loss without a key is only listed. Returns a function that takes the loss back.
  add(text, key) {
    const loss = { text }
    if (this.#losses.size < MAX_LOSSES) this.#losses.add(loss)
    if (key !== undefined) {
      const { test, name } = this.#findTest()
      const withdraw = printedFindings.addLoss(`${name} ${key}`, name ? `${name}: ${text}` : text)
      if (this.#losses.has(loss)) this.#unread.set(loss, { name, withdraw })
      printLater(test)
    }
    return () => {
      this.#losses.delete(loss)
      this.#keepQuiet(loss)
    }
  }

  // The losses of other tests that share the engine are still printed, and so are later ones.
  read() {
    const { name: reader } = this.#findTest()
    for (const [loss, { name }] of this.#unread) if (!name || !reader || name === reader) this.#keepQuiet(loss)
    return this.texts
  }

  #keepQuiet(loss) {
    this.#unread.get(loss)?.withdraw()
    this.#unread.delete(loss)
  }
}

module.exports = { Losses }
