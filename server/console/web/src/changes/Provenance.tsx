import type { JSX } from 'preact';
import { type Appearance, shorten } from '../graph/appearance';
import type { GraphElement } from '../graph/scene';
import { countOf } from '../ui/format';
import { type Change, elementOf } from './explain';
import './Provenance.css';

/** A source, with the sources that it was derived from. */
interface Origin {
  name: string;
  /** The colour of a source that is a node of the graph. */
  color?: string;
  actors: Set<string>;
  origins: Map<string, Origin>;
}

interface Placed {
  origin: Origin;
  x: number;
  y: number;
  parent?: Placed;
}

interface Grid {
  row: number;
  column: number;
  margin: number;
  lastColumn: number;
}

const SOURCES_MAX = 5;
/** Direct sources have their names at the side. With further hops, all names are below, in narrower columns. */
const FAN: Grid = { row: 34, column: 104, margin: 44, lastColumn: 170 };
const CHAINS: Grid = { row: 46, column: 80, margin: 36, lastColumn: 42 };

/** The source of a change: the caption of an element, or else the text that was recorded. */
export function sourceName(change: Change, appearance: Appearance): string | undefined {
  const element = change.hops[0] && elementOf(change.hops[0]);
  return element ? appearance.captionOf(element) : change.source;
}

function newOrigin(
  name: string,
  element: GraphElement | undefined,
  appearance: Appearance,
): Origin {
  return {
    name: element ? appearance.captionOf(element) : name,
    color: element?.kind === 'node' ? appearance.colorOf(element) : undefined,
    actors: new Set(),
    origins: new Map(),
  };
}

function treeOf(subject: GraphElement, changes: Change[], appearance: Appearance): Origin {
  const root = newOrigin(subject.id, subject, appearance);
  for (const change of changes) {
    let derived = root;
    for (const [hop, { source, actor }] of [change, ...change.hops].entries()) {
      if (source === undefined) break;
      const next = change.hops[hop];
      const origin =
        derived.origins.get(source) ?? newOrigin(source, next && elementOf(next), appearance);
      if (actor !== undefined) origin.actors.add(actor);
      derived.origins.set(source, origin);
      derived = origin;
    }
  }
  return root;
}

/** Gives each leaf a row of its own, and puts each other source in the middle of its own sources. */
function arrange(root: Origin, grid: Grid): { placed: Placed[]; rows: number } {
  const placed: Placed[] = [];
  let rows = 0;
  const visit = (origin: Origin, parent?: Placed): void => {
    const place: Placed = {
      origin,
      x: parent ? parent.x + grid.column : grid.margin,
      y: 0,
      parent,
    };
    const firstRow = rows;
    placed.push(place);
    if (origin.origins.size === 0) rows += 1;
    for (const each of origin.origins.values()) visit(each, place);
    place.y = ((firstRow + rows) / 2) * grid.row;
  };
  visit(root);
  return { placed, rows };
}

interface ProvenanceProps {
  subject: GraphElement;
  changes: Change[];
  appearance: Appearance;
}

/** Draws where the changes of an element come from, hop by hop. */
export function Provenance({ subject, changes, appearance }: ProvenanceProps): JSX.Element | null {
  const root = treeOf(subject, changes, appearance);
  if (root.origins.size === 0) return null;
  const omitted = root.origins.size - SOURCES_MAX;
  root.origins = new Map([...root.origins].slice(0, SOURCES_MAX));
  const hasHops = [...root.origins.values()].some(({ origins }) => origins.size > 0);
  const grid = hasHops ? CHAINS : FAN;
  const { placed, rows } = arrange(root, grid);
  const width = Math.max(...placed.map(({ x }) => x)) + grid.lastColumn;
  const sentences = placed.flatMap(({ origin, parent }) =>
    parent ? `${parent.origin.name} comes from ${origin.name}.` : [],
  );
  return (
    <figure class="provenance">
      <figcaption class="eyebrow">Provenance</figcaption>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: A long chain is scrolled with the keyboard. */}
      <div tabIndex={0} role="img" aria-label={sentences.join(' ')}>
        <svg width={width} height={rows * grid.row + 12} aria-hidden="true">
          {placed.map(({ x, y, parent }) => {
            if (!parent) return null;
            const [tip, middle] = [parent.x + 12, (x + parent.x) / 2];
            const curve = `M${x} ${y}C${middle} ${y} ${middle} ${parent.y} ${tip} ${parent.y}`;
            return <path key={`${x} ${y}`} d={`${curve}m5 -4l-5 4l5 4`} />;
          })}
          {placed.map((place) => (
            <OriginShape
              key={`${place.x} ${place.y}`}
              place={place}
              isNameBelow={hasHops || !place.parent}
            />
          ))}
        </svg>
      </div>
      {omitted > 0 && (
        <p class="muted">The commits below name {countOf(omitted, 'earlier source')} as well.</p>
      )}
    </figure>
  );
}

function OriginShape({
  place: { origin, x, y },
  isNameBelow,
}: {
  place: Placed;
  isNameBelow: boolean;
}): JSX.Element {
  const actors = [...origin.actors].join(', ');
  return (
    <g transform={`translate(${x} ${y})`}>
      <title>{actors ? `${origin.name}, recorded by ${actors}` : origin.name}</title>
      {origin.color ? (
        <circle r={9} fill={origin.color} />
      ) : (
        <rect x={-6} y={-7} width={12} height={14} rx={3} />
      )}
      {isNameBelow ? (
        <text y={23} text-anchor="middle">
          {shorten(origin.name, 13)}
        </text>
      ) : (
        <>
          <text x={14} y={actors ? -1 : 4}>
            {shorten(origin.name, 24)}
          </text>
          <text x={14} y={12} class="provenance-actor">
            {actors && shorten(`by ${actors}`, 26)}
          </text>
        </>
      )}
    </g>
  );
}
