import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { formatLiteral } from '../api/values';
import { Button } from '../ui/Button';
import { countOf, formatCount } from '../ui/format';
import { Icon } from '../ui/Icon';
import { Notice } from '../ui/Notice';
import { Spinner } from '../ui/Spinner';
import { type Replay, type ReplayRequest, type RowChange, replay } from './replay';
import { useTask } from './useTask';
import './ReplaySection.css';

const CHANGES_PER_PAGE = 50;

const VERDICTS: Record<
  string,
  { kind: 'info' | 'success' | 'warning' | 'error'; title: string; text?: string }
> = {
  identical: {
    kind: 'success',
    title: 'The replay is identical',
    text: 'The receipt’s version still gives the same rows.',
  },
  differs: {
    kind: 'error',
    title: 'The replay differs',
    text: 'The receipt’s version gives other rows than it did.',
  },
  'not replayable': {
    kind: 'warning',
    title: 'Not replayable',
    text: 'The query does not repeat. For example, it wrote, called a procedure or used random numbers.',
  },
  'other semantics': { kind: 'warning', title: 'Answered by another release' },
  'no opening': { kind: 'warning', title: 'The query is not known here' },
  pruned: { kind: 'warning', title: 'The version is no longer kept' },
  erased: {
    kind: 'info',
    title: 'Personal data has been erased',
    text: 'The query concerned personal data that has been erased since, so it cannot be replayed. This is not a failure of the receipt.',
  },
};

interface ReplaySectionProps extends Omit<ReplayRequest, 'isAgainstToday'> {
  /** The replay of a private query gives its stored answer, which says nothing about today. */
  isPrivate: boolean;
}

export function ReplaySection({ isPrivate, ...request }: ReplaySectionProps): JSX.Element {
  const [outcome, setOutcome] = useState<Replay>();
  const task = useTask();
  const section = useRef<HTMLElement>(null);

  // The answer usually appears below the visible part of the panel.
  useEffect(() => {
    if (outcome || task.error) section.current?.scrollIntoView({ block: 'nearest' });
  }, [outcome, task.error]);

  function start(isAgainstToday: boolean): void {
    setOutcome(undefined);
    task.run((signal) => replay({ ...request, isAgainstToday }, signal), setOutcome);
  }

  const verdict =
    outcome && (VERDICTS[outcome.verdict] ?? { kind: 'error', title: 'The replay failed' });
  return (
    <section ref={section} class="receipt-section receipt-replay" aria-label="Ask again">
      <h3 class="eyebrow">Ask again</h3>
      <div class="receipt-actions">
        <Button isSmall icon="refresh" onClick={() => start(false)}>
          Replay
        </Button>
        {!isPrivate && (
          <Button isSmall icon="compare" onClick={() => start(true)}>
            Compare with today
          </Button>
        )}
        {task.isRunning && <Spinner label="Replaying" />}
      </div>
      {task.error && <Notice kind="error">{task.error}</Notice>}
      {verdict && (
        <Notice kind={verdict.kind} title={verdict.title}>
          {outcome.reason ?? verdict.text}
        </Notice>
      )}
      {outcome?.changes && <Difference changes={outcome.changes} />}
    </section>
  );
}

function Difference({ changes }: { changes: RowChange[] }): JSX.Element {
  const [shownCount, setShownCount] = useState(CHANGES_PER_PAGE);
  if (changes.length === 0) return <p role="status">Today’s result has the same rows.</p>;
  const added = changes.filter((change) => change.isAdded).length;
  return (
    <>
      <p role="status">
        Today’s result has {countOf(added, 'row')} added and {formatCount(changes.length - added)}{' '}
        removed.
      </p>
      <ul class="plain-list receipt-changes" aria-label="Today’s difference">
        {changes.slice(0, shownCount).map(({ isAdded, cells }, index) => (
          <li key={index} class={isAdded ? 'receipt-change-added' : 'receipt-change-removed'}>
            <Icon name={isAdded ? 'plus' : 'minus'} size={14} />
            <span class="visually-hidden">{isAdded ? 'Added' : 'Removed'}</span>
            <dl class="receipt-pairs">
              {cells.map(([column, value]) => (
                <div key={column}>
                  <dt>{column}</dt>
                  <dd>
                    <code>{formatLiteral(value)}</code>
                  </dd>
                </div>
              ))}
            </dl>
          </li>
        ))}
      </ul>
      {changes.length > shownCount && (
        <Button isSmall onClick={() => setShownCount(shownCount + CHANGES_PER_PAGE)}>
          Show more ({formatCount(changes.length - shownCount)} left)
        </Button>
      )}
    </>
  );
}
