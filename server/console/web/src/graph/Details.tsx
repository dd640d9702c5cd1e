import type { JSX } from 'preact';
import { formatValue, type Value } from '../api/values';
import { ElementHolds } from '../holds/HoldNotice';
import { type Hold, holdsOn } from '../holds/holds';
import { Badge } from '../ui/Badge';
import { Button } from '../ui/Button';
import { EmptyState } from '../ui/EmptyState';
import { countOf } from '../ui/format';
import { Notice } from '../ui/Notice';
import type { SceneControls } from './controls';
import { MarkSign } from './MarkSign';
import { Dot, Swatch } from './Swatch';
import { type GraphElement, isSameValue, type Scene } from './scene';
import { ValueChange } from './ValueChange';
import './Details.css';

interface DetailsProps {
  scene: Scene;
  /** The selected element as it was last seen. */
  element: GraphElement | undefined;
  /** Whether the element is in the rows of the result, although it is not drawn. */
  isInResult: boolean;
  holds: Hold[];
  controls: SceneControls;
}

/** An element can enter or leave the picture without being created or deleted. */
const MARK_TEXTS = {
  added: 'New in the picture',
  removed: 'No longer in the picture',
  changed: 'Changed',
};

export function Details({
  scene,
  element,
  isInResult,
  holds,
  controls,
}: DetailsProps): JSX.Element {
  const { appearance, layout } = controls;
  if (!element) {
    return (
      <EmptyState icon="graph" title="Nothing is selected">
        Select a node or a relationship to see its properties. Double-click a node to expand it, and
        drag it to pin it.
      </EmptyState>
    );
  }
  const { id } = element;
  const isDrawn = scene.elements.has(id);
  const mark = scene.marks.get(id);
  const unexpanded = scene.unexpanded.get(id);
  const isPinned = layout.pinned.has(id);
  return (
    <div class="details">
      <header>
        <h2>{appearance.captionOf(element)}</h2>
        <div class="details-row">
          {element.kind === 'relationship' && <Badge>Relationship</Badge>}
          {element.kind === 'node' &&
            element.labels.map((label) => (
              <Badge key={label}>
                <Dot color={appearance.colorOfLabel(label)} />
                {label}
              </Badge>
            ))}
          <code class="muted">{id}</code>
          {mark && (
            <span class="details-mark">
              <MarkSign mark={mark} /> {MARK_TEXTS[mark]}
            </span>
          )}
        </div>
      </header>
      <ElementHolds holds={holdsOn(holds, id)} />
      {!isDrawn && (
        <Notice>
          This element is not in the picture at this moment. The tab Changes shows its history.
        </Notice>
      )}
      {isDrawn && (
        <div class="details-row">
          {element.kind === 'node' && (
            <>
              <Button
                isSmall
                icon="expand"
                aria-disabled={unexpanded === 0}
                onClick={() => unexpanded !== 0 && controls.expand(id)}
              >
                {unexpanded ? 'Show more' : 'Expand'}
              </Button>
              <Button
                isSmall
                icon="pin"
                aria-pressed={isPinned}
                onClick={() => controls.setPinned(id, !isPinned)}
              >
                Pin
              </Button>
            </>
          )}
          <Button isSmall icon="hide" onClick={() => controls.takeStep({ kind: 'hide', id })}>
            Hide
          </Button>
        </div>
      )}
      {isDrawn && Boolean(unexpanded) && (
        <Notice>The expansion left out {countOf(unexpanded ?? 0, 'relationship')}.</Notice>
      )}
      {isDrawn && element.kind === 'relationship' && (
        <dl class="details-values">
          <End name="From" node={scene.elements.get(element.start)} controls={controls} />
          <End name="To" node={scene.elements.get(element.end)} controls={controls} />
        </dl>
      )}
      {(isDrawn || isInResult) && (
        <Properties
          now={element.properties}
          before={scene.before?.get(id)?.properties ?? element.properties}
        />
      )}
    </div>
  );
}

function End({
  name,
  node,
  controls,
}: {
  name: string;
  node: GraphElement | undefined;
  controls: SceneControls;
}): JSX.Element | null {
  if (!node) return null;
  return (
    <div>
      <dt>{name}</dt>
      <dd>
        <button type="button" class="element-link" onClick={() => controls.select(node.id)}>
          <Swatch element={node} appearance={controls.appearance} />
          <span class="truncate">{controls.appearance.captionOf(node)}</span>
        </button>
      </dd>
    </div>
  );
}

function Properties({
  now,
  before,
}: {
  now: Map<string, Value>;
  before: Map<string, Value>;
}): JSX.Element {
  const keys = [...new Set([...now.keys(), ...before.keys()])].sort();
  if (keys.length === 0) return <p class="muted">This element has no properties.</p>;
  return (
    <section aria-label="Properties">
      <h3 class="eyebrow">Properties</h3>
      <dl class="details-values">
        {keys.map((key) => (
          <div key={key}>
            <dt>{key}</dt>
            <dd>
              {isSameValue(before.get(key), now.get(key)) ? (
                formatValue(now.get(key) ?? null)
              ) : (
                <ValueChange before={before.get(key)} after={now.get(key)} />
              )}
            </dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
