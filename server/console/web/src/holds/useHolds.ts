import { useCallback, useMemo } from 'preact/hooks';
import { type Loaded, useLoad } from '../ui/useLoad';
import { type Hold, HoldLoader } from './holds';

/** The holds of a graph. They are read again whenever `revision` changes. */
export function useHolds(graph: string, revision: unknown): Loaded<Hold[]> {
  const loader = useMemo(() => new HoldLoader(graph), [graph]);
  return useLoad(useCallback((signal: AbortSignal) => loader.load(signal), [loader, revision]));
}
