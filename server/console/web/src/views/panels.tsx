// The two tables of the page of materialised views.
import type { Value } from '../api/values';
import { bytes, code, count, name, state, text } from '../overview/cells';
import type { Panel, Row } from '../overview/panel';
import { Button } from '../ui/Button';
import { formatCount } from '../ui/format';
import { type Definition, definitionOf } from './views';

function duration(milliseconds: Value | undefined): string {
  if (typeof milliseconds !== 'number') return '';
  if (milliseconds < 1000) return `${Number(milliseconds.toFixed(1))} ms`;
  return `${formatCount(Number((milliseconds / 1000).toFixed(1)))} s`;
}

export function viewsPanel(graph: string, onDrop: (name: string) => void): Panel {
  const query = (row: Row) => (
    <div class="views-query">
      {code(row.query)}
      {text(row.reason) && <p class="views-reason">Set aside: {text(row.reason)}</p>}
    </div>
  );
  const drop = (row: Row) => (
    <Button isSmall aria-label={`Drop ${text(row.name)}`} onClick={() => onDrop(text(row.name))}>
      Drop
    </Button>
  );
  return {
    title: 'Materialised views',
    icon: 'table',
    columns: [
      { title: 'Name', cell: (row) => name(row.name) },
      { title: 'State', cell: (row) => state(row.state) },
      { title: 'Upkeep', cell: (row) => text(row.upkeep) },
      { title: 'Version', kind: 'number', cell: (row) => count(row.version) },
      { title: 'Rows', kind: 'number', cell: (row) => count(row.rows) },
      { title: 'Size', kind: 'number', cell: (row) => bytes(row.bytes) },
      { title: 'Hits', kind: 'number', cell: (row) => count(row.hits) },
      { title: 'Time saved', kind: 'number', cell: (row) => duration(row.timeSavedMs) },
      { title: 'Query', kind: 'text', cell: query },
      { title: 'Action', cell: drop },
    ],
    empty: 'This graph has no views that you can see.',
    forbidden: 'To see the views, you need the action read on this graph.',
    load: async (source) => ({ rows: await source.ask('CALL view.list()', ['read'], graph) }),
  };
}

export function suggestionsPanel(graph: string, onUse: (definition: Definition) => void): Panel {
  const use = (row: Row) => {
    const definition = definitionOf(text(row.statement));
    return (
      definition && (
        <Button isSmall aria-label={`Use ${definition.name}`} onClick={() => onUse(definition)}>
          Use
        </Button>
      )
    );
  };
  return {
    title: 'Suggestions',
    icon: 'clock',
    columns: [
      { title: 'Statement', kind: 'text', cell: (row) => code(row.statement) },
      { title: 'Slow queries', kind: 'number', cell: (row) => count(row.queries) },
      { title: 'Their time', kind: 'number', cell: (row) => duration(row.timeMs) },
      { title: 'Example', kind: 'text', cell: (row) => code(row.example) },
      { title: 'Action', cell: use },
    ],
    empty: 'No new view would have served the slow queries that this server has recorded.',
    forbidden: 'To see suggestions, you need the action read on this graph.',
    load: async (source) => ({ rows: await source.ask('CALL view.suggest()', ['read'], graph) }),
  };
}
