import type { JSX } from 'preact';
import { useCallback } from 'preact/hooks';
import { Button } from '../ui/Button';
import { formatCount } from '../ui/format';
import { LoadError } from '../ui/LoadError';
import { useLoad } from '../ui/useLoad';
import type { History } from './history';
import { InstantField } from './InstantField';
import { formatInstant, type Instant, type Moment } from './instant';
import { Slider } from './Slider';
import { loadValidPeriods, PERIODS_MAX } from './validPeriods';

interface ValidTimelineProps {
  graph: string;
  history: History;
  moment: Moment;
  onChange: (validAt: Instant | undefined) => void;
}

/** The second slider, which chooses the date in the real world that the view is about. */
export function ValidTimeline({
  graph,
  history,
  moment,
  onChange,
}: ValidTimelineProps): JSX.Element {
  const { at, validAt } = moment;
  // A new commit may have stated new periods.
  const periods = useLoad(
    useCallback((signal: AbortSignal) => loadValidPeriods(graph, signal), [graph, history]),
  );
  return (
    <div class="timeline-valid">
      <div class="timeline-moments">
        <span class="eyebrow">Valid on</span>
        <InstantField
          label="Valid date"
          value={validAt}
          placeholder="Same moment"
          onChange={onChange}
        />
        {validAt !== undefined && (
          <Button
            variant="quiet"
            isSmall
            icon="close"
            label="Reset the valid time"
            onClick={() => onChange(undefined)}
          />
        )}
      </div>
      <LoadError title="The periods of valid time cannot be read." loaded={periods} />
      {periods.value && (
        <Slider
          histogram={periods.value.histogram}
          noun="period bound"
          tone={validAt === undefined ? 'accent' : 'past'}
          thumb={{
            label: 'Valid time',
            value: validAt ?? at ?? Date.now() * 1000,
            text: validAt === undefined ? 'The same as the recorded time' : formatInstant(validAt),
            onChange,
          }}
        />
      )}
      {periods.value?.isSample && (
        <p class="timeline-note muted">
          The bars show the first {formatCount(PERIODS_MAX)} periods of nodes and of relationships.
          Type a date to go beyond them.
        </p>
      )}
    </div>
  );
}
