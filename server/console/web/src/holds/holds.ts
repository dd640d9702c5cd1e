// The legal holds that are in force on a graph.
import { records, toApiError } from '../api/query';
import { probe } from '../api/rights';
import { formatValue } from '../api/values';
import { formatInstant, type Instant, instantOf } from '../time/instant';
import { countOf } from '../ui/format';

export interface Hold {
  id: string;
  case: string;
  authority: string;
  from: Instant;
  /** A period without an end is open. */
  to: Instant | undefined;
  /** The number of held elements. It is undefined if the whole graph is held. */
  elementCount: number | undefined;
  /** It is undefined if the whole graph is held, and for a user who is under a policy. */
  elementIds: Set<string> | undefined;
}

export const NO_HOLDS: Hold[] = [];

const STATEMENT = `CALL hold.list()
  YIELD id, graph, \`case\`, authority, state, elements, from, to, elementIds
  WHERE graph = $graph AND state = 'active'
  RETURN id, \`case\`, authority, elements, from, to,
    CASE WHEN id IN $known THEN null ELSE elementIds END AS elementIds`;

/** Loads the holds of one graph, the latest first. */
export class HoldLoader {
  /** A hold does not change, so the ids of its elements, which may be 100,000, are read once. */
  private known = new Map<string, Hold>();
  /** A user who may not list holds, or a server that has none, is asked only once. */
  private isRefused = false;

  constructor(private readonly graph: string) {}

  async load(signal: AbortSignal): Promise<Hold[]> {
    if (this.isRefused) return NO_HOLDS;
    try {
      return await this.list(signal);
    } catch (error) {
      const { code } = toApiError(error);
      this.isRefused ||= /\.(Forbidden|ProcedureNotFound)$/.test(code);
      if (code.includes('.ClientError.')) return NO_HOLDS;
      throw error;
    }
  }

  private async list(signal: AbortSignal): Promise<Hold[]> {
    const { graph, known } = this;
    const result = await probe(['audit', 'read'], {
      graph,
      statement: STATEMENT,
      parameters: { graph, known: [...known.keys()] },
      signal,
    });
    const holds = records(result).map((row): Hold => {
      const id = formatValue(row.id ?? '');
      return (
        known.get(id) ?? {
          id,
          case: formatValue(row.case ?? ''),
          authority: formatValue(row.authority ?? ''),
          from: instantOf(row.from) ?? 0,
          to: instantOf(row.to),
          elementCount: typeof row.elements === 'bigint' ? Number(row.elements) : undefined,
          elementIds: Array.isArray(row.elementIds)
            ? new Set(row.elementIds.map(formatValue))
            : undefined,
        }
      );
    });
    this.known = new Map(holds.filter((hold) => hold.elementIds).map((hold) => [hold.id, hold]));
    return holds.length > 0 ? holds : NO_HOLDS;
  }
}

/** The holds that name an element. Those on the whole graph are not among them. */
export function holdsOn(holds: Hold[], elementId: string): Hold[] {
  return holds.filter(({ elementIds }) => elementIds?.has(elementId));
}

/** Such as "from 10 Jan 2026 to 1 Feb 2026". */
export function periodOf({ from, to }: Hold): string {
  return `from ${formatInstant(from)}${to === undefined ? ', open-ended' : ` to ${formatInstant(to)}`}`;
}

/** Such as "3 elements". */
export function extentOf({ elementCount }: Hold): string {
  return elementCount === undefined ? 'the whole graph' : countOf(elementCount, 'element');
}
