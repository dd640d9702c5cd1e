// The stops of a slider, which are also the edges of the bars of its histogram.
import { DAY, HOUR, type Instant, MINUTE, SECOND } from './instant';

export interface Span {
  start: Instant;
  end: Instant;
}

export interface Histogram {
  /** Round instants in ascending order. The first is before the span, and the last is not before its end. */
  edges: Instant[];
  /** `counts[i]` is the number of events after `edges[i]`, up to and including `edges[i + 1]`. */
  counts: number[];
}

const BARS_MAX = 150;
const FIXED_STEPS = [
  ...[1, 2, 5, 10, 20, 50, 100, 200, 500].map((count) => count * 1000),
  ...[SECOND, MINUTE].flatMap((unit) => [1, 2, 5, 10, 15, 30].map((count) => count * unit)),
  ...[1, 2, 3, 6, 12].map((count) => count * HOUR),
  ...[1, 2, 7].map((count) => count * DAY),
];
const MONTH_STEPS = [1, 3, 6, 12, 24, 60, 120, 600];

/** Divides a span at round instants, such as midnights or the first days of months. */
export function edgesOf({ start, end }: Span, partsMax = BARS_MAX): Instant[] {
  const stepMin = (end - start) / partsMax;
  const step = FIXED_STEPS.find((candidate) => candidate >= stepMin);
  const months = MONTH_STEPS.find((count) => count * 30 * DAY >= stepMin) ?? 1200;
  const date = new Date((start - 1) / 1000);
  const firstMonth =
    Math.floor(((date.getUTCFullYear() - 1970) * 12 + date.getUTCMonth()) / months) * months;
  const edge = (index: number): Instant =>
    step
      ? (Math.floor((start - 1) / step) + index) * step
      : Date.UTC(1970, firstMonth + index * months) * 1000;
  const edges = [edge(0)];
  while (edge(edges.length - 1) < end) edges.push(edge(edges.length));
  return edges;
}

export function spanOf({ edges }: Histogram): Span {
  return { start: edges[0] ?? 0, end: edges.at(-1) ?? 0 };
}

/** Where an instant lies in a span, from 0 to 1. No instant means the present, which is at the end. */
export function fractionOf(instant: Instant | undefined, { start, end }: Span): number {
  return instant === undefined ? 1 : Math.min(1, Math.max(0, (instant - start) / (end - start)));
}

export function nearestEdge(histogram: Histogram, fraction: number): Instant {
  const { start, end } = spanOf(histogram);
  const distance = (edge: Instant): number => Math.abs(edge - start - fraction * (end - start));
  return histogram.edges.reduce((best, edge) => (distance(edge) < distance(best) ? edge : best));
}

/** The edge that lies `steps` edges after an instant, or before it if `steps` is negative. */
export function edgeFrom(
  histogram: Histogram,
  instant: Instant | undefined,
  steps: number,
): Instant {
  const { start, end } = spanOf(histogram);
  const origin = instant ?? end;
  return steps > 0
    ? (histogram.edges.filter((edge) => edge > origin).at(steps - 1) ?? end)
    : (histogram.edges.filter((edge) => edge < origin).at(steps) ?? start);
}

/** A span of `factor` times the length, around an instant and within limits. */
export function zoomed(span: Span, factor: number, center: Instant, limits: Span): Span {
  const length = Math.min(Math.round((span.end - span.start) * factor), limits.end - limits.start);
  const start = Math.max(
    limits.start,
    Math.min(center - Math.round(length / 2), limits.end - length),
  );
  return { start, end: start + length };
}
