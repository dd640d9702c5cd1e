import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { HoldSign } from '../holds/HoldSign';
import { Icon } from '../ui/Icon';
import type { Appearance } from './appearance';
import type { SceneControls } from './controls';
import { MarkSign } from './MarkSign';
import { Swatch } from './Swatch';
import type { GraphElement, Scene } from './scene';
import './ElementList.css';

interface ElementListProps {
  scene: Scene;
  /** The elements to list, in their order. */
  elements: GraphElement[];
  /** The ids of the elements that a legal hold names. */
  held: Set<string>;
  controls: SceneControls;
}

const KEY_ALIASES: Record<string, string> = { Backspace: 'Delete', P: 'p' };

/** The caption of a node, or those of the two nodes of a relationship. */
export function titleOf(element: GraphElement, scene: Scene, appearance: Appearance): string {
  if (element.kind === 'node') return appearance.captionOf(element);
  const caption = (id: string): string => {
    const node = scene.elements.get(id);
    return node ? appearance.captionOf(node) : id;
  };
  return `${caption(element.start)} → ${caption(element.end)}`;
}

/** The elements of the canvas as a list, for keyboards and screen readers. */
export function ElementList({ scene, elements, held, controls }: ElementListProps): JSX.Element {
  const { appearance, layout, selectedId } = controls;
  const list = useRef<HTMLDivElement>(null);
  const index = elements.findIndex(({ id }) => id === selectedId);

  useEffect(() => {
    const box = list.current;
    const row = box?.children[index];
    if (!box || !(row instanceof HTMLElement)) return;
    // scrollIntoView would also scroll the page.
    const topMin = row.offsetTop + row.offsetHeight - box.clientHeight;
    box.scrollTop = Math.max(topMin, Math.min(box.scrollTop, row.offsetTop));
  }, [index]);

  function onKeyDown(event: KeyboardEvent): void {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const selected = elements[index];
    const node = selected?.kind === 'node' ? selected : undefined;
    const moveTo = (target: number): void =>
      controls.select(elements[Math.max(0, Math.min(target, elements.length - 1))]?.id);
    const actions: Record<string, () => void> = {
      ArrowDown: () => moveTo(index + 1),
      ArrowUp: () => moveTo(index - 1),
      PageDown: () => moveTo(index + 10),
      PageUp: () => moveTo(index - 10),
      Home: () => moveTo(0),
      End: () => moveTo(elements.length),
      Escape: () => controls.select(undefined),
      Enter: () => node && controls.expand(node.id),
      p: () => node && controls.setPinned(node.id, !layout.pinned.has(node.id)),
      Delete: () => selected && controls.takeStep({ kind: 'hide', id: selected.id }),
    };
    const action = actions[KEY_ALIASES[event.key] ?? event.key];
    if (!action) return;
    event.preventDefault();
    action();
  }

  return (
    <>
      <div
        class="element-list"
        ref={list}
        role="listbox"
        tabIndex={0}
        aria-label="Elements"
        aria-describedby="element-list-keys"
        aria-activedescendant={index < 0 ? undefined : `element-${selectedId}`}
        onKeyDown={onKeyDown}
      >
        {elements.map((element) => {
          const { id } = element;
          const mark = scene.marks.get(id);
          const title = titleOf(element, scene, appearance);
          const kind = element.kind === 'node' ? element.labels.join(', ') : element.type;
          const isPinned = layout.pinned.has(id);
          const unseen = [
            element.kind === 'node' && kind,
            mark,
            isPinned && 'pinned',
            held.has(id) && 'under a legal hold',
          ];
          return (
            // biome-ignore lint/a11y/useKeyWithClickEvents lint/a11y/useFocusableInteractive: The list has the focus and handles the keys.
            <div
              key={id}
              id={`element-${id}`}
              role="option"
              data-id={id}
              data-mark={mark}
              aria-selected={id === selectedId}
              title={`${title} (${kind || 'no label'})`}
              onClick={() => controls.select(id)}
              onDblClick={() => element.kind === 'node' && controls.expand(id)}
            >
              {element.kind === 'node' ? (
                <Swatch element={element} appearance={appearance} />
              ) : (
                <span class="element-list-type truncate">{kind}</span>
              )}
              <span class="element-list-title truncate">{title}</span>
              {isPinned && <Icon name="pin" size={12} />}
              {held.has(id) && <HoldSign />}
              {mark && <MarkSign mark={mark} />}
              <span class="visually-hidden">{unseen.filter(Boolean).join(', ')}</span>
            </div>
          );
        })}
      </div>
      <p id="element-list-keys" class="element-list-keys muted">
        <kbd>Enter</kbd> expands, <kbd>P</kbd> pins, <kbd>Del</kbd> hides, and <kbd>Esc</kbd> clears
        the selection.
      </p>
    </>
  );
}
