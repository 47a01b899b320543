let n = 0

export const count = () => ++n
export const table = process.env.TABLE
