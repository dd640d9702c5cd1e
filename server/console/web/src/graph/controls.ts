import type { Appearance } from './appearance';
import type { Layout } from './layout';
import type { Step } from './scene';

/** What the views of a scene share, and what they can do to it. */
export interface SceneControls {
  appearance: Appearance;
  layout: Layout;
  selectedId: string | undefined;
  steps: Step[];
  select(id: string | undefined): void;
  /** Shows the first relationships of a node, or more of them if it is expanded already. */
  expand(id: string): void;
  takeStep(step: Step): void;
  undo(): void;
  setPinned(id: string, isPinned: boolean): void;
}
