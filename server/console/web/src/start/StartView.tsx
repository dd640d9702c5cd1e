import type { ComponentChildren, JSX } from 'preact';
import { useCallback } from 'preact/hooks';
import { quoteString } from '../api/cypher';
import { probe } from '../api/rights';
import type { Schema } from '../api/schema';
import { countOf } from '../ui/format';
import { Icon } from '../ui/Icon';
import { Notice } from '../ui/Notice';
import { Spinner } from '../ui/Spinner';
import { useLoad } from '../ui/useLoad';
import { NameList } from './NameList';
import { nodesWith, relationshipsOf, valuesOf } from './questions';
import { useQuestions } from './useQuestions';
import './StartView.css';

interface PartProps {
  graph: string;
  schema: Schema;
  /** Puts a statement into the editor and runs it. */
  onAsk: (statement: string) => void;
}

export function StartView({
  schema,
  ...props
}: Omit<PartProps, 'schema'> & { schema: Schema | undefined }): JSX.Element {
  if (schema === undefined) {
    return (
      <div class="start-loading">
        <Spinner label="Loading the schema" />
      </div>
    );
  }
  return (
    <div class="start">
      <div class="start-columns">
        <section class="start-part" aria-label="Schema">
          <Contents schema={schema} {...props} />
        </section>
        <Questions schema={schema} {...props} />
      </div>
    </div>
  );
}

function Contents({ graph, schema, onAsk }: PartProps): JSX.Element {
  const { nodeCount, relationshipCount, refusal } = schema;
  if (graph === 'system') {
    return (
      <Heading title="The system graph">
        This graph holds the users, roles and policies of the server. Administration commands read
        and change it. To explore data, choose another graph.
      </Heading>
    );
  }
  if (refusal !== undefined) return <Unreadable graph={graph} refusal={refusal} />;
  if (nodeCount === 0) {
    return (
      <Heading title="There is nothing to see yet">
        The graph has no nodes, or none that you may see. Add some with <code>CREATE</code>, or load
        files with <code>retrograph import</code>. For a case with a history to explore, run{' '}
        <code>retrograph demo</code>.
      </Heading>
    );
  }
  const isCounted = nodeCount !== undefined && relationshipCount !== undefined;
  return (
    <>
      <Heading title={`What is in ${graph}`}>
        {isCounted &&
          `It has ${countOf(nodeCount, 'node')} and ${countOf(relationshipCount, 'relationship')}. `}
        Choose a name to see examples.
      </Heading>
      <NameList
        title="Labels"
        kind="label"
        names={schema.labels}
        onChoose={(label) => onAsk(nodesWith(label))}
      />
      <NameList
        title="Relationship types"
        kind="type"
        names={schema.types}
        onChoose={(type) => onAsk(relationshipsOf(type))}
      />
      <NameList
        title="Property keys"
        kind="key"
        names={schema.propertyKeys.map((name) => ({ name, count: undefined }))}
        onChoose={(key) => onAsk(valuesOf(key))}
      />
    </>
  );
}

/** A user who may not read a graph may still have the right to private queries on it. */
function Unreadable({ graph, refusal }: { graph: string; refusal: string }): JSX.Element | null {
  const statement = `CALL privacy.releases(${quoteString(graph)})`;
  const releases = useLoad(
    useCallback(
      (signal: AbortSignal) =>
        probe(['private'], {
          graph,
          statement: 'CALL privacy.releases($graph)',
          parameters: { graph },
          signal,
        }),
      [graph],
    ),
  );
  if (releases.isLoading) return null;
  if (releases.error) {
    return (
      <Notice kind="warning" title={`The schema of ${graph} cannot be shown`}>
        {refusal}
      </Notice>
    );
  }
  return (
    <Heading title={`You may run private queries on ${graph}`}>
      Begin a query with <code>PRIVATE EPSILON 0.1</code> to get counts, sums and averages with
      noise. Each new query spends privacy budget, which the overview shows. To see what you can
      ask, run <code>{statement}</code>.
    </Heading>
  );
}

function Heading({ title, children }: { title: string; children: ComponentChildren }): JSX.Element {
  return (
    <div class="start-heading">
      <h2>{title}</h2>
      <p class="muted">{children}</p>
    </div>
  );
}

function Questions({ graph, schema, onAsk }: PartProps): JSX.Element | null {
  const questions = useQuestions(graph, schema);
  if (questions === undefined || questions.length === 0) return null;
  return (
    <section class="start-part" aria-label="Questions">
      <Heading title="Questions to start from">
        Each one runs a query, which you can then change.
      </Heading>
      <ul class="plain-list start-questions">
        {questions.map(({ title, statement }) => (
          <li key={statement}>
            <button type="button" onClick={() => onAsk(statement)}>
              <strong>{title}</strong>
              <code class="muted truncate" aria-hidden="true">
                {statement}
              </code>
              <Icon name="arrowRight" />
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
