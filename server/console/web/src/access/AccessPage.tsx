import type { JSX } from 'preact';
import { useCallback } from 'preact/hooks';
import { isForbidden } from '../api/errors';
import { EmptyState } from '../ui/EmptyState';
import { LoadError } from '../ui/LoadError';
import { Spinner } from '../ui/Spinner';
import { useLoad } from '../ui/useLoad';
import { AccessForm } from './AccessForm';
import { exportRules } from './access';
import '../overview/Overview.css';
import './AccessPage.css';

/** The rules of access of the whole server as one file, with a preview of what a change would do. */
export function AccessPage({ user }: { user: string }): JSX.Element {
  const live = useLoad(useCallback((signal: AbortSignal) => exportRules(signal), []));
  if (isForbidden(live.error)) {
    return (
      <EmptyState icon="shield" title="This page is for administrators">
        To see and change the rules of access, you need the role admin.
      </EmptyState>
    );
  }
  return (
    <div class="overview access">
      <header>
        <h1>Access</h1>
        {live.isLoading && <Spinner label="Loading the rules" />}
      </header>
      <LoadError title="The rules cannot be loaded." loaded={live} />
      {live.value !== undefined && <AccessForm user={user} live={live.value} />}
    </div>
  );
}
