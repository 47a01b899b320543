const state = require('./state.js')

exports.handler = async event => {
  if (event.sleep) await new Promise(resolve => setTimeout(resolve, event.sleep * 1000))
  return [state.count(), state.table, require('./state.js') === state]
}
