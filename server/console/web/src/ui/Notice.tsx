import type { ComponentChildren, JSX } from 'preact';
import { Icon } from './Icon';
import './Notice.css';

const ICONS = {
  info: 'info',
  success: 'check',
  warning: 'alert',
  error: 'error',
  hold: 'lock',
} as const;

interface NoticeProps {
  kind?: keyof typeof ICONS;
  title?: string;
  /** Buttons that follow the text. */
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

/** A message in a tinted box. Screen readers announce an error at once, and other kinds when they are idle. */
export function Notice({ kind = 'info', title, actions, children }: NoticeProps): JSX.Element {
  return (
    <div class={`notice notice-${kind}`} role={kind === 'error' ? 'alert' : 'status'}>
      <Icon name={ICONS[kind]} />
      <div class="notice-text">
        {title && <strong>{title}</strong>}
        {children}
      </div>
      {actions && <div class="notice-actions">{actions}</div>}
    </div>
  );
}
