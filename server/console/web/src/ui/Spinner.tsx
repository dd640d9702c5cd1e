import type { JSX } from 'preact';
import './Spinner.css';

/** Shows that something is loading. It appears after a short delay, so that a quick answer does not flicker. */
export function Spinner({ label }: { label: string }): JSX.Element {
  return (
    <span class="spinner" role="status">
      <span class="visually-hidden">{label}</span>
    </span>
  );
}
