// The elements that are drawn, and how two such sets differ.
import {
  formatLiteral,
  type GraphNode,
  type GraphRelationship,
  isTagged,
  type Value,
} from '../api/values';

export type GraphElement = GraphNode | GraphRelationship;
export type Mark = 'added' | 'removed' | 'changed';

/** What the user has done to the result of the query. The steps are repeated at every moment. */
export type Step =
  | { kind: 'expand'; id: string; limit: number }
  | { kind: 'add' | 'hide'; id: string }
  | { kind: 'connect' };

/** The elements of one moment. Both nodes of every relationship are among them. */
export interface Frame {
  elements: Map<string, GraphElement>;
  /** For each expanded node, the number of its relationships that the limit left out. */
  unexpanded: Map<string, number>;
  /** What did not fit into the picture. */
  leftOut: { nodes: number; relationships: number };
  /** Whether more relationships connect the nodes than were read. */
  isPartlyConnected: boolean;
}

export interface Scene extends Frame {
  /** In a comparison, the elements of the earlier moment. `elements` then includes those that were removed. */
  before?: Map<string, GraphElement>;
  marks: Map<string, Mark>;
}

export const EXPANSION_SIZE = 25;

/** Whether a text is the id of an element that the graph can hold. */
export function isElementId(text: string | undefined): boolean {
  return /^[nr]:\d+$/.test(text ?? '');
}

/** An element of a diagram of the schema, with ids that cannot be taken for those of stored elements. */
export function asDiagramElement(element: GraphElement): GraphElement {
  const id = `schema-${element.id}`;
  if (element.kind === 'node') return { ...element, id };
  return { ...element, id, start: `schema-${element.start}`, end: `schema-${element.end}` };
}

/** The nodes and relationships in values, at any depth, in the order of their first appearance. */
export function elementsIn(
  values: Value[],
  found = new Map<string, GraphElement>(),
): Map<string, GraphElement> {
  for (const value of values) {
    if (Array.isArray(value)) elementsIn(value, found);
    else if (!isTagged(value)) continue;
    else if (value.kind === 'path') elementsIn(value.elements, found);
    else if (value.kind === 'map') elementsIn([...value.entries.values()], found);
    else if (value.kind === 'node' || value.kind === 'relationship') found.set(value.id, value);
  }
  return found;
}

export function nodesOf({ elements }: Pick<Frame, 'elements'>): GraphNode[] {
  return [...elements.values()].filter((element) => element.kind === 'node');
}

export function relationshipsOf(
  { elements }: Pick<Frame, 'elements'>,
  nodeId?: string,
): GraphRelationship[] {
  return [...elements.values()]
    .filter((element) => element.kind === 'relationship')
    .filter(({ start, end }) => nodeId === undefined || start === nodeId || end === nodeId);
}

export function isSameValue(a: Value | undefined, b: Value | undefined): boolean {
  return formatLiteral(a ?? null) === formatLiteral(b ?? null);
}

function isUnchanged(a: GraphElement, b: GraphElement): boolean {
  const labels = (element: GraphElement): Value =>
    element.kind === 'node' ? [...element.labels].sort() : null;
  return (
    isSameValue(labels(a), labels(b)) &&
    a.properties.size === b.properties.size &&
    [...a.properties].every(([key, value]) => isSameValue(value, b.properties.get(key)))
  );
}

/** The scene of a frame, marked with its differences from an earlier frame if one is given. */
export function sceneOf(frame: Frame, earlier: Frame | undefined): Scene {
  const marks = new Map<string, Mark>();
  if (!earlier) return { ...frame, marks };
  const elements = new Map(frame.elements);
  for (const [id, element] of frame.elements) {
    const before = earlier.elements.get(id);
    if (!before) marks.set(id, 'added');
    else if (!isUnchanged(before, element)) marks.set(id, 'changed');
  }
  for (const [id, element] of earlier.elements) {
    if (elements.has(id)) continue;
    elements.set(id, element);
    marks.set(id, 'removed');
  }
  const leftOut = {
    nodes: Math.max(frame.leftOut.nodes, earlier.leftOut.nodes),
    relationships: Math.max(frame.leftOut.relationships, earlier.leftOut.relationships),
  };
  return { ...frame, elements, leftOut, before: earlier.elements, marks };
}
