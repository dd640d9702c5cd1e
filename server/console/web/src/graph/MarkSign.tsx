import type { JSX } from 'preact';
import type { Mark } from './scene';
import './MarkSign.css';

export const MARK_SIGNS: Record<Mark, string> = { added: '+', removed: '−', changed: 'Δ' };

/** The sign of a mark. The text around it must name the mark for screen readers. */
export function MarkSign({ mark }: { mark: Mark }): JSX.Element {
  return (
    <span class={`mark-sign mark-sign-${mark}`} title={mark} aria-hidden="true">
      {MARK_SIGNS[mark]}
    </span>
  );
}
