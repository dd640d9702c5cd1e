import type { JSX } from 'preact';
import { useCallback, useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { AccessPage } from '../access/AccessPage';
import { listGraphs } from '../api/graphs';
import type { Session } from '../api/session';
import { Layout } from '../graph/layout';
import { Overview } from '../overview/Overview';
import { EmptyState } from '../ui/EmptyState';
import { LoadError } from '../ui/LoadError';
import { Notice } from '../ui/Notice';
import { useLoad } from '../ui/useLoad';
import { UsagePage } from '../usage/UsagePage';
import { ViewsPage } from '../views/ViewsPage';
import { openGraph, readAddress } from './address';
import { writeDraft } from './draft';
import { Explore } from './Explore';
import { Header } from './Header';
import { useAction } from './useAction';
import './Workspace.css';

interface WorkspaceProps {
  session: Session;
  onLogOut: () => Promise<void>;
}

/** The console of a user who is logged in. Each visit to an address starts a new exploration. */
export function Workspace({ session, onLogOut }: WorkspaceProps): JSX.Element {
  const [visit, setVisit] = useState(() => ({ number: 0, address: readAddress() }));
  const [page, setPage] = useState(visit.address.page);
  const [writeCount, setWriteCount] = useState(0);
  const loggingOut = useAction();
  // A statement may have created or dropped a graph.
  const graphs = useLoad(useCallback(() => listGraphs(), [writeCount]));
  const firstGraph = useRef<string | undefined>(undefined);
  firstGraph.current ??= graphs.value?.[0];
  const graph = visit.address.graph ?? firstGraph.current;
  // Element ids, and so positions, belong to one graph.
  const layout = useMemo(() => new Layout(), [graph]);

  const followAddress = useCallback((): void => {
    const address = readAddress();
    setVisit(({ number }) => ({ number: number + 1, address }));
    setPage(address.page);
  }, []);
  useEffect(() => {
    addEventListener('popstate', followAddress);
    return () => removeEventListener('popstate', followAddress);
  }, [followAddress]);

  useEffect(() => {
    document.title = graph === undefined ? 'Retrograph' : `${graph} · Retrograph`;
  }, [graph]);

  function chooseGraph(name: string): void {
    if (name === graph) writeDraft(undefined);
    openGraph(name);
    followAddress();
  }

  return (
    <>
      <Header
        session={session}
        graphs={graphs.value ?? []}
        graph={graph}
        page={page}
        onGraph={chooseGraph}
        onPage={setPage}
        onLogOut={() => loggingOut.perform(onLogOut)}
      />
      {loggingOut.error && (
        <Notice kind="error" title="You are still logged in.">
          {loggingOut.error}
        </Notice>
      )}
      <LoadError title="The graphs cannot be listed." loaded={graphs} />
      {graph !== undefined && (
        <Explore
          key={`${visit.number} ${graph}`}
          graph={graph}
          user={session.user}
          page={page}
          initial={visit.address}
          layout={layout}
          writeCount={writeCount}
          onWrite={() => setWriteCount((count) => count + 1)}
        />
      )}
      {graph === undefined && graphs.value && (page === 'explore' || page === 'views') && (
        <main class="workspace-page">
          <EmptyState icon="database" title="There is no graph that you can read">
            An administrator can create one, or give you a role.
          </EmptyState>
        </main>
      )}
      {graph !== undefined && page === 'views' && (
        <main class="workspace-page">
          <ViewsPage key={graph} graph={graph} />
        </main>
      )}
      {page === 'overview' && graphs.value && (
        <main class="workspace-page">
          <Overview graphs={graphs.value} />
        </main>
      )}
      {page === 'access' && (
        <main class="workspace-page">
          {session.loginRequired ? <AccessPage user={session.user} /> : <NoLogins />}
        </main>
      )}
      {page === 'usage' && (
        <main class="workspace-page">{session.loginRequired ? <UsagePage /> : <NoLogins />}</main>
      )}
    </>
  );
}

function NoLogins(): JSX.Element {
  return (
    <EmptyState icon="shield" title="This server has no logins">
      Rules of access and the usage of tenants need a server that runs without --no-auth.
    </EmptyState>
  );
}
