export function formatCount(count: number | bigint): string {
  return count.toLocaleString('en-US');
}

/** Returns a count with its noun, such as "1 node" or "1,200 nodes". */
export function countOf(count: number | bigint, noun: string): string {
  return `${formatCount(count)} ${noun}${Number(count) === 1 ? '' : 's'}`;
}

/** A privacy loss, such as `ε = 0.5, δ = 1e-9`. A δ of zero is left out. */
export function formatLoss(epsilon: number, delta: number): string {
  return `ε = ${epsilon}${delta > 0 ? `, δ = ${delta.toExponential()}` : ''}`;
}
