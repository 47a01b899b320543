export function price (n: number): number {
  if (n < 0) throw new RangeError('negative')
  return n * 2
}
