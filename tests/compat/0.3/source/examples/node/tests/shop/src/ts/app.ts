import { price } from './lib/price'

let calls: number = 0

export const handler = async (event: { n: number }): Promise<number[]> => [price(event.n), ++calls]
