import type { Summary } from '../api/summary';
import { formatCount } from '../ui/format';

/** For each counter, its verb and its noun in the singular and the plural. */
const COUNTERS: Record<string, [string, string, string]> = {
  nodesCreated: ['created', 'node', 'nodes'],
  nodesDeleted: ['deleted', 'node', 'nodes'],
  relationshipsCreated: ['created', 'relationship', 'relationships'],
  relationshipsDeleted: ['deleted', 'relationship', 'relationships'],
  propertiesSet: ['set', 'property', 'properties'],
  labelsAdded: ['added', 'label', 'labels'],
  labelsRemoved: ['removed', 'label', 'labels'],
  indexesAdded: ['added', 'index', 'indexes'],
  indexesRemoved: ['removed', 'index', 'indexes'],
  constraintsAdded: ['added', 'constraint', 'constraints'],
  constraintsRemoved: ['removed', 'constraint', 'constraints'],
  systemUpdates: ['made', 'administrative change', 'administrative changes'],
};

/** A sentence such as "Created 2 nodes, set 1 property.", or undefined if nothing has changed. */
export function describeCounters(counters: Summary['counters']): string | undefined {
  const changes = Object.entries(COUNTERS).flatMap(([name, [verb, one, many]]) => {
    const count = Number(counters?.[name] ?? 0);
    return count === 0 ? [] : [`${verb} ${formatCount(count)} ${count === 1 ? one : many}`];
  });
  if (changes.length === 0) return undefined;
  return `${changes.join(', ').replace(/^./, (first) => first.toUpperCase())}.`;
}
