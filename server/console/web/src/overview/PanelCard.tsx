import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { toApiError } from '../api/query';
import { Badge } from '../ui/Badge';
import { Button } from '../ui/Button';
import { formatCount } from '../ui/format';
import { Icon } from '../ui/Icon';
import { Notice } from '../ui/Notice';
import { Spinner } from '../ui/Spinner';
import { isForbidden, type Panel, type PanelData, type Row, Source } from './panel';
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
    panel.load(new Source(graphs, signal)).then(
      (data) => signal.aborted || setOutcome({ of: loadedAt, data }),
      (error: unknown) => signal.aborted || setOutcome({ of: loadedAt, error }),
    );
    return () => controller.abort();
  }, [panel, graphs, loadedAt]);

  const isLoading = outcome?.of !== loadedAt;
  const { data, error } = outcome ?? {};
  return (
    <section class="card overview-panel" aria-label={panel.title} aria-busy={isLoading}>
      <header>
        <Icon name={panel.icon} />
        <h2>{panel.title}</h2>
        {data && data.rows.length > 0 && <Badge>{formatCount(data.rows.length)}</Badge>}
        {isLoading && <Spinner label={`Loading ${panel.title.toLowerCase()}`} />}
      </header>
      {isForbidden(error) && <p class="overview-message muted">{panel.forbidden}</p>}
      {error !== undefined && !isForbidden(error) && (
        <div class="overview-message">
          <Notice kind="error">{toApiError(error).message}</Notice>
        </div>
      )}
      {data?.rows.length === 0 && <p class="overview-message muted">{data.empty ?? panel.empty}</p>}
      {data && data.rows.length > 0 && <PanelTable panel={panel} rows={data.rows} />}
      {data?.notes && data.notes.length > 0 && (
        <footer class="muted">
          {data.notes.map((note) => (
            <p key={note}>{note}</p>
          ))}
        </footer>
      )}
    </section>
  );
}

function PanelTable({ panel, rows }: { panel: Panel; rows: Row[] }): JSX.Element {
  const [isExpanded, setExpanded] = useState(false);
  const shown = isExpanded ? rows : rows.slice(0, ROWS_PER_PAGE);
  const columns = panel.columns.filter((column) => shown.some((row) => column.cell(row)));
  return (
    <>
      <div class="overview-scroller">
        <table class="overview-table" aria-label={panel.title}>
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
      {rows.length > ROWS_PER_PAGE && (
        <div class="overview-more">
          <Button
            variant="quiet"
            isSmall
            aria-expanded={isExpanded}
            onClick={() => setExpanded(!isExpanded)}
          >
            {isExpanded
              ? `Show the first ${ROWS_PER_PAGE}`
              : `Show all ${formatCount(rows.length)}`}
          </Button>
        </div>
      )}
    </>
  );
}
