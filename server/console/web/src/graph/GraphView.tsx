import type { JSX, RefObject } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { formatValue } from '../api/values';
import { type Hold, holdsOn } from '../holds/holds';
import { Button } from '../ui/Button';
import { EmptyState } from '../ui/EmptyState';
import { countOf } from '../ui/format';
import { useTheme } from '../ui/theme';
import type { SceneControls } from './controls';
import { Drawing } from './drawing';
import { ElementList, titleOf } from './ElementList';
import { GraphSearch } from './GraphSearch';
import { Legend } from './Legend';
import type { Reader } from './reader';
import { type GraphElement, nodesOf, relationshipsOf, type Scene } from './scene';
import './GraphView.css';

interface GraphViewProps {
  scene: Scene;
  /** Identifies the query. When it changes, the whole picture is brought into view. */
  source: unknown;
  reader: Reader;
  holds: Hold[];
  controls: SceneControls;
  /** Receives the drawing, from which a picture can be saved. */
  drawing: RefObject<Drawing | undefined>;
}

const ZOOM_STEP = 1.4;
const collator = new Intl.Collator('en', { numeric: true });

function contains(element: GraphElement, text: string): boolean {
  const names = element.kind === 'node' ? element.labels : [element.type];
  const values = [...element.properties.values()].map(formatValue);
  return [element.id, ...names, ...values].some((each) => each.toLowerCase().includes(text));
}

export function GraphView({
  scene,
  source,
  reader,
  holds,
  controls,
  drawing,
}: GraphViewProps): JSX.Element {
  const { appearance, layout, selectedId, steps } = controls;
  const canvas = useRef<HTMLDivElement>(null);
  const [search, setSearch] = useState('');
  // On a narrow screen, the list would push the slider out of sight.
  const [isListShown, setIsListShown] = useState(() => !matchMedia('(max-width: 860px)').matches);
  const theme = useTheme();
  const latest = useRef(controls);
  latest.current = controls;

  const held = useMemo(
    () => new Set([...scene.elements.keys()].filter((id) => holdsOn(holds, id).length > 0)),
    [scene, holds],
  );

  const text = search.trim().toLowerCase();
  const listed = useMemo(() => {
    const sorted = (elements: GraphElement[]): GraphElement[] =>
      elements
        .filter((element) => !text || contains(element, text))
        .map((element) => ({ element, title: titleOf(element, scene, appearance) }))
        .sort((a, b) => collator.compare(a.title, b.title))
        .map(({ element }) => element);
    const all = [...sorted(nodesOf(scene)), ...sorted(relationshipsOf(scene))];
    return all.sort((a, b) => Number(scene.marks.has(b.id)) - Number(scene.marks.has(a.id)));
  }, [scene, appearance, text]);

  useLayoutEffect(() => {
    if (!canvas.current) return;
    const created = new Drawing(canvas.current, layout, {
      onSelect: (id) => latest.current.select(id),
      onExpand: (id) => latest.current.expand(id),
      onDrop: (id) => latest.current.setPinned(id, true),
    });
    drawing.current = created;
    return () => {
      drawing.current = undefined;
      created.destroy();
    };
  }, [layout, drawing]);

  const drawnSource = useRef<unknown>(undefined);
  // The drawing reads the pins from the layout.
  useLayoutEffect(() => {
    const isNewQuery = drawnSource.current !== source;
    drawnSource.current = source;
    if (isNewQuery) layout.release();
    drawing.current?.show({
      scene,
      appearance,
      selectedId,
      held,
      matches: text ? new Set(listed.map(({ id }) => id)) : undefined,
    });
    if (isNewQuery) drawing.current?.fit();
  }, [scene, source, appearance, selectedId, held, listed, layout.pinned.size]);

  const isSelectionDrawn = selectedId !== undefined && scene.elements.has(selectedId);
  useEffect(() => {
    if (isSelectionDrawn) drawing.current?.reveal(selectedId);
  }, [drawing, selectedId, isSelectionDrawn]);

  const drawnTheme = useRef(theme);
  useEffect(() => {
    if (drawnTheme.current !== theme) drawing.current?.restyle();
    drawnTheme.current = theme;
  }, [drawing, theme]);

  // The rows are built only when they change, and not for every move of the slider's thumb.
  const list = useMemo(
    () => <ElementList scene={scene} elements={listed} held={held} controls={controls} />,
    [scene, listed, held, controls],
  );
  const nodeCount = nodesOf(scene).length;
  const size = `${countOf(nodeCount, 'node')}, ${countOf(scene.elements.size - nodeCount, 'relationship')}`;
  return (
    <div class="graph-view">
      <div class="graph-index" hidden={!isListShown}>
        <input
          type="search"
          aria-label="Search"
          placeholder="Search"
          value={search}
          onInput={(event) => setSearch(event.currentTarget.value)}
          onKeyDown={(event) => event.key === 'Enter' && controls.select(listed[0]?.id)}
        />
        <p class="graph-size muted" role="status">
          {text ? `${countOf(listed.length, 'element')} found` : size}
        </p>
        {listed.length > 0 && list}
        {text && (
          <GraphSearch
            key={text}
            text={search.trim()}
            reader={reader}
            scene={scene}
            controls={controls}
          />
        )}
      </div>
      <div class="graph-stage">
        <div class="graph-surface">
          <div class="graph-canvas" ref={canvas} role="img" aria-label={`A drawing of ${size}`} />
          {scene.elements.size === 0 && (
            <EmptyState icon="graph" title="Nothing to draw">
              The query returns no nodes or relationships at this moment.
            </EmptyState>
          )}
          <div class="graph-tools graph-tools-scene">
            <Button
              variant="quiet"
              isSmall
              icon="list"
              label={isListShown ? 'Hide the list of elements' : 'Show the list of elements'}
              onClick={() => setIsListShown(!isListShown)}
            />
            <Button
              variant="quiet"
              isSmall
              icon="undo"
              label="Undo"
              aria-disabled={steps.length === 0}
              onClick={controls.undo}
            />
            <Button
              variant="quiet"
              isSmall
              icon="graph"
              label="Add the relationships between these nodes"
              onClick={() => controls.takeStep({ kind: 'connect' })}
            />
            <Button
              variant="quiet"
              isSmall
              icon="refresh"
              label="Arrange the nodes that are not pinned"
              onClick={() => drawing.current?.arrange(scene)}
            />
          </div>
          <div class="graph-tools graph-tools-zoom">
            <Button
              variant="quiet"
              isSmall
              icon="plus"
              label="Zoom in"
              onClick={() => drawing.current?.zoomBy(ZOOM_STEP)}
            />
            <Button
              variant="quiet"
              isSmall
              icon="minus"
              label="Zoom out"
              onClick={() => drawing.current?.zoomBy(1 / ZOOM_STEP)}
            />
            <Button
              variant="quiet"
              isSmall
              icon="fit"
              label="Show the whole picture"
              onClick={() => drawing.current?.fit()}
            />
          </div>
        </div>
        <Legend scene={scene} heldCount={held.size} appearance={appearance} />
      </div>
    </div>
  );
}
