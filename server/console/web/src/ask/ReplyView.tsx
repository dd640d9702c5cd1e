import type { JSX } from 'preact';
import { formatMap } from '../api/values';
import { Cell } from '../results/Cell';
import { ResultTable } from '../results/ResultTable';
import { formatInstant } from '../time/instant';
import { Button } from '../ui/Button';
import { countOf, formatCount } from '../ui/format';
import { Notice } from '../ui/Notice';
import { Citations } from './Citations';
import type { Known, Reply } from './copilot';

interface ReplyViewProps {
  graph: string;
  reply: Reply;
  /** Shows elements in the picture. */
  onShow: (ids: string[]) => void;
}

export function ReplyView({ graph, reply, onShow }: ReplyViewProps): JSX.Element {
  const { isAnswerable, reason, table, moment, version } = reply;
  const facts = [
    isAnswerable && countOf(table.rows.length, 'row'),
    moment.at !== undefined && `as of ${formatInstant(moment.at)}`,
    moment.validAt !== undefined && `valid at ${formatInstant(moment.validAt)}`,
    version !== undefined && `version ${version}`,
  ];
  return (
    <>
      <section class="ask-section" aria-label="Answer">
        <h2 class="ask-question">
          <bdi>{reply.question}</bdi>
        </h2>
        {!isAnswerable && (
          <Notice kind="warning" title="Cannot answer">
            <span class="ask-reason">{reason}</span>
          </Notice>
        )}
        {isAnswerable && reason && (
          <Notice>
            <span class="ask-reason">{reason}</span>
          </Notice>
        )}
        {isAnswerable && (
          <div class="ask-rows">
            <ResultTable result={table} onSelectElement={({ id }) => onShow([id])} />
          </div>
        )}
        <p class="muted" role="status">
          {facts.filter(Boolean).join(' · ')}
        </p>
      </section>
      {reply.known.length > 0 && (
        <section class="ask-section" aria-label="What is known">
          <h2 class="eyebrow">What is known</h2>
          {reply.known.map((known) => (
            <KnownNode key={known.id} known={known} onShow={() => onShow([known.id])} />
          ))}
        </section>
      )}
      <section class="ask-section" aria-label="Query that ran">
        <h2 class="eyebrow">Query that ran</h2>
        {reply.query === undefined ? <p class="muted">No query ran.</p> : <pre>{reply.query}</pre>}
        {reply.parameters.size > 0 && <Fact name="Parameters" text={formatMap(reply.parameters)} />}
        {reply.definition !== undefined && <Fact name="Definition" text={reply.definition} />}
        {reply.receipt !== undefined && <Fact name="Receipt" text={reply.receipt} />}
      </section>
      {reply.citations.length > 0 && (
        <Citations graph={graph} citations={reply.citations} onShow={onShow} />
      )}
    </>
  );
}

function Fact({ name, text }: { name: string; text: string }): JSX.Element {
  return (
    <p>
      <span class="muted">{name}</span> <code>{text}</code>
    </p>
  );
}

function KnownNode({ known, onShow }: { known: Known; onShow: () => void }): JSX.Element {
  return (
    <div class="ask-item">
      <div class="ask-line">
        <h3>
          <bdi>{known.name}</bdi> <span class="muted">{known.labels.join(', ')}</span>
        </h3>
        <Button isSmall icon="graph" onClick={onShow}>
          Show
        </Button>
      </div>
      {known.properties.size > 0 && <Cell value={{ kind: 'map', entries: known.properties }} />}
      {known.relationships.length === 0 && <p class="muted">It has no relationships.</p>}
      {known.relationships.map(({ type, isOutgoing, count, names }) => (
        <p key={`${isOutgoing} ${type}`}>
          <code>{isOutgoing ? `-[:${type}]->` : `<-[:${type}]-`}</code>{' '}
          <bdi>{names.length > 0 ? names.join(', ') : countOf(count, 'relationship')}</bdi>
          {names.length > 0 && count > names.length && (
            <span class="muted"> ({formatCount(count)} in all)</span>
          )}
        </p>
      ))}
    </div>
  );
}
