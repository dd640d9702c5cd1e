import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { Brand, ThemeButton } from './Header';
import './Gate.css';

/** The frame of the pages that come before the console. */
export function Gate({
  title,
  children,
}: {
  title: string;
  children: ComponentChildren;
}): JSX.Element {
  return (
    <main class="gate">
      <div class="gate-brand">
        <Brand />
      </div>
      <div class="gate-card card">
        <h1>{title}</h1>
        {children}
      </div>
      <div class="gate-theme">
        <ThemeButton />
      </div>
    </main>
  );
}

interface GateFormProps {
  /** Receives a function that returns the text of the field with a name. */
  onSubmit: (field: (name: string) => string) => void;
  children: ComponentChildren;
}

/** A form that puts the focus into its first field. */
export function GateForm({ onSubmit, children }: GateFormProps): JSX.Element {
  const form = useRef<HTMLFormElement>(null);
  useLayoutEffect(() => {
    // The arrow keys of a tab list must keep working when they exchange the form.
    if (document.activeElement?.role !== 'tab') form.current?.querySelector('input')?.focus();
  }, []);
  return (
    <form
      ref={form}
      onSubmit={(event) => {
        event.preventDefault();
        const data = new FormData(event.currentTarget);
        onSubmit((name) => String(data.get(name) ?? ''));
      }}
    >
      {children}
    </form>
  );
}
