import type { ComponentChildren, ComponentProps, JSX } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { Button } from './Button';
import './Dropdown.css';

interface DropdownProps {
  button: ComponentProps<typeof Button>;
  /** The content of the open panel. `close` also gives the focus back to the button. */
  children: (close: () => void) => ComponentChildren;
}

/** A button that opens a panel below it. Escape, a click elsewhere and leaving by Tab close it. */
export function Dropdown({ button, children }: DropdownProps): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const root = useRef<HTMLDivElement>(null);
  const id = useId();

  useEffect(() => {
    if (!isOpen) return;
    const controller = new AbortController();
    const options = { signal: controller.signal };
    const closeIfOutside = ({ target }: Event): void => {
      if (!root.current?.contains(target as Node)) setOpen(false);
    };
    document.addEventListener('pointerdown', closeIfOutside, options);
    document.addEventListener('focusin', closeIfOutside, options);
    return () => controller.abort();
  }, [isOpen]);

  function close(): void {
    setOpen(false);
    root.current?.querySelector('button')?.focus();
  }

  function onKeyDown(event: KeyboardEvent): void {
    if (!isOpen) return;
    if (event.key === 'Escape') {
      event.stopPropagation();
      close();
    } else if (event.key === 'ArrowDown' || event.key === 'ArrowUp') {
      event.preventDefault();
      const stops = Array.from(root.current?.querySelectorAll<HTMLElement>('button, input') ?? []);
      const next = stops.indexOf(event.target as HTMLElement) + (event.key === 'ArrowUp' ? -1 : 1);
      stops.at(next % stops.length)?.focus();
    }
  }

  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: The keys come from the controls inside.
    <div class="dropdown" ref={root} onKeyDown={onKeyDown}>
      <Button
        {...button}
        aria-expanded={isOpen}
        aria-controls={isOpen ? id : undefined}
        onClick={() => setOpen(!isOpen)}
      />
      {isOpen && (
        <div class="dropdown-panel" id={id}>
          {children(close)}
        </div>
      )}
    </div>
  );
}
