import type { Position } from './errors';
import type { Typed } from './typed';

/** What the server says about a query after its last row. */
export interface Summary {
  bookmarks: string[];
  queryType: 'r' | 'w' | 'rw' | 's';
  resultConsumedAfter: number;
  /** The version that was read or written. */
  version?: number;
  consistency?: string;
  /** The instant of valid time that was read, if the graph has stated valid times. */
  validAt?: string;
  counters?: Record<string, number | boolean>;
  notifications?: Notification[];
  queryPlan?: PlanOperator;
  profiledQueryPlan?: PlanOperator;
  /** Base64. */
  receipt?: string;
  /** Base64. */
  opening?: string;
}

export interface Notification {
  code: string;
  title: string;
  description: string;
  severity: string;
  category: string;
  position?: Position | null;
}

export interface PlanOperator {
  operatorType: string;
  arguments: Record<string, Typed>;
  identifiers: string[];
  children?: PlanOperator[];
  records?: number;
  dbHits?: number;
  /** Nanoseconds. */
  time?: number;
}
