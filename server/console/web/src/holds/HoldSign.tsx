import type { JSX } from 'preact';
import { Icon } from '../ui/Icon';
import './HoldSign.css';

/** The sign of a held element. The text around it must name the hold for screen readers. */
export function HoldSign(): JSX.Element {
  return (
    <span class="hold-sign" title="under a legal hold" aria-hidden="true">
      <Icon name="lock" size={12} />
    </span>
  );
}
