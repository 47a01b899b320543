let n = 0

module.exports = { count: () => ++n, table: process.env.TABLE }
