import { useState } from 'preact/hooks';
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
  return {
    isPending: state.isPending,
    error: state.error,
    perform(work) {
      if (state.isPending) return;
      setState({ isPending: true });
      work().then(
        () => setState({ isPending: false }),
        (cause: unknown) => setState({ isPending: false, error: toApiError(cause).message }),
      );
    },
  };
}
