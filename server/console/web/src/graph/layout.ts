// Remembers where each node is. A force simulation places new nodes, and never moves the others.

export interface Point {
  x: number;
  y: number;
}

export interface Link {
  start: string;
  end: string;
}

interface Body extends Point {
  vx: number;
  vy: number;
  isFree: boolean;
  /** Whether a path leads to a node that has its place already. Gravity does not act on such a body. */
  isAnchored?: boolean;
  neighbours: Body[];
}

const LINK_LENGTH = 125;
/** The distance that leaves room for two nodes and their captions. */
const CLEARANCE = 74;
const REPULSION = 380;
const REACH = 400;
const GOLDEN_ANGLE = Math.PI * (3 - Math.sqrt(5));
const GRAVITY = 0.04;
/** Captions and pictures are wider than high, so the result of the simulation is widened by this. */
const STRETCH = 1.45;
/** The simulation takes fewer rounds rather than compare more pairs than this. */
const PAIRS_MAX = 80_000_000;

export class Layout {
  readonly pinned = new Set<string>();
  private readonly positions = new Map<string, Point>();
  /** The nodes that the current query has shown at any moment. Their places stay free while they are absent. */
  private reserved = new Set<string>();

  positionOf(id: string): Point {
    return { x: 0, y: 0, ...this.positions.get(id) };
  }

  move(id: string, { x, y }: Point): void {
    this.positions.set(id, { x, y });
  }

  /** Frees the places of absent nodes for the result of another query. A node returns to its place if that is still free. */
  release(): void {
    this.reserved = new Set();
  }

  /** Forgets the places of all nodes that are not pinned. */
  reset(): void {
    for (const id of this.positions.keys()) if (!this.pinned.has(id)) this.positions.delete(id);
    this.release();
  }

  /** Gives each of the nodes a place, unless it has one. */
  place(ids: string[], links: Link[]): void {
    for (const id of ids) {
      if (!this.reserved.has(id) && !this.pinned.has(id) && this.isCovered(id))
        this.positions.delete(id);
      this.reserved.add(id);
    }
    if (ids.every((id) => this.positions.has(id))) return;

    const bodies = new Map<string, Body>();
    for (const id of this.reserved) {
      const { x, y } = this.positionOf(id);
      bodies.set(id, {
        x: x / STRETCH,
        y,
        vx: 0,
        vy: 0,
        isFree: !this.positions.has(id),
        neighbours: [],
      });
    }
    for (const link of links) {
      const [start, end] = [bodies.get(link.start), bodies.get(link.end)];
      if (!start || !end || start === end || start.neighbours.includes(end)) continue;
      start.neighbours.push(end);
      end.neighbours.push(start);
    }
    const all = [...bodies.values()];
    const center = centerOf(all.filter((body) => !body.isFree));
    scatter(all, center);
    simulate(all, center);
    for (const [id, { x, y, isFree }] of bodies) if (isFree) this.move(id, { x: x * STRETCH, y });
  }

  private isCovered(id: string): boolean {
    const place = this.positions.get(id);
    if (!place) return false;
    for (const other of this.reserved) {
      const taken = this.positions.get(other);
      if (taken && Math.abs(taken.x - place.x) < 24 && Math.abs(taken.y - place.y) < 24)
        return true;
    }
    return false;
  }
}

function centerOf(points: Point[]): Point {
  const mean = (axis: keyof Point): number =>
    points.reduce((sum, point) => sum + point[axis], 0) / (points.length || 1);
  return { x: mean('x'), y: mean('y') };
}

/** Chooses starting points: near a neighbour and away from the centre, or else on a spiral. No chance is involved. */
function scatter(bodies: Body[], center: Point): void {
  const placed = new Set(bodies.filter((body) => !body.isFree));
  const spread = (queue: Body[], origin: Point): void => {
    for (const parent of queue) {
      const children = parent.neighbours.filter((body) => !placed.has(body));
      const isRoot = parent.x === origin.x && parent.y === origin.y;
      const outward = Math.atan2(parent.y - origin.y, parent.x - origin.x);
      const arc = isRoot ? 2 * Math.PI : 0.8 * Math.PI;
      children.forEach((child, index) => {
        const angle = outward + arc * ((index + 0.5) / children.length - 0.5);
        child.x = parent.x + LINK_LENGTH * Math.cos(angle) + (placed.size % 7);
        child.y = parent.y + LINK_LENGTH * Math.sin(angle) + (placed.size % 5);
        placed.add(child);
        queue.push(child);
      });
    }
  };
  spread([...placed], center);
  for (const body of placed) body.isAnchored = true;
  for (const root of [...bodies].sort((a, b) => b.neighbours.length - a.neighbours.length)) {
    if (placed.has(root)) continue;
    const radius = 0.7 * CLEARANCE * Math.sqrt(placed.size);
    root.x = center.x + radius * Math.cos(placed.size * GOLDEN_ANGLE);
    root.y = center.y + radius * Math.sin(placed.size * GOLDEN_ANGLE);
    placed.add(root);
    spread([root], root);
  }
}

function simulate(bodies: Body[], center: Point): void {
  const free = bodies.filter((body) => body.isFree);
  const rounds = Math.max(40, Math.min(250, PAIRS_MAX / (free.length * bodies.length)));
  for (let round = 0; round < rounds; round++) {
    const heat = 0.01 ** (round / rounds);
    for (const body of free) accelerate(body, bodies, center, heat);
    for (const body of free) {
      const damping = Math.min(0.6, LINK_LENGTH / Math.hypot(body.vx, body.vy));
      body.vx *= damping;
      body.vy *= damping;
      body.x += body.vx;
      body.y += body.vy;
    }
  }
}

function accelerate(body: Body, bodies: Body[], center: Point, heat: number): void {
  const { x, y, neighbours } = body;
  // The pull grows with the number of nodes, which keeps a large picture compact.
  const gravity = body.isAnchored ? 0 : GRAVITY * (1 + Math.log10(1 + bodies.length / 15)) * heat;
  let ax = (center.x - x) * gravity;
  let ay = (center.y - y) * gravity;
  for (const other of bodies) {
    const dx = x - other.x;
    const dy = y - other.y;
    const squared = dx * dx + dy * dy + 1;
    // Distant nodes must not drive an anchored node away from its neighbours.
    if (body.isAnchored && squared > REACH * REACH) continue;
    let push = ((other.isFree ? 1 : 3) * REPULSION * heat) / squared;
    // Overlaps are resolved at full strength until the end.
    if (squared < CLEARANCE * CLEARANCE) push += 0.35 * (CLEARANCE / Math.sqrt(squared) - 1);
    ax += dx * push;
    ay += dy * push;
  }
  for (const other of neighbours) {
    const dx = other.x - x;
    const dy = other.y - y;
    const distance = Math.hypot(dx, dy) + 1;
    // The end with fewer neighbours gives way, and links between two hubs are slack.
    const share = other.isFree
      ? other.neighbours.length / (neighbours.length + other.neighbours.length)
      : 1;
    const stiffness = share / Math.min(neighbours.length, other.neighbours.length);
    // Longer links give the new neighbours of a hub room on its free side.
    const length = other.isFree
      ? LINK_LENGTH
      : Math.max(LINK_LENGTH, 36 * Math.sqrt(other.neighbours.length));
    const pull = (1 - length / distance) * stiffness * heat;
    ax += dx * pull;
    ay += dy * pull;
  }
  body.vx += ax;
  body.vy += ay;
}
