import { setTimeout as sleep } from 'node:timers/promises'
import * as state from './state.mjs'

await sleep(1)

export const handler = async event => {
  if (event.sleep) await sleep(event.sleep * 1000)
  return [state.count(), state.table, true]
}
