import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { isForbidden, toApiError } from '../api/errors';
import { requireRights } from '../api/rights';
import { Badge } from '../ui/Badge';
import { Button } from '../ui/Button';
import { formatCount } from '../ui/format';
import { Icon, type IconName } from '../ui/Icon';
import { Notice } from '../ui/Notice';
import { Spinner } from '../ui/Spinner';
import { type Column, type Panel, type PanelData, type Row, Source } from './panel';
import './PanelCard.css';

const ROWS_PER_PAGE = 10;

interface PanelCardProps {
  panel: Panel;
  graphs: string[];
  /** The panel loads again whenever this changes. */
  loadedAt: Date;
}

export function PanelCard({ panel, graphs, loadedAt }: PanelCardProps): JSX.Element {
  const [outcome, setOutcome] = useState<{ of: Date; data?: PanelData; error?: unknown }>();

  useEffect(() => {
    const controller = new AbortController();
    const { signal } = controller;
    requireRights(panel.needs ? [panel.needs] : [])
      .then(() => panel.load(new Source(graphs, signal)))
      .then(
        (data) => signal.aborted || setOutcome({ of: loadedAt, data }),
        (error: unknown) => signal.aborted || setOutcome({ of: loadedAt, error }),
      );
    return () => controller.abort();
  }, [panel, graphs, loadedAt]);

  const isLoading = outcome?.of !== loadedAt;
  const { data, error } = outcome ?? {};
  return (
    <PanelFrame
      title={panel.title}
      icon={panel.icon}
      count={data?.rows.length}
      isLoading={isLoading}
      notes={data?.notes}
    >
      {isForbidden(error) && <p class="overview-message muted">{panel.forbidden}</p>}
      {error !== undefined && !isForbidden(error) && (
        <div class="overview-message">
          <Notice kind="error">{toApiError(error).message}</Notice>
        </div>
      )}
      {data?.lead && <p class="overview-message">{data.lead}</p>}
      {data?.rows.length === 0 && <p class="overview-message muted">{data.empty ?? panel.empty}</p>}
      {data && data.rows.length > 0 && (
        <PanelTable
          title={panel.title}
          columns={panel.columns}
          rowsAtFirst={panel.rowsAtFirst}
          rows={data.rows}
        />
      )}
    </PanelFrame>
  );
}

interface PanelFrameProps {
  title: string;
  icon: IconName;
  count?: number;
  isLoading?: boolean;
  /** Sentences at the foot. */
  notes?: string[];
  children: ComponentChildren;
}

/** The card of a panel, also for content that its page has loaded. */
export function PanelFrame({
  title,
  icon,
  count = 0,
  isLoading = false,
  notes = [],
  children,
}: PanelFrameProps): JSX.Element {
  return (
    <section class="card overview-panel" aria-label={title} aria-busy={isLoading}>
      <header>
        <Icon name={icon} />
        <h2>{title}</h2>
        {count > 0 && <Badge>{formatCount(count)}</Badge>}
        {isLoading && <Spinner label={`Loading ${title.toLowerCase()}`} />}
      </header>
      {children}
      {notes.length > 0 && (
        <footer class="muted">
          {notes.map((note) => (
            <p key={note}>{note}</p>
          ))}
        </footer>
      )}
    </section>
  );
}

interface PanelTableProps {
  title: string;
  columns: Column[];
  rows: Row[];
  rowsAtFirst?: number;
}

export function PanelTable({
  title,
  columns: offered,
  rows,
  rowsAtFirst = ROWS_PER_PAGE,
}: PanelTableProps): JSX.Element {
  const [isExpanded, setExpanded] = useState(false);
  const shown = isExpanded ? rows : rows.slice(0, rowsAtFirst);
  const columns = offered.filter((column) => shown.some((row) => column.cell(row)));
  return (
    <>
      <div class="overview-scroller">
        <table class="overview-table" aria-label={title}>
          <thead>
            <tr>
              {columns.map(({ title, kind }) => (
                <th key={title} scope="col" data-kind={kind}>
                  {title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map((row, index) => (
              <tr key={index}>
                {columns.map(({ title, kind, cell }) => (
                  <td key={title} data-kind={kind} data-title={title}>
                    {cell(row) || null}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length > rowsAtFirst && (
        <div class="overview-more">
          <Button
            variant="quiet"
            isSmall
            aria-expanded={isExpanded}
            onClick={() => setExpanded(!isExpanded)}
          >
            {isExpanded ? `Show the first ${rowsAtFirst}` : `Show all ${formatCount(rows.length)}`}
          </Button>
        </div>
      )}
    </>
  );
}
