import type { JSX } from 'preact';
import { Icon } from '../ui/Icon';
import type { Appearance } from './appearance';
import type { GraphElement } from './scene';
import './Swatch.css';

export function Dot({ color }: { color: string }): JSX.Element {
  return <span class="dot" style={{ background: color }} />;
}

/** A dot in the colour of a node, or an arrow for a relationship. */
export function Swatch({
  element,
  appearance,
}: {
  element: GraphElement;
  appearance: Appearance;
}): JSX.Element {
  return element.kind === 'node' ? (
    <Dot color={appearance.colorOf(element)} />
  ) : (
    <Icon name="arrowRight" size={12} />
  );
}
