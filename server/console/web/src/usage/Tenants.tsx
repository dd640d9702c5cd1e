import type { JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { text } from '../overview/cells';
import { PanelCard, PanelFrame, PanelTable } from '../overview/PanelCard';
import type { Column, Row } from '../overview/panel';
import { Badge, type Tone } from '../ui/Badge';
import { formatAmount } from '../ui/format';
import { type By, capitalise, type Movement, type Period, spanBefore } from './movements';
import { daysPanel } from './panels';

/** The panels of this page ask only `system`. */
export const NO_GRAPHS: string[] = [];

const TONES: Record<string, Tone> = {
  new: 'success',
  expansion: 'success',
  reactivation: 'success',
  contraction: 'warning',
  churn: 'danger',
};

interface TenantsProps {
  by: By;
  period: Period;
  movement: Movement | undefined;
  loadedAt: Date;
}

const change = (row: Row): number => Number(row.after) - Number(row.before);

function signed(amount: number): string {
  return `${amount > 0 ? '+' : ''}${formatAmount(amount).replace('-', '−')}`;
}

/** The tenants of a period, those that moved most first, and the days of the one that is chosen. */
export function Tenants({ by, period, movement, loadedAt }: TenantsProps): JSX.Element {
  const [tenant, setTenant] = useState<string>();
  const host = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    host.current?.lastElementChild?.scrollIntoView({ block: 'center' });
  }, [tenant]);

  const { span } = period;
  const days = useMemo(
    () => (tenant === undefined ? undefined : daysPanel(tenant, span, spanBefore(by, span).from)),
    [tenant, by, span.from],
  );
  const rows = period.tenants
    .filter((row) => movement === undefined || row.movement === movement)
    .sort((one, other) => Math.abs(change(other)) - Math.abs(change(one)));
  const columns: Column[] = [
    {
      title: 'Tenant',
      kind: 'text',
      cell: (row) => (
        <button
          type="button"
          class="usage-link"
          aria-pressed={row.tenant === tenant}
          onClick={() => setTenant(text(row.tenant))}
        >
          {text(row.tenant)}
        </button>
      ),
    },
    {
      title: 'Movement',
      cell: (row) => <Badge tone={TONES[text(row.movement)]}>{text(row.movement)}</Badge>,
    },
    { title: 'Before', kind: 'number', cell: (row) => formatAmount(Number(row.before)) },
    { title: 'After', kind: 'number', cell: (row) => formatAmount(Number(row.after)) },
    { title: 'Change', kind: 'number', cell: (row) => signed(change(row)) },
  ];
  const title = `${movement ? capitalise(movement) : 'Tenants'}, ${period.title}`;
  return (
    <div class="usage-tenants" ref={host}>
      <PanelFrame title={title} icon="user" count={rows.length}>
        {rows.length > 0 ? (
          <PanelTable title={title} columns={columns} rows={rows} />
        ) : (
          <p class="overview-message muted">There is no such tenant in this period.</p>
        )}
      </PanelFrame>
      {days && <PanelCard key={tenant} panel={days} graphs={NO_GRAPHS} loadedAt={loadedAt} />}
    </div>
  );
}
