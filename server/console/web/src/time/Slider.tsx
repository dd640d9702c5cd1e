import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { countOf } from '../ui/format';
import { Bars } from './Bars';
import { DAY, formatDay, formatInstant, type Instant, MINUTE, SECOND } from './instant';
import { edgeFrom, edgesOf, fractionOf, type Histogram, nearestEdge, spanOf } from './stops';
import './Slider.css';

export interface Thumb {
  label: string;
  /** Without a value, the thumb is at the end of the slider. */
  value: Instant | undefined;
  text: string;
  onChange: (value: Instant) => void;
}

interface SliderProps {
  histogram: Histogram;
  /** What the histogram counts, in the singular. */
  noun: string;
  tone: 'accent' | 'past';
  thumb: Thumb;
  /** A second thumb, for the start of a period. */
  startThumb?: Thumb;
  /** Instants that are marked on the axis. */
  marks?: Instant[];
}

const KEY_STEPS: Record<string, number> = {
  ArrowLeft: -1,
  ArrowDown: -1,
  ArrowRight: 1,
  ArrowUp: 1,
  PageDown: -10,
  PageUp: 10,
  Home: -Infinity,
  End: Infinity,
};

/** A slider whose stops are the edges of the bars of a histogram. */
export function Slider({
  histogram,
  noun,
  tone,
  thumb,
  startThumb,
  marks = [],
}: SliderProps): JSX.Element {
  const span = spanOf(histogram);
  const thumbs = startThumb ? [startThumb, thumb] : [thumb];
  const dragged = useRef<string | undefined>(undefined);
  const [hovered, setHovered] = useState<Instant>();
  const percent = (instant: Instant | undefined): string => `${fractionOf(instant, span) * 100}%`;

  function fractionAt(event: PointerEvent): number {
    const { left, width } = (event.currentTarget as HTMLElement).getBoundingClientRect();
    return (event.clientX - left) / width;
  }

  function onPointerDown(event: PointerEvent): void {
    if (event.button !== 0) return;
    const track = event.currentTarget as HTMLElement;
    const middle = (fractionOf(startThumb?.value, span) + fractionOf(thumb.value, span)) / 2;
    const nearest = startThumb && fractionAt(event) < middle ? startThumb : thumb;
    event.preventDefault();
    track.setPointerCapture(event.pointerId);
    track.querySelectorAll<HTMLElement>('[role=slider]')[thumbs.indexOf(nearest)]?.focus();
    dragged.current = nearest.label;
    onPointerMove(event);
  }

  function onPointerMove(event: PointerEvent): void {
    const edge = nearestEdge(histogram, fractionAt(event));
    const moved = thumbs.find(({ label }) => label === dragged.current);
    setHovered(moved ? undefined : edge);
    if (moved && edge !== moved.value) moved.onChange(edge);
  }

  function onKeyDown(event: KeyboardEvent, { value, onChange }: Thumb): void {
    const steps = KEY_STEPS[event.key];
    if (steps === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    onChange(edgeFrom(histogram, value, steps));
  }

  return (
    <div
      class={`slider slider-${tone}`}
      onPointerDown={onPointerDown}
      onPointerMove={onPointerMove}
      onPointerLeave={() => setHovered(undefined)}
      onLostPointerCapture={() => {
        dragged.current = undefined;
      }}
    >
      <div
        class={startThumb ? 'slider-range slider-period' : 'slider-range'}
        style={{
          left: startThumb ? percent(startThumb.value) : '0',
          right: `calc(100% - ${percent(thumb.value)})`,
        }}
      />
      <Bars
        histogram={histogram}
        from={startThumb?.value}
        to={thumb.value}
        color={`--color-${tone}`}
      />
      <div class="slider-axis" aria-hidden="true">
        {ticksOf(histogram).map(({ instant, text }) => (
          <span key={instant} style={{ left: percent(instant) }}>
            {text}
          </span>
        ))}
      </div>
      {marks.map((mark) => (
        <span key={mark} class="slider-mark" style={{ left: percent(mark) }} />
      ))}
      {thumbs.map((each) => (
        <div
          key={each.label}
          class={each === thumb ? 'slider-thumb' : 'slider-thumb slider-thumb-start'}
          style={{ left: percent(each.value) }}
          role="slider"
          tabIndex={0}
          aria-label={each.label}
          aria-valuemin={0}
          aria-valuemax={histogram.counts.length}
          aria-valuenow={Math.round(fractionOf(each.value, span) * histogram.counts.length)}
          aria-valuetext={each.text}
          onKeyDown={(event) => onKeyDown(event, each)}
        />
      ))}
      {hovered !== undefined && (
        <div class="slider-hint" style={{ '--position': percent(hovered) }} aria-hidden="true">
          <strong>{formatInstant(hovered)}</strong> ·{' '}
          {countOf(histogram.counts[histogram.edges.indexOf(hovered) - 1] ?? 0, noun)} since the
          stop before
        </div>
      )}
    </div>
  );
}

/** The labels of the axis. Those too near an end to fit are omitted. */
function ticksOf(histogram: Histogram): { instant: Instant; text: string }[] {
  const span = spanOf(histogram);
  const instants = edgesOf(span, 14);
  const days = instants.map(formatDay);
  const format = (instant: Instant, previous: Instant | undefined): string => {
    const day = formatDay(instant);
    if (days.every((each) => each.startsWith('1 Jan')) && instant % DAY === 0) return day.slice(6);
    if (days.every((each) => each.startsWith('1 ')) && instant % DAY === 0) return day.slice(2);
    const isNewYear = previous === undefined || formatDay(previous).slice(-4) !== day.slice(-4);
    if (instant % DAY === 0) return isNewYear ? day : day.slice(0, -5);
    const time = new Date(instant / 1000).toISOString().slice(11, -1);
    const areWhole = (unit: number): boolean => instants.every((each) => each % unit === 0);
    if (areWhole(MINUTE)) return time.slice(0, 5);
    return areWhole(SECOND) ? time.slice(0, 8) : time;
  };
  return instants
    .filter((instant) => Math.abs(fractionOf(instant, span) - 0.5) < 0.48)
    .map((instant, at, shown) => ({ instant, text: format(instant, shown[at - 1]) }));
}
