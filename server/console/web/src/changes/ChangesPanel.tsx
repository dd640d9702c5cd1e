import type { JSX } from 'preact';
import { useCallback, useState } from 'preact/hooks';
import type { SceneControls } from '../graph/controls';
import { titleOf } from '../graph/ElementList';
import { type GraphElement, relationshipsOf, type Scene } from '../graph/scene';
import { formatInstant, type Instant } from '../time/instant';
import type { Times } from '../time/Timeline';
import { Button } from '../ui/Button';
import { EmptyState } from '../ui/EmptyState';
import { countOf } from '../ui/format';
import { LoadError } from '../ui/LoadError';
import { Spinner } from '../ui/Spinner';
import { useLoad } from '../ui/useLoad';
import { CommitCard } from './CommitCard';
import { explain, groupByCommit } from './explain';
import { Provenance } from './Provenance';
import './ChangesPanel.css';

interface ChangesPanelProps {
  graph: string;
  scene: Scene;
  /** The times that the scene shows. */
  times: Times;
  /** The selected element as it was last seen. */
  element: GraphElement | undefined;
  controls: SceneControls;
  onGoTo: (at: Instant) => void;
}

const PAGE_SIZE = 30;

/** Explains the changes of the selection, or of the whole picture, between two moments or up to one. */
export function ChangesPanel({
  graph,
  scene,
  times,
  element,
  controls,
  onGoTo,
}: ChangesPanelProps): JSX.Element {
  const { selectedId, appearance } = controls;
  const { from, at } = times;
  const [hasRelationships, setHasRelationships] = useState(true);
  const [page, setPage] = useState({ selectedId, limit: PAGE_SIZE });
  const limit = page.selectedId === selectedId ? page.limit : PAGE_SIZE;

  const loaded = useLoad(
    useCallback(
      async (signal: AbortSignal) => {
        const related =
          selectedId !== undefined && hasRelationships ? relationshipsOf(scene, selectedId) : [];
        const ids =
          selectedId === undefined
            ? [...scene.elements.keys()]
            : [selectedId, ...related.map(({ id }) => id)];
        return { selectedId, ...(await explain({ graph, ids, from, to: at }, limit, signal)) };
      },
      [graph, scene, selectedId, hasRelationships, from, at, limit],
    ),
  );
  // The changes of another element must not appear under this heading, even briefly.
  const explanation = loaded.value?.selectedId === selectedId ? loaded.value : undefined;
  const end = at === undefined ? 'now' : formatInstant(at);
  const isMarked = selectedId !== undefined && scene.marks.has(selectedId);

  return (
    <section class="changes" aria-label="Changes" aria-busy={loaded.isLoading}>
      <header>
        <div class="changes-title">
          <h2 class="truncate">
            {element
              ? titleOf(element, scene, appearance)
              : (selectedId ?? 'Everything in the picture')}
          </h2>
          {loaded.isLoading && <Spinner label="Loading the changes" />}
          {selectedId !== undefined && (
            <Button
              variant="quiet"
              isSmall
              icon="close"
              label="Clear the selection"
              onClick={() => controls.select(undefined)}
            />
          )}
        </div>
        <div class="changes-scope muted">
          <p>
            {from === undefined
              ? `All changes up to ${end}`
              : `From ${formatInstant(from)} to ${end}`}
          </p>
          {element?.kind === 'node' && (
            <label title="Include the relationships of this node that are in the picture">
              <input
                type="checkbox"
                checked={hasRelationships}
                onChange={() => setHasRelationships(!hasRelationships)}
              />
              With relationships
            </label>
          )}
        </div>
      </header>
      <LoadError title="The changes cannot be read." loaded={loaded} />
      {explanation?.changes.length === 0 && (
        <EmptyState icon="history" title="No commit in this period">
          {isMarked
            ? 'The element itself was not written. It differs between the two pictures because other elements changed, or because a period of valid time began or ended.'
            : 'Choose another period, or step to the previous or the next change.'}
        </EmptyState>
      )}
      {explanation && element && (
        <Provenance subject={element} changes={explanation.changes} appearance={appearance} />
      )}
      {explanation && explanation.changes.length > 0 && (
        <ol class="plain-list" aria-label="Commits">
          {groupByCommit(explanation.changes).map((changes) => (
            <CommitCard
              key={`${changes[0].version} ${changes[0].id}`}
              changes={changes}
              scene={scene}
              controls={controls}
              onGoTo={onGoTo}
            />
          ))}
        </ol>
      )}
      {explanation?.hasMore && (
        <p class="changes-scope muted">
          These are the latest {countOf(explanation.changes.length, 'change')}.
          <Button isSmall onClick={() => setPage({ selectedId, limit: limit * 2 })}>
            Show earlier changes
          </Button>
        </p>
      )}
    </section>
  );
}
