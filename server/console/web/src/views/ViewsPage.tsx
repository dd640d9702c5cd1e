import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { PanelCard } from '../overview/PanelCard';
import { Button } from '../ui/Button';
import { EmptyState } from '../ui/EmptyState';
import { CreateForm } from './CreateForm';
import { DropNotice } from './DropNotice';
import { suggestionsPanel, viewsPanel } from './panels';
import type { Definition } from './views';
import '../overview/Overview.css';
import './ViewsPage.css';

/** The materialised views of one graph, as the member that serves the console has them. */
export function ViewsPage({ graph }: { graph: string }): JSX.Element {
  const [loadedAt, setLoadedAt] = useState(() => new Date());
  const [toDrop, setToDrop] = useState<string>();
  const [suggested, setSuggested] = useState<Definition>();
  const graphs = useMemo(() => [graph], [graph]);
  const views = useMemo(() => viewsPanel(graph, setToDrop), [graph]);
  const suggestions = useMemo(
    () => suggestionsPanel(graph, (definition) => setSuggested({ ...definition })),
    [graph],
  );
  const refresh = (): void => setLoadedAt(new Date());

  if (graph === 'system') {
    return (
      <EmptyState icon="table" title="The graph system cannot have views">
        Choose another graph at the top of the page.
      </EmptyState>
    );
  }
  return (
    <div class="overview views">
      <header>
        <h1>Views</h1>
        <span class="muted">As of {loadedAt.toISOString().slice(11, 19)} UTC</span>
        <Button icon="refresh" onClick={refresh}>
          Refresh
        </Button>
      </header>
      <PanelCard panel={views} graphs={graphs} loadedAt={loadedAt} />
      {toDrop !== undefined && (
        <DropNotice
          key={toDrop}
          graph={graph}
          name={toDrop}
          onDropped={() => {
            setToDrop((latest) => (latest === toDrop ? undefined : latest));
            refresh();
          }}
          onCancel={() => setToDrop(undefined)}
        />
      )}
      <CreateForm graph={graph} suggested={suggested} onCreated={refresh} />
      <PanelCard panel={suggestions} graphs={graphs} loadedAt={loadedAt} />
    </div>
  );
}
