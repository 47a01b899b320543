const { price } = require('./tariff.js')

exports.handler = async () => price()
