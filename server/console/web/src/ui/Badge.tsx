import type { ComponentChildren, JSX } from 'preact';
import './Badge.css';

export type Tone = 'neutral' | 'accent' | 'past' | 'success' | 'warning' | 'danger';

export function Badge({
  tone = 'neutral',
  children,
}: {
  tone?: Tone;
  children: ComponentChildren;
}): JSX.Element {
  return <span class={`badge badge-${tone}`}>{children}</span>;
}
