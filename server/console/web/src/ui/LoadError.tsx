import type { JSX } from 'preact';
import { Button } from './Button';
import { Notice } from './Notice';
import type { Loaded } from './useLoad';

/** Shows why a load failed, if it did, and offers to repeat it. */
export function LoadError({
  title,
  loaded,
}: {
  title: string;
  loaded: Loaded<unknown>;
}): JSX.Element | null {
  if (!loaded.error) return null;
  const retry = (
    <Button isSmall onClick={loaded.retry}>
      Try again
    </Button>
  );
  return (
    <Notice kind="error" title={title} actions={retry}>
      {loaded.error.message}
    </Notice>
  );
}
