import cytoscape, { type Core, type ElementDefinition, type EventObjectNode } from 'cytoscape';
import { formatCount } from '../ui/format';
import { tokenColor } from '../ui/theme';
import { type Appearance, shorten } from './appearance';
import type { Layout, Link } from './layout';
import { MARK_SIGNS } from './MarkSign';
import { type GraphElement, nodesOf, relationshipsOf, type Scene } from './scene';
import { magnificationAt, stylesheet } from './stylesheet';

export interface DrawingEvents {
  onSelect(id: string | undefined): void;
  onExpand(id: string): void;
  onDrop(id: string): void;
}

export interface Picture {
  scene: Scene;
  appearance: Appearance;
  selectedId: string | undefined;
  /** The elements that a legal hold names. */
  held: Set<string>;
  /** The elements that a search has found. The others are faded. */
  matches: Set<string> | undefined;
}

/** With more relationships than this, they are plain lines, which are drawn several times faster. */
const DETAILED_RELATIONSHIPS_MAX = 700;
const ZOOM_PAUSE_MILLISECONDS = 150;
/** The room around the centres of the nodes: for captions in the picture's units, and for the tools in pixels. */
const CAPTION_ROOM = { x: 130, y: 84 };
const TOOL_ROOM = { x: 40, y: 20 };
const FIT_ZOOM_MAX = 1.1;

/** Keeps a Cytoscape canvas equal to a scene, changing only what differs. */
export class Drawing {
  private readonly cy: Core;
  private readonly observer: ResizeObserver;
  /** The data and classes of each drawn element, as text. */
  private readonly drawn = new Map<string, string>();
  /** Until the user pans or zooms, the view adapts to keep all nodes in sight. */
  private isFollowing = true;
  private magnification = 1;
  private zoomTimer: number | undefined;

  constructor(
    container: HTMLElement,
    private readonly layout: Layout,
    events: DrawingEvents,
  ) {
    const cy = cytoscape({
      container,
      style: stylesheet(this.magnification),
      minZoom: 0.03,
      maxZoom: 3,
      autounselectify: true,
      boxSelectionEnabled: false,
    });
    this.cy = cy;
    cy.on('tap', ({ target }) => events.onSelect(target === cy ? undefined : target.id()));
    cy.on('dbltap', 'node', ({ target }: EventObjectNode) => events.onExpand(target.id()));
    cy.on('dragfree', 'node', ({ target }: EventObjectNode) => {
      layout.move(target.id(), target.position());
      events.onDrop(target.id());
    });
    cy.on('dragpan scrollzoom pinchzoom', () => {
      this.isFollowing = false;
    });
    cy.on('zoom', () => {
      clearTimeout(this.zoomTimer);
      this.zoomTimer = setTimeout(() => this.adaptToZoom(), ZOOM_PAUSE_MILLISECONDS);
    });
    // Captions are not drawn from afar, so a tooltip names the element under the pointer.
    cy.on('mouseover mouseout', 'node, edge', ({ type, target }) => {
      container.title = type === 'mouseover' ? target.data('caption') : '';
      container.style.cursor = type === 'mouseover' ? 'pointer' : '';
    });
    this.observer = new ResizeObserver(() => {
      cy.resize();
      if (this.isFollowing) this.fit();
    });
    this.observer.observe(container);
  }

  destroy(): void {
    clearTimeout(this.zoomTimer);
    this.observer.disconnect();
    this.cy.destroy();
  }

  restyle(): void {
    this.magnification = magnificationAt(this.cy.zoom());
    this.cy.style(stylesheet(this.magnification));
  }

  show(picture: Picture): void {
    const { cy, layout, drawn } = this;
    const { scene } = picture;
    const [nodes, relationships] = [nodesOf(scene), relationshipsOf(scene)];
    const isCrowded = relationships.length > DETAILED_RELATIONSHIPS_MAX;
    const hasNewNodes = nodes.some(({ id }) => !drawn.has(id));
    layout.place(
      nodes.map(({ id }) => id),
      relationships,
    );
    const above = hasNewNodes ? this.nodesAboveTheirLinks(relationships) : new Set<string>();
    cy.batch(() => {
      cy.remove(cy.elements().filter((element) => !scene.elements.has(element.id())));
      for (const id of drawn.keys()) if (!scene.elements.has(id)) drawn.delete(id);
      const added: ElementDefinition[] = [];
      for (const element of [...nodes, ...relationships]) {
        const { id } = element;
        const data = dataOf(element, picture);
        const classes = this.classesOf(element, picture, isCrowded);
        const description = JSON.stringify([data, classes]);
        if (drawn.has(id)) {
          if (drawn.get(id) !== description) cy.getElementById(id).data(data).classes(classes);
        } else if (element.kind === 'node') {
          added.push({
            group: 'nodes',
            data: { ...data, id, hasCaptionAbove: above.has(id) },
            classes,
            position: layout.positionOf(id),
          });
        } else {
          added.push({
            group: 'edges',
            data: { ...data, id, source: element.start, target: element.end },
            classes,
          });
        }
        drawn.set(id, description);
      }
      cy.add(added);
    });
    if (hasNewNodes && this.isFollowing && !nodes.every(({ id }) => this.isInSight(id))) this.fit();
  }

  /** Lays out anew all nodes that are not pinned. */
  arrange(scene: Scene): void {
    this.layout.reset();
    this.layout.place(
      nodesOf(scene).map(({ id }) => id),
      relationshipsOf(scene),
    );
    const above = this.nodesAboveTheirLinks(relationshipsOf(scene));
    this.cy.batch(() => {
      for (const node of this.cy.nodes())
        node
          .position(this.layout.positionOf(node.id()))
          .data('hasCaptionAbove', above.has(node.id()));
    });
    this.fit();
  }

  fit(): void {
    const { cy } = this;
    this.isFollowing = true;
    if (cy.nodes().empty() || cy.width() === 0) return;
    const places = cy.nodes().map((node) => node.position());
    const [xs, ys] = [places.map(({ x }) => x), places.map(({ y }) => y)];
    const [x1, y1] = [Math.min(...xs), Math.min(...ys)];
    const [w, h] = [Math.max(...xs) - x1, Math.max(...ys) - y1];
    const room = Math.min(
      (cy.width() - TOOL_ROOM.x) / (w + CAPTION_ROOM.x),
      (cy.height() - TOOL_ROOM.y) / (h + CAPTION_ROOM.y),
    );
    const zoom = Math.max(cy.minZoom(), Math.min(FIT_ZOOM_MAX, room));
    cy.viewport({
      zoom,
      pan: { x: cy.width() / 2 - zoom * (x1 + w / 2), y: cy.height() / 2 - zoom * (y1 + h / 2) },
    });
    this.adaptToZoom();
  }

  zoomBy(factor: number): void {
    const { cy } = this;
    const selected = cy.nodes('.selected');
    const renderedPosition = selected.empty()
      ? { x: cy.width() / 2, y: cy.height() / 2 }
      : selected.first().renderedPosition();
    this.isFollowing = false;
    cy.zoom({ level: cy.zoom() * factor, renderedPosition });
  }

  /** Pans to an element that is out of sight. */
  reveal(id: string): void {
    const element = this.cy.getElementById(id);
    const nodes = element.union(element.connectedNodes()).nodes();
    if (nodes.nonempty() && !nodes.toArray().some((node) => this.isInSight(node.id())))
      this.cy.center(element);
  }

  /** The whole scene as a PNG, including the parts that are out of sight. */
  toPng(): Promise<Blob> {
    const { w, h } = this.cy.elements().boundingBox();
    const scale = Math.min(2, 4096 / Math.max(w, h));
    return this.cy.png({
      output: 'blob-promise',
      full: true,
      scale,
      bg: tokenColor('--color-surface'),
    });
  }

  private adaptToZoom(): void {
    if (magnificationAt(this.cy.zoom()) !== this.magnification) this.restyle();
  }

  /** The nodes most of whose relationships lead downwards. A caption below them would hide the arrows. */
  private nodesAboveTheirLinks(links: Link[]): Set<string> {
    const balance = new Map<string, number>();
    for (const { start, end } of links) {
      const [from, to] = [this.layout.positionOf(start), this.layout.positionOf(end)];
      const slope = Math.sin(Math.atan2(to.y - from.y, to.x - from.x));
      balance.set(start, (balance.get(start) ?? 0) + slope);
      balance.set(end, (balance.get(end) ?? 0) - slope);
    }
    return new Set([...balance].filter(([, sum]) => sum > 0.15).map(([id]) => id));
  }

  private isInSight(id: string): boolean {
    const { x, y } = this.layout.positionOf(id);
    const { x1, x2, y1, y2 } = this.cy.extent();
    return x > x1 + 30 && x < x2 - 30 && y > y1 + 34 && y < y2 - 34;
  }

  private classesOf(
    { id, kind }: GraphElement,
    { scene, selectedId, held, matches }: Picture,
    isCrowded: boolean,
  ): string {
    const classes = [
      scene.marks.get(id) ?? (scene.before && 'unchanged'),
      id === selectedId && 'selected',
      matches && !matches.has(id) && 'unmatched',
      this.layout.pinned.has(id) && 'pinned',
      held.has(id) && 'held',
      isCrowded &&
        kind === 'relationship' &&
        id !== selectedId &&
        !scene.marks.has(id) &&
        'crowded',
    ];
    return classes.filter(Boolean).join(' ');
  }
}

function dataOf(
  element: GraphElement,
  { scene, appearance, held }: Picture,
): { caption: string; color?: string } {
  const caption = shorten(appearance.captionOf(element), 22);
  if (element.kind === 'relationship') {
    const mark = scene.marks.get(element.id);
    const parts = [mark && MARK_SIGNS[mark], caption, held.has(element.id) && '(held)'];
    return { caption: parts.filter(Boolean).join(' ') };
  }
  const more = scene.unexpanded.get(element.id);
  return {
    caption: more ? `${caption}\n${formatCount(more)} more` : caption,
    color: appearance.colorOf(element),
  };
}
