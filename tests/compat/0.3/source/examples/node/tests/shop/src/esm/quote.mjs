import { price } from './tariff.mjs'

export const handler = async () => price()
