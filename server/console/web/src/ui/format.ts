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

/** An amount of money or of request units, with two decimal places. */
export function formatAmount(amount: number): string {
  return amount.toLocaleString('en-US', { minimumFractionDigits: 2, maximumFractionDigits: 2 });
}

/** A share, of which 1 is the whole, such as "97.5%". */
export function formatShare(share: number): string {
  return share.toLocaleString('en-US', { style: 'percent', maximumFractionDigits: 1 });
}
