import { useMemo, useState } from 'preact/hooks';
import type { Appearance } from '../graph/appearance';
import type { SceneControls } from '../graph/controls';
import type { Layout } from '../graph/layout';
import { EXPANSION_SIZE, type Step } from '../graph/scene';
import type { Exploration } from './address';

/** Each further expansion of a node doubles its limit, up to this. */
const EXPANSION_SIZE_MAX = 3200;

/** Holds the selection and the user's steps. `clear` forgets both. */
export function useSceneControls(
  initial: Exploration,
  appearance: Appearance,
  layout: Layout,
): SceneControls & { clear(): void } {
  const [steps, setSteps] = useState(initial.steps);
  const [selectedId, select] = useState(initial.selectedId);
  const [pinCount, setPinCount] = useState(layout.pinned.size);

  // Views that show pins must be drawn again when they change.
  return useMemo(() => {
    const takeStep = (step: Step): void => {
      if (JSON.stringify(step) !== JSON.stringify(steps.at(-1))) setSteps([...steps, step]);
    };
    return {
      appearance,
      layout,
      selectedId,
      steps,
      select,
      takeStep,
      expand(id) {
        const limits = steps.map((step) =>
          step.kind === 'expand' && step.id === id ? step.limit * 2 : 0,
        );
        takeStep({
          kind: 'expand',
          id,
          limit: Math.min(EXPANSION_SIZE_MAX, Math.max(EXPANSION_SIZE, ...limits)),
        });
      },
      undo: () => setSteps(steps.slice(0, -1)),
      setPinned(id, isPinned) {
        if (isPinned) layout.pinned.add(id);
        else layout.pinned.delete(id);
        setPinCount(layout.pinned.size);
      },
      clear() {
        setSteps([]);
        select(undefined);
      },
    };
  }, [appearance, layout, selectedId, steps, pinCount]);
}
