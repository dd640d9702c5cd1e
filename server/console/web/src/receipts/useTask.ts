import { useEffect, useRef, useState } from 'preact/hooks';
import { toApiError } from '../api/query';

export interface Task {
  isRunning: boolean;
  /** Why the last run failed. */
  error: string | undefined;
  /** Starts work, and cancels the work that is still running. `onDone` is not called for cancelled work. */
  run<T>(work: (signal: AbortSignal) => Promise<T>, onDone: (outcome: T) => void): void;
}

/** The state of work that the user starts. The work is cancelled when the component goes away. */
export function useTask(): Task {
  const [state, setState] = useState<{ isRunning: boolean; error?: string }>({ isRunning: false });
  const running = useRef<AbortController | undefined>(undefined);
  useEffect(() => () => running.current?.abort(), []);

  async function run<T>(
    work: (signal: AbortSignal) => Promise<T>,
    onDone: (outcome: T) => void,
  ): Promise<void> {
    running.current?.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    setState({ isRunning: true });
    try {
      const outcome = await work(signal);
      if (signal.aborted) return;
      onDone(outcome);
      setState({ isRunning: false });
    } catch (error) {
      if (!signal.aborted) setState({ isRunning: false, error: toApiError(error).message });
    }
  }

  return { isRunning: state.isRunning, error: state.error, run };
}
