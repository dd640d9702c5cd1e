import type { JSX } from 'preact';
import { Button } from '../ui/Button';
import { Notice } from '../ui/Notice';
import type { Runner } from './useRunner';

/** Says what became of a run that has no answer to show. */
export function RunNotice({ runner }: { runner: Runner }): JSX.Element | null {
  const { phase, outcome, checkAgain } = runner;
  if (phase === 'stopping')
    return <Notice>The server is being asked to stop the statement.</Notice>;
  if (phase === 'asking') {
    return (
      <Notice kind="warning" title="The answer to your statement was lost.">
        The console is finding out what became of it, and keeps trying until the server can tell.
      </Notice>
    );
  }
  if (outcome) {
    return (
      <Notice
        kind={outcome.state === 'undone' ? 'info' : 'warning'}
        title={outcome.title}
        actions={
          checkAgain && (
            <Button isSmall icon="refresh" onClick={checkAgain}>
              Check again
            </Button>
          )
        }
      >
        {outcome.text}
      </Notice>
    );
  }
  if (!runner.isRepeatIgnored) return null;
  return (
    <Notice title="The statement was not run a second time.">
      To repeat it, wait a second and run it again.
    </Notice>
  );
}
