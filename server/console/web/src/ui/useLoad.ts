import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type ApiError, toApiError } from '../api/errors';

export type Loader<T> = (signal: AbortSignal) => Promise<T>;

export interface Loaded<T> {
  /** While a load is under way, this is still the value of the load before it. */
  value: T | undefined;
  /** The value of the last load that succeeded, even if a later one has failed. */
  lastValue: T | undefined;
  error: ApiError | undefined;
  isLoading: boolean;
  retry: () => void;
}

interface Outcome<T> {
  load: Loader<T>;
  attempt: number;
  value?: T;
  error?: ApiError;
}

/** Calls `load` whenever it is another function, so it must be memoized. The call before it is cancelled. */
export function useLoad<T>(load: Loader<T>): Loaded<T> {
  const [outcome, setOutcome] = useState<Outcome<T>>();
  const [attempt, setAttempt] = useState(0);
  const lastValue = useRef<T | undefined>(undefined);
  if (outcome && !outcome.error) lastValue.current = outcome.value;

  useLayoutEffect(() => {
    const controller = new AbortController();
    const finish = (part: { value: T } | { error: ApiError }): void => {
      if (!controller.signal.aborted) setOutcome({ load, attempt, ...part });
    };
    load(controller.signal).then(
      (value) => finish({ value }),
      (cause: unknown) => finish({ error: toApiError(cause) }),
    );
    return () => controller.abort();
  }, [load, attempt]);

  const isLoading = outcome?.load !== load || outcome.attempt !== attempt;
  return {
    value: outcome?.value,
    lastValue: lastValue.current,
    error: isLoading ? undefined : outcome?.error,
    isLoading,
    retry: () => setAttempt(attempt + 1),
  };
}
