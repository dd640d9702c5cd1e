import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { tokenColor, useTheme } from '../ui/theme';
import type { Instant } from './instant';
import { type Histogram, spanOf } from './stops';

interface BarsProps {
  histogram: Histogram;
  /** The bars between these instants are coloured. A missing one leaves that side open. */
  from: Instant | undefined;
  to: Instant | undefined;
  color: `--color-${string}`;
}

/** The height of the lowest bar, as a part of the highest, so that a single commit can be seen. */
const HEIGHT_MIN = 0.07;

/** Draws a histogram. Heights grow with the square root of the count, or one import would flatten all other bars. */
export function Bars({ histogram, from, to, color }: BarsProps): JSX.Element {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const theme = useTheme();

  // The colours of the tokens depend on the theme.
  useEffect(() => {
    const element = container.current;
    if (!element) return;
    const { start, end } = spanOf(histogram);
    const size = (): { width: number; height: number } => ({
      width: element.clientWidth,
      height: element.clientHeight,
    });
    const bars = (fill: string): uPlot.Series => ({
      fill,
      width: 0,
      points: { show: false },
      paths: uPlot.paths.bars?.({ size: [0.74, 28], radius: 0.2 }),
    });
    const chart = new uPlot(
      {
        ...size(),
        padding: [0, 0, 0, 0],
        legend: { show: false },
        cursor: { show: false },
        axes: [{ show: false }, { show: false }],
        scales: { x: { time: false, range: [start, end] }, y: { range: [0, 1] } },
        series: [{}, bars(tokenColor('--color-border-strong')), bars(`${tokenColor(color)}c4`)],
      },
      [[], [], []],
      element,
    );
    const observer = new ResizeObserver(() => chart.setSize(size()));
    observer.observe(element);
    plot.current = chart;
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [histogram, color, theme]);

  useEffect(() => {
    const { edges, counts } = histogram;
    const countMax = Math.max(...counts);
    const centers = counts.map((_, at) => ((edges[at] ?? 0) + (edges[at + 1] ?? 0)) / 2);
    const heights = (isColored: boolean): (number | null)[] =>
      centers.map((center, at) => {
        const count = counts[at] ?? 0;
        const isInside = center > (from ?? -Infinity) && center < (to ?? Infinity);
        return count > 0 && isInside === isColored
          ? Math.max(HEIGHT_MIN, Math.sqrt(count / countMax))
          : null;
      });
    plot.current?.setData([centers, heights(false), heights(true)]);
  });

  return <div class="slider-bars" ref={container} aria-hidden="true" />;
}
