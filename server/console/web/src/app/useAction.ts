import { useRef, useState } from 'preact/hooks';
import { toApiError } from '../api/errors';

export interface Action {
  isPending: boolean;
  /** The message of the last failure. */
  error: string | undefined;
  /** Does nothing while an earlier call is pending. */
  perform(work: () => Promise<void>): void;
}

export function useAction(): Action {
  const [state, setState] = useState<{ isPending: boolean; error?: string }>({ isPending: false });
  // The state changes only with the next rendering, which a second call may precede.
  const isPending = useRef(false);
  return {
    isPending: state.isPending,
    error: state.error,
    perform(work) {
      if (isPending.current) return;
      isPending.current = true;
      setState({ isPending: true });
      work()
        .then(
          () => setState({ isPending: false }),
          (cause: unknown) => setState({ isPending: false, error: toApiError(cause).message }),
        )
        .finally(() => {
          isPending.current = false;
        });
    },
  };
}
