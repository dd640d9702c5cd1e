import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useTask } from '../receipts/useTask';
import { Button } from '../ui/Button';
import { countOf, formatCount } from '../ui/format';
import { Notice } from '../ui/Notice';
import { Spinner } from '../ui/Spinner';
import { type Check, type Citation, checkCitation } from './copilot';

interface CitationsProps {
  graph: string;
  citations: Citation[];
  onShow: (ids: string[]) => void;
}

const PAGE_CITATIONS = 10;
const ROWS_NAMED_MAX = 5;

const VERDICTS: Record<string, { kind: 'success' | 'warning' | 'error'; title: string }> = {
  holds: { kind: 'success', title: 'Still holds' },
  changed: { kind: 'warning', title: 'Held then, but has changed' },
  unverified: { kind: 'warning', title: 'Cannot be verified' },
  broken: { kind: 'error', title: 'Broken' },
};

export function Citations({ graph, citations, onShow }: CitationsProps): JSX.Element {
  const [count, setCount] = useState(PAGE_CITATIONS);
  return (
    <section class="ask-section" aria-label="Citations">
      <div class="ask-line">
        <h2 class="eyebrow">{countOf(citations.length, 'citation')}</h2>
        {citations.length > 1 && (
          <Button
            isSmall
            icon="graph"
            onClick={() => onShow(citations.flatMap(({ elements }) => elements))}
          >
            Show all
          </Button>
        )}
      </div>
      <ul class="plain-list ask-section">
        {citations.slice(0, count).map((citation) => (
          <CitationItem key={citation.id} graph={graph} citation={citation} onShow={onShow} />
        ))}
      </ul>
      {citations.length > count && (
        <Button variant="quiet" isSmall onClick={() => setCount(count * 2)}>
          List more
        </Button>
      )}
    </section>
  );
}

/** The table counts its rows from 1. */
function describeRows(rows: number[]): string {
  if (rows.length === 0 || rows.length > ROWS_NAMED_MAX) return countOf(rows.length, 'row');
  return `${rows.length === 1 ? 'Row' : 'Rows'} ${rows.map((row) => formatCount(row + 1)).join(', ')}`;
}

function CitationItem({
  graph,
  citation: { id, elements, rows },
  onShow,
}: Omit<CitationsProps, 'citations'> & { citation: Citation }): JSX.Element {
  const [check, setCheck] = useState<Check>();
  const task = useTask();

  function runCheck(): void {
    setCheck(undefined);
    task.run((signal) => checkCitation(graph, id, signal), setCheck);
  }

  return (
    <li class="ask-item">
      <div class="ask-line">
        <h3>{describeRows(rows)}</h3>
        {task.isRunning && <Spinner label="Checking the citation" />}
        <Button isSmall icon="graph" onClick={() => onShow(elements)}>
          Show
        </Button>
        <Button isSmall icon="shield" onClick={runCheck}>
          Check
        </Button>
      </div>
      <details>
        <summary>
          <code>{elements.join(' – ')}</code>
        </summary>
        <span class="muted">Citation id</span> <code class="ask-id">{id}</code>
      </details>
      {task.error && (
        <Notice kind="error" title="The citation could not be checked.">
          {task.error}
        </Notice>
      )}
      {check && (
        <Notice {...(VERDICTS[check.status] ?? { kind: 'warning', title: check.status })}>
          {check.reason && <span class="ask-reason">{check.reason}</span>}
          {check.missing.length > 0 && <p>Gone today: {check.missing.join(', ')}</p>}
        </Notice>
      )}
    </li>
  );
}
