import type { JSX } from 'preact';
import { formatMap, type Value } from '../api/values';
import type { SceneControls } from '../graph/controls';
import { titleOf } from '../graph/ElementList';
import { MarkSign } from '../graph/MarkSign';
import { isSameValue, type Scene } from '../graph/scene';
import { ValueChange } from '../graph/ValueChange';
import { formatInstant, type Instant } from '../time/instant';
import { type Change, elementOf, type State } from './explain';
import { sourceName } from './Provenance';
import './CommitCard.css';

interface CommitCardProps {
  /** Changes with the same commit and provenance. */
  changes: [Change, ...Change[]];
  scene: Scene;
  controls: SceneControls;
  onGoTo: (at: Instant) => void;
}

const VERBS = { added: 'Created', removed: 'Deleted', changed: 'Changed' };

export function CommitCard({ changes, scene, controls, onGoTo }: CommitCardProps): JSX.Element {
  const [commit] = changes;
  const facts = Object.entries({
    Source: sourceName(commit, controls.appearance),
    Activity: commit.activity,
    Purpose: commit.purpose,
    Job: commit.job,
    'On behalf of': commit.onBehalfOf,
  }).filter(([, text]) => text !== undefined);
  return (
    <li class="commit">
      <header>
        <h3 class="truncate">{commit.actor ?? 'Unknown user'}</h3>
        <button
          type="button"
          title="Show the graph after this commit"
          onClick={() => onGoTo(commit.time)}
        >
          {formatInstant(commit.time)}
        </button>
        <code class="muted" title="The version of the graph">
          v{String(commit.version)}
        </code>
      </header>
      {facts.length > 0 && (
        <dl class="commit-facts">
          {facts.map(([name, text]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{text}</dd>
            </div>
          ))}
        </dl>
      )}
      {changes.map((change) => {
        const element = elementOf(change);
        const title = element ? titleOf(element, scene, controls.appearance) : change.id;
        return (
          <div key={change.id} class="commit-change">
            <button
              type="button"
              class="element-link"
              title={title}
              onClick={() => controls.select(change.id)}
            >
              <MarkSign mark={change.mark} />
              <span class="visually-hidden">{VERBS[change.mark]}</span>
              {element?.kind === 'relationship' && (
                <span class="element-list-type truncate">{element.type}</span>
              )}
              <span class="truncate">{title}</span>
            </button>
            <Differences before={change.before} after={change.after} />
          </div>
        );
      })}
    </li>
  );
}

/** The labels, properties and periods of a state as pairs of a name and a value, under keys that cannot collide. */
function partsOf(state: State | undefined): Map<string, [string, Value]> {
  const parts = new Map<string, [string, Value]>();
  if (!state) return parts;
  const { element, periods } = state;
  if (element.kind === 'node' && element.labels.length > 0)
    parts.set('labels', ['Labels', element.labels.join(', ')]);
  for (const [key, value] of element.properties) parts.set(`property ${key}`, [key, value]);
  for (const { from, to, properties } of periods) {
    const bounds = [
      from !== undefined && `from ${formatInstant(from)}`,
      to !== undefined && `to ${formatInstant(to)}`,
    ];
    const name = `Valid ${bounds.filter(Boolean).join(' ') || 'always'}`;
    parts.set(`period ${from} ${to}`, [name, formatMap(properties)]);
  }
  return parts;
}

function Differences({ before, after }: Pick<Change, 'before' | 'after'>): JSX.Element | null {
  // A write without a period reports no periods, although those stated earlier remain.
  const keepsPeriods = after?.periods.length === 0;
  const old = partsOf(before && keepsPeriods ? { ...before, periods: [] } : before);
  const current = partsOf(after);
  const differing = [...new Map([...old, ...current])].filter(
    ([key]) => !isSameValue(old.get(key)?.[1], current.get(key)?.[1]),
  );
  if (differing.length === 0) return null;
  return (
    <dl class="commit-values">
      {differing.map(([key, [name]]) => (
        <div key={key} class={key.startsWith('period') ? 'commit-period' : undefined}>
          <dt>{name}</dt>
          <dd>
            <ValueChange before={old.get(key)?.[1]} after={current.get(key)?.[1]} />
          </dd>
        </div>
      ))}
    </dl>
  );
}
