// Builds the frame of one moment from the elements of a result and the steps of the user.
import type { Reader } from './reader';
import { type Frame, type GraphElement, nodesOf, relationshipsOf, type Step } from './scene';

interface Limits {
  nodes: number;
  relationships: number;
}

const RESULT_LIMITS: Limits = { nodes: 1000, relationships: 3000 };
/** The limits for steps are higher, so that a node of a full picture can still be expanded. */
const STEP_LIMITS: Limits = { nodes: 1250, relationships: 4000 };

class FrameBuilder {
  readonly elements = new Map<string, GraphElement>();
  private readonly nodeIds = new Set<string>();
  private readonly refused = new Map<string, GraphElement['kind']>();
  private readonly hidden = new Set<string>();

  constructor(
    private readonly reader: Reader,
    private readonly signal: AbortSignal,
  ) {}

  /** Adds elements as far as they fit. The nodes of a relationship are read if they are not among them. */
  async add(elements: GraphElement[], limits: Limits): Promise<void> {
    const given = new Map(elements.map((element) => [element.id, element]));
    const nodeIds = elements.flatMap((element) =>
      element.kind === 'node' ? [element.id] : [element.start, element.end],
    );
    const missing: string[] = [];
    for (const id of new Set(nodeIds)) {
      if (this.nodeIds.has(id) || this.hidden.has(id)) continue;
      if (this.nodeIds.size >= limits.nodes) {
        this.refused.set(id, 'node');
        continue;
      }
      this.nodeIds.add(id);
      const node = given.get(id);
      if (node) this.elements.set(id, node);
      else missing.push(id);
    }
    for (const node of await this.reader.elements(missing, this.signal))
      this.elements.set(node.id, node);
    for (const id of missing) if (!this.elements.has(id)) this.nodeIds.delete(id);

    for (const element of elements) {
      if (element.kind === 'node' || this.elements.has(element.id)) continue;
      const { id, start, end } = element;
      if ([id, start, end].some((each) => this.hidden.has(each))) continue;
      const hasRoom = this.elements.size - this.nodeIds.size < limits.relationships;
      if (hasRoom && this.nodeIds.has(start) && this.nodeIds.has(end))
        this.elements.set(id, element);
      else this.refused.set(id, 'relationship');
    }
  }

  hide(id: string): void {
    for (const relationship of relationshipsOf(this, id)) this.elements.delete(relationship.id);
    this.elements.delete(id);
    this.nodeIds.delete(id);
    this.hidden.add(id);
  }

  /** Adds a node that the user has asked for, even if it was hidden. */
  async show(id: string): Promise<void> {
    this.hidden.delete(id);
    await this.add(await this.reader.elements([id], this.signal), STEP_LIMITS);
  }

  leftOut(): Limits {
    const kinds = [...this.refused]
      .filter(([id]) => !this.elements.has(id))
      .map(([, kind]) => kind);
    const nodes = kinds.filter((kind) => kind === 'node').length;
    return { nodes, relationships: kinds.length - nodes };
  }
}

/** A node is expanded only at the moments at which it is in the picture. */
export async function buildFrame(
  found: GraphElement[],
  steps: Step[],
  reader: Reader,
  signal: AbortSignal,
): Promise<Frame> {
  const builder = new FrameBuilder(reader, signal);
  const unexpanded = new Map<string, number>();
  let isPartlyConnected = false;
  await builder.add(found, RESULT_LIMITS);
  for (const step of steps) {
    if (step.kind === 'connect') {
      const ids = nodesOf(builder).map(({ id }) => id);
      const between = await reader.relationshipsBetween(ids, STEP_LIMITS.relationships + 1, signal);
      isPartlyConnected = between.length > STEP_LIMITS.relationships;
      await builder.add(between, STEP_LIMITS);
    } else if (step.kind === 'hide') {
      builder.hide(step.id);
    } else if (step.kind === 'add') {
      await builder.show(step.id);
    } else if (step.kind === 'expand' && builder.elements.has(step.id)) {
      const { elements, total } = await reader.neighbours(step.id, step.limit, signal);
      await builder.add(elements, STEP_LIMITS);
      const shown = Math.max(step.limit, relationshipsOf(builder, step.id).length);
      unexpanded.set(step.id, Math.max(0, total - shown));
    }
  }
  return { elements: builder.elements, unexpanded, leftOut: builder.leftOut(), isPartlyConnected };
}
