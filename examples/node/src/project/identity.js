'use strict'

// Chooses the region and the account of an engine whose first call is load. app.js calls it.

const { LambdaError } = require('../engine/errors.js')
const { toModule } = require('../wasm/paths.js')

const tooLate = (engine, name, wanted) =>
  `the project's ${name} is ${wanted}, but the engine was used before load and stays in ${engine[name]}. Call load first`

// The test's own clients follow the engine only to a region that was chosen.
function moveEngine(engine, chosen, cdk) {
  const { sdk } = engine._driver
  const before = engine.region
  const moveTo = to => engine._move({ region: to.region || engine.region, account: to.account || engine.account })
  if (chosen.region || chosen.account) {
    if (moveTo(chosen)) sdk.followRegion()
    return
  }
  if (sdk.hasOwnSetup || !moveTo(cdk)) return
  engine._hasMoved = true
  engine._notes.push(
    `The engine has moved to the region ${engine.region} and the account ${engine.account} for the CDK stacks. ` +
      `To keep the defaults, use load(path, { region: '${before}' }).`
  )
}

// Returns warnings. A difference from CDK's stacks is only in the report, because a test may assert that there are no warnings.
function adoptIdentity(engine, path, options) {
  const { strict = true } = options
  const [configured, region, account] = strict
    ? engine._driver.addon.findIdentity(toModule(path), toModule(process.cwd()))
    : []
  const cdk = { region, account }
  const chosen = { region: options.region ?? configured, account: options.account }
  moveEngine(engine, chosen, cdk)
  for (const name of ['region', 'account']) {
    if (options[name] && options[name] !== engine[name])
      throw new LambdaError('LI_E_MISUSE', tooLate(engine, name, options[name]))
    if (cdk[name] && cdk[name] !== engine[name]) {
      engine._notes.push(
        `The CDK stacks are for the ${name} ${cdk[name]}, but the engine has ${engine[name]}. ` +
          `To change that, call load first, with { ${name}: '${cdk[name]}' }.`
      )
    }
  }
  return chosen.region && chosen.region !== engine.region ? [tooLate(engine, 'region', chosen.region)] : []
}

module.exports = { adoptIdentity }
