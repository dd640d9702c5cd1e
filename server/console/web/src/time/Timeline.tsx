import type { JSX } from 'preact';
import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { HoldBands } from '../holds/HoldBands';
import type { Hold } from '../holds/holds';
import { Button } from '../ui/Button';
import { countOf } from '../ui/format';
import { Icon } from '../ui/Icon';
import { LoadError } from '../ui/LoadError';
import { useLoad } from '../ui/useLoad';
import { type History, loadChangeTimes, loadCommitHistogram, loadHistory } from './history';
import { InstantField } from './InstantField';
import { formatInstant, type Instant, type Moment, SECOND } from './instant';
import { Slider } from './Slider';
import { edgeFrom, nearestEdge, type Span, spanOf, zoomed } from './stops';
import { Transport } from './Transport';
import { ValidTimeline } from './ValidTimeline';
import './Timeline.css';

export interface Times extends Moment {
  /** The earlier moment of a comparison. */
  from?: Instant;
}

interface TimelineProps {
  graph: string;
  /** A change of this value makes the timeline look for new commits. */
  revision: unknown;
  times: Times;
  holds: Hold[];
  selection: { id: string; caption: string } | undefined;
  isBusy: boolean;
  /** Receives only the times that change. */
  onChange: (times: Times) => void;
}

export function Timeline(props: TimelineProps): JSX.Element {
  const { graph, revision, times, onChange } = props;
  // The revision asks for a new load.
  const loaded = useLoad(
    useCallback((signal: AbortSignal) => loadHistory(graph, signal), [graph, revision]),
  );
  const isForbidden = loaded.error?.code.endsWith('.Forbidden');
  // The slider stays if the server is lost while it is refreshed.
  const history = isForbidden ? undefined : loaded.lastValue;
  const isPresent = Object.values(times).every((time) => time === undefined);
  return (
    <section class="timeline card" aria-label="Time">
      {history && <RecordedTimeline {...props} history={history} />}
      {history && (history.usesValidTime || times.validAt !== undefined) && (
        <ValidTimeline
          graph={graph}
          history={history}
          moment={times}
          onChange={(validAt) => onChange({ validAt })}
        />
      )}
      {!isForbidden && (
        <LoadError title="The history of this graph cannot be read." loaded={loaded} />
      )}
      {!history && (isForbidden || !(loaded.isLoading || loaded.error)) && (
        <p class="timeline-absent muted">
          <Icon name="clock" />
          {isForbidden
            ? 'You do not have the privilege to read the past of this graph.'
            : 'This graph has no commits yet.'}
          {!isPresent && (
            <Button
              isSmall
              onClick={() => onChange({ at: undefined, from: undefined, validAt: undefined })}
            >
              Back to now
            </Button>
          )}
        </p>
      )}
    </section>
  );
}

const ZOOM_FACTOR = 4;

function RecordedTimeline(props: TimelineProps & { history: History }): JSX.Element {
  const { graph, history, times, holds, selection, isBusy, onChange } = props;
  const { at, from } = times;
  const [zoom, setZoom] = useState<Span>();
  const [message, setMessage] = useState('');
  const span = zoom ?? history.span;
  const selectedId = selection?.id;

  const bars = useLoad(
    useCallback(
      (signal: AbortSignal) => loadCommitHistogram(graph, history, span, signal),
      [graph, history, span],
    ),
  );
  const histogram = bars.lastValue;
  const marks = useLoad(
    useCallback(
      async (signal: AbortSignal) =>
        selectedId && histogram
          ? loadChangeTimes(graph, selectedId, spanOf(histogram), signal)
          : [],
      [graph, selectedId, histogram],
    ),
  );

  // A zoomed slider follows a moment that has left it.
  const shown = useRef(span);
  shown.current = histogram ? spanOf(histogram) : span;
  useEffect(() => {
    const center = Math.min(at ?? Infinity, history.span.end);
    if (center >= shown.current.start && center <= shown.current.end) return;
    setZoom((old) => old && zoomed(old, 1, center, history.span));
  }, [at, history]);

  const moveTo = useCallback(
    (wanted: Instant | undefined): void => {
      const next = wanted === undefined ? wanted : Math.max(wanted, history.span.start);
      setMessage(next === wanted ? '' : 'The history begins here.');
      onChange(
        from !== undefined && next !== undefined && next < from
          ? { at: next, from: next }
          : { at: next },
      );
    },
    [history, from, onChange],
  );
  // The last stop lies after the latest commit, and possibly in the future. It stands for the present.
  const slideTo = useCallback(
    (stop: Instant): void => moveTo(stop > history.span.end ? undefined : stop),
    [history, moveTo],
  );

  function typeMoment(typed: Instant | undefined): void {
    const isFuture = typed !== undefined && typed > Math.max(Date.now() * 1000, history.span.end);
    moveTo(isFuture ? undefined : typed);
    if (isFuture) setMessage('That moment is in the future.');
  }

  function compareWith(wanted: Instant | undefined): void {
    setMessage('');
    onChange({
      from:
        wanted === undefined
          ? wanted
          : Math.max(history.span.start, Math.min(wanted, at ?? history.span.end)),
    });
  }

  function toggleComparison(): void {
    if (from !== undefined) compareWith(undefined);
    else if (at !== undefined) onChange({ from: at, at: undefined });
    else if (histogram)
      compareWith(Math.min(nearestEdge(histogram, 0.85), edgeFrom(histogram, undefined, -1)));
  }

  function zoomBy(factor: number): void {
    const next = zoomed(span, factor, at ?? history.span.end, history.span);
    setZoom(next.end - next.start < history.span.end - history.span.start ? next : undefined);
  }

  if (!histogram)
    return <LoadError title="The commits of this graph cannot be counted." loaded={bars} />;
  const commits = histogram.counts.reduce((sum, count) => sum + count, 0);
  return (
    <div class={at === undefined && from === undefined ? undefined : 'timeline-past'}>
      <div class="timeline-controls">
        <Transport
          graph={graph}
          histogram={histogram}
          at={at}
          start={from}
          selectedId={selectedId}
          isBusy={isBusy}
          onMove={slideTo}
          onMessage={setMessage}
        />
        <div class="timeline-moments">
          <span class="eyebrow">{from === undefined ? 'As of' : 'From'}</span>
          {from !== undefined && (
            <>
              <InstantField
                label="Compared date"
                value={from}
                placeholder=""
                onChange={compareWith}
              />
              <span class="eyebrow">to</span>
            </>
          )}
          <InstantField label="Date" value={at} placeholder="Now" onChange={typeMoment} />
          {(at ?? from) !== undefined && <span class="timeline-zone muted">UTC</span>}
          {at !== undefined && (
            <Button variant="quiet" isSmall onClick={() => moveTo(undefined)}>
              Back to now
            </Button>
          )}
        </div>
        <p class="timeline-message truncate" role="status">
          {message || (bars.error ?? marks.error)?.message}
        </p>
        <p class="timeline-key muted">
          {selection && (
            <>
              <span class="slider-mark" />
              <span class="truncate">Changes of {selection.caption}</span>
            </>
          )}
          <span class="timeline-total">{countOf(commits, 'commit')}</span>
        </p>
        <div class="timeline-actions">
          <Button
            variant="quiet"
            isSmall
            icon="minus"
            label="Show a longer period"
            disabled={!zoom}
            onClick={() => zoomBy(ZOOM_FACTOR)}
          />
          <Button
            variant="quiet"
            isSmall
            icon="plus"
            label="Show a shorter period"
            disabled={span.end - span.start < SECOND / 10}
            onClick={() => zoomBy(1 / ZOOM_FACTOR)}
          />
          <Button icon="compare" aria-pressed={from !== undefined} onClick={toggleComparison}>
            Compare
          </Button>
        </div>
      </div>
      <HoldBands holds={holds} span={spanOf(histogram)} />
      <Slider
        histogram={histogram}
        noun="commit"
        tone={at === undefined && from === undefined ? 'accent' : 'past'}
        marks={marks.value}
        thumb={{
          label: 'Recorded time',
          value: at,
          text: at === undefined ? 'Now' : formatInstant(at),
          onChange: slideTo,
        }}
        startThumb={
          from === undefined
            ? undefined
            : {
                label: 'Compared time',
                value: from,
                text: formatInstant(from),
                onChange: compareWith,
              }
        }
      />
    </div>
  );
}
