// The tables of the page of usage that load by themselves.
import { bytes, count, epochOf, name, text, time } from '../overview/cells';
import { type Column, type Panel, type Row, rowOf } from '../overview/panel';
import { Badge } from '../ui/Badge';
import { formatAmount, formatCount } from '../ui/format';
import type { Span } from './movements';

const FORECAST_DAYS = 14;
const FORBIDDEN = 'Usage is shown to administrators, and to auditors for their own tenant.';

/** The days of two months. */
const DAYS_AT_FIRST = 62;

export function daysPanel(tenant: string, span: Span, comparedFrom: string): Panel {
  const figure = (title: string, field: string): Column => ({
    title,
    kind: 'number',
    cell: (row) => count(row[field]),
  });
  const isEarlier = (row: Row): boolean => epochOf(row.start) < Date.parse(span.from);
  return {
    title: `Days of ${tenant}`,
    icon: 'clock',
    rowsAtFirst: DAYS_AT_FIRST,
    columns: [
      {
        title: 'Day',
        cell: (row) => (
          <span>
            {time(row.start).slice(0, 10)} {isEarlier(row) && <Badge>period before</Badge>}
          </span>
        ),
      },
      { title: 'Request units', kind: 'number', cell: (row) => formatAmount(Number(row.units)) },
      figure('Queries', 'queries'),
      figure('Failed', 'failed'),
      figure('Rejected', 'rejected'),
      figure('Denied', 'denied'),
      {
        title: 'Waited',
        kind: 'number',
        cell: (row) => `${formatCount(Math.round(Number(row.waitedSeconds)))} s`,
      },
      figure('PSI runs', 'psiRuns'),
      { title: 'Stored', kind: 'number', cell: (row) => bytes(row.bytes) },
    ],
    empty: 'Nothing is recorded of this tenant in this period.',
    forbidden: FORBIDDEN,
    async load(source) {
      const parameters = { from: comparedFrom, to: span.to, tenant };
      const rows = await source.ask(
        "CALL usage.totals($from, $to, 'day', $tenant)",
        ['audit'],
        'system',
        parameters,
      );
      return { rows: rows.reverse() };
    },
  };
}

function length(row: Row): string {
  const seconds = (epochOf(row.to) - epochOf(row.from)) / 1000;
  const [size, unit] = seconds < 120 ? [1, 's'] : seconds < 7200 ? [60, 'min'] : [3600, 'h'];
  return `${formatCount(Math.ceil(seconds / size))} ${unit}`;
}

export function gapsPanel(span: Span): Panel {
  return {
    title: 'Gaps in the record',
    icon: 'alert',
    columns: [
      { title: 'Member', cell: (row) => name(row.member) },
      { title: 'From', cell: (row) => time(row.from) },
      { title: 'To', cell: (row) => time(row.to) },
      { title: 'Length', kind: 'number', cell: length },
      {
        title: 'Meaning',
        kind: 'text',
        cell: (row) =>
          row.wasStopped ? (
            'The member was stopped. No statement is missing.'
          ) : (
            <Badge tone="warning">Counts may be missing</Badge>
          ),
      },
    ],
    empty: 'The record has no gap in these periods.',
    forbidden: FORBIDDEN,
    load: async (source) => ({
      rows: (await source.ask('CALL usage.gaps($from, $to)', ['audit'], 'system', span)).reverse(),
    }),
  };
}

export const forecastPanel: Panel = {
  title: 'Forecast',
  icon: 'history',
  columns: [
    { title: 'Date', cell: (row) => text(row.date) },
    { title: 'Tenant', cell: (row) => name(row.tenant) || <span class="muted">whole server</span> },
    { title: 'Kind', cell: (row) => <Badge>{text(row.kind)}</Badge> },
    { title: 'Subject', kind: 'text', cell: (row) => text(row.subject) },
    { title: 'Reason', kind: 'text', cell: (row) => text(row.reason) },
    { title: 'Fix', kind: 'text', cell: fix },
  ],
  empty: `The forecast finds nothing that will break in the next ${FORECAST_DAYS} days.`,
  forbidden: FORBIDDEN,
  load: async (source) => ({
    rows: await source.ask(`CALL usage.forecast(${FORECAST_DAYS})`, ['audit'], 'system'),
  }),
};

function fix(row: Row): string {
  const { path, value } = rowOf(row.fix);
  if (!Array.isArray(path)) return '';
  const rule = path.map(text).join('.');
  return value === null ? `Remove ${rule}` : `Set ${rule} to ${text(value)}`;
}
