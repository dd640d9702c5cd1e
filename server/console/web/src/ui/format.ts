export function formatCount(count: number | bigint): string {
  return count.toLocaleString('en-US');
}

/** Returns a count with its noun, such as "1 node" or "1,200 nodes". */
export function countOf(count: number | bigint, noun: string): string {
  return `${formatCount(count)} ${noun}${Number(count) === 1 ? '' : 's'}`;
}
