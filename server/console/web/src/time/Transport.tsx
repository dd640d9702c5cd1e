import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { toApiError } from '../api/errors';
import { Button } from '../ui/Button';
import { type Direction, findChange } from './history';
import type { Instant } from './instant';
import { type Histogram, spanOf } from './stops';

interface TransportProps {
  graph: string;
  histogram: Histogram;
  at: Instant | undefined;
  /** Where playing starts if the view shows the present. The default is the start of the histogram. */
  start: Instant | undefined;
  selectedId: string | undefined;
  /** Playing waits until the view has caught up with the moment. */
  isBusy: boolean;
  onMove: (at: Instant) => void;
  onMessage: (message: string) => void;
}

const FRAME_MILLISECONDS = 300;

/** The buttons that step to the previous and the next change, and that play the history. */
export function Transport(props: TransportProps): JSX.Element {
  const { graph, histogram, at, start, selectedId, isBusy, onMove, onMessage } = props;
  const [isPlaying, setIsPlaying] = useState(false);
  const search = useRef<AbortController | undefined>(undefined);
  const subject = selectedId === undefined ? 'graph' : 'selection';

  // Bars without commits would show the same picture again.
  const nextFrame = histogram.edges.find(
    (edge, index) => at !== undefined && edge > at && histogram.counts[index - 1],
  );
  useEffect(() => {
    if (!isPlaying || isBusy) return;
    if (nextFrame === undefined) return setIsPlaying(false);
    const timer = setTimeout(() => onMove(nextFrame), FRAME_MILLISECONDS);
    return () => clearTimeout(timer);
  }, [isPlaying, isBusy, nextFrame, onMove]);

  // A search is stale once its origin has changed.
  useEffect(() => () => search.current?.abort(), [at, selectedId]);

  function togglePlaying(): void {
    if (!isPlaying && nextFrame === undefined) onMove(start ?? spanOf(histogram).start);
    setIsPlaying(!isPlaying);
  }

  async function step(direction: Direction): Promise<void> {
    setIsPlaying(false);
    search.current?.abort();
    search.current = new AbortController();
    const { signal } = search.current;
    try {
      const isAtEnd = direction === 'next' && at === undefined;
      const found = isAtEnd
        ? undefined
        : await findChange(graph, selectedId, at, direction, signal);
      if (found !== undefined) onMove(found);
      else onMessage(`The ${subject} has no ${direction === 'next' ? 'later' : 'earlier'} change.`);
    } catch (cause) {
      if (!signal.aborted) onMessage(toApiError(cause).message);
    }
  }

  return (
    <div class="timeline-transport">
      <Button
        variant="quiet"
        icon="stepBack"
        label={`Previous change of the ${subject}`}
        onClick={() => step('previous')}
      />
      <Button
        variant="primary"
        class="timeline-play"
        icon={isPlaying ? 'pause' : 'play'}
        label={isPlaying ? 'Pause' : 'Play'}
        onClick={togglePlaying}
      />
      <Button
        variant="quiet"
        icon="stepForward"
        label={`Next change of the ${subject}`}
        onClick={() => step('next')}
      />
    </div>
  );
}
