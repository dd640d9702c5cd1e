import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../ui/Button';
import { PanelCard } from './PanelCard';
import type { Panel } from './panel';
import { approvals } from './panels/approvals';
import { backups } from './panels/backups';
import { budgets } from './panels/budgets';
import { cold } from './panels/cold';
import { graphs as graphsPanel } from './panels/graphs';
import { jobs } from './panels/jobs';
import { members } from './panels/members';
import { policies } from './panels/policies';
import './Overview.css';

const PANELS: Panel[] = [members, graphsPanel, jobs, backups, cold, policies, budgets, approvals];

/** The state of the server, as far as the user may see it. Each panel loads and fails by itself. */
export function Overview({ graphs }: { graphs: string[] }): JSX.Element {
  const [loadedAt, setLoadedAt] = useState(() => new Date());
  return (
    <div class="overview">
      <header>
        <h1>Overview</h1>
        <span class="muted">As of {loadedAt.toISOString().slice(11, 19)} UTC</span>
        <Button icon="refresh" onClick={() => setLoadedAt(new Date())}>
          Refresh
        </Button>
      </header>
      {PANELS.map((panel) => (
        <PanelCard key={panel.title} panel={panel} graphs={graphs} loadedAt={loadedAt} />
      ))}
    </div>
  );
}
