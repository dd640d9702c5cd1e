import type { JSX } from 'preact';
import { useCallback, useState } from 'preact/hooks';
import { Button } from '../ui/Button';
import { LoadError } from '../ui/LoadError';
import { Spinner } from '../ui/Spinner';
import { useLoad } from '../ui/useLoad';
import type { SceneControls } from './controls';
import type { Reader } from './reader';
import { Swatch } from './Swatch';
import type { Scene } from './scene';

interface GraphSearchProps {
  text: string;
  reader: Reader;
  scene: Scene;
  controls: SceneControls;
}

const MATCHES_MAX = 20;

/** Finds nodes outside the picture and offers to add them. The search reads the whole graph, so it waits to be asked. */
export function GraphSearch({ text, reader, scene, controls }: GraphSearchProps): JSX.Element {
  const [isAsked, setIsAsked] = useState(false);
  const found = useLoad(
    useCallback(
      async (signal: AbortSignal) =>
        isAsked ? reader.search(text, MATCHES_MAX + 1, signal) : undefined,
      [isAsked, reader, text],
    ),
  );
  const others = found.value?.slice(0, MATCHES_MAX).filter(({ id }) => !scene.elements.has(id));
  const hasMore = (found.value?.length ?? 0) > MATCHES_MAX;

  function add(id: string): void {
    controls.takeStep({ kind: 'add', id });
    controls.select(id);
  }

  return (
    <div class="graph-search">
      <Button isSmall icon="search" aria-pressed={isAsked} onClick={() => setIsAsked(!isAsked)}>
        Search the whole graph
      </Button>
      {isAsked && found.isLoading && <Spinner label="Searching" />}
      <LoadError title="The search failed." loaded={found} />
      {others?.map((node) => {
        const caption = controls.appearance.captionOf(node);
        return (
          <Button
            key={node.id}
            variant="quiet"
            isSmall
            icon="plus"
            label={`Add ${caption}`}
            onClick={() => add(node.id)}
          >
            <Swatch element={node} appearance={controls.appearance} />
            <span class="truncate">{caption}</span>
          </Button>
        );
      })}
      <p class="muted" role="status">
        {hasMore && `More than ${MATCHES_MAX} nodes match. Type more to narrow the search.`}
        {!hasMore && others?.length === 0 && 'No other node matches.'}
      </p>
    </div>
  );
}
