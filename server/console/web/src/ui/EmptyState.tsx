import type { ComponentChildren, JSX } from 'preact';
import { Icon, type IconName } from './Icon';
import './EmptyState.css';

interface EmptyStateProps {
  icon: IconName;
  title: string;
  children?: ComponentChildren;
}

/** Fills a view that has nothing to show, and says how to get something. */
export function EmptyState({ icon, title, children }: EmptyStateProps): JSX.Element {
  return (
    <div class="empty-state">
      <span class="empty-state-icon">
        <Icon name={icon} size={20} />
      </span>
      <strong>{title}</strong>
      {children && <div class="muted">{children}</div>}
    </div>
  );
}
