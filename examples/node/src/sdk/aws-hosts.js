'use strict'

// Tells AWS's hosts from others, and names the environment variables of isolation. Other threads load this file too, so it needs no other.

const USE_AWS = 'LAMBDAINVOKE_USE_AWS'
const OWN_ENDPOINT = 'LAMBDAINVOKE_OWN_ENDPOINT' // tells a child that its AWS_ENDPOINT_URL is no emulator
const HAS_PACKAGE = Symbol.for('lambdainvoke.isolation') // on node:tls: preload.js leaves this thread to the package

// The DNS suffixes of AWS's partitions, each with its dual-stack one, and that of function URLs. A test compares them with the SDK's partition data.
const AWS_DOMAINS = [
  ...['amazonaws.com', 'api.aws', 'on.aws'],
  ...['amazonaws.com.cn', 'amazonwebservices.com.cn'],
  ...['amazonaws.eu', 'amazonwebservices.eu'],
  ...['c2s.ic.gov', 'api.aws.ic.gov'],
  ...['sc2s.sgov.gov', 'api.aws.scloud'],
  ...['cloud.adc-e.uk', 'api.cloud-aws.adc-e.uk'],
  ...['csp.hci.ic.gov', 'api.aws.hci.ic.gov']
]

function isAwsHost(host) {
  const name = String(host).toLowerCase().replace(/\.$/, '')
  return AWS_DOMAINS.some(domain => name.endsWith(`.${domain}`))
}

// The options of a call of tls.connect.
const readTlsOptions = args => ({
  ...(typeof args[0] !== 'object' && { port: args[0], host: args[1] }),
  ...args.find(arg => typeof arg === 'object')
})

// The host of AWS to which a call of tls.connect would send HTTPS requests, or undefined.
function findAwsHost(options) {
  const hostname = options.servername || options.host
  return Number(options.port) === 443 && isAwsHost(hostname) ? hostname : undefined
}

module.exports = { HAS_PACKAGE, OWN_ENDPOINT, USE_AWS, findAwsHost, isAwsHost, readTlsOptions }
