import type { ComponentChildren, JSX } from 'preact';
import './Field.css';

/** A label above the one control that it contains. */
export function Field({
  label,
  children,
}: {
  label: string;
  children: ComponentChildren;
}): JSX.Element {
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: The control is among the children.
    <label class="field">
      <span>{label}</span>
      {children}
    </label>
  );
}
