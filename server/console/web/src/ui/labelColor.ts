/** Mid-tones that stand out against both themes. Neighbours in the list differ in hue and in lightness. */
const PALETTE = [
  '#4c8df6',
  '#f29a4a',
  '#2fb8a6',
  '#e873a8',
  '#9b7bf0',
  '#9dbb45',
  '#56c1e8',
  '#c98f6b',
  '#e3c23f',
  '#7482c4',
  '#e9776b',
  '#5fa878',
] as const;
const UNLABELLED = '#98a1b5';

const assigned = new Map<string, string>();

/** Gives out the colours anew, in the order of a graph's labels, so that they do not depend on the queries run. */
export function assignLabelColors(labels: readonly string[]): void {
  assigned.clear();
  for (const label of [...labels].sort()) labelColor(label);
}

/** Returns the colour of nodes with a label. It is for shapes, and has too little contrast for text. */
export function labelColor(label: string | undefined): string {
  if (label === undefined) return UNLABELLED;
  const color = assigned.get(label) ?? PALETTE[assigned.size % PALETTE.length] ?? UNLABELLED;
  assigned.set(label, color);
  return color;
}
