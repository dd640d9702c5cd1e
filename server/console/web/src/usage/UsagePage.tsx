import type { JSX } from 'preact';
import { useCallback, useMemo, useState } from 'preact/hooks';
import { isForbidden } from '../api/errors';
import { PanelCard, PanelFrame } from '../overview/PanelCard';
import { FileButton } from '../receipts/FileButton';
import { readTextFile } from '../receipts/files';
import { useTask } from '../receipts/useTask';
import { Button } from '../ui/Button';
import { Field } from '../ui/Field';
import { LoadError } from '../ui/LoadError';
import { Notice } from '../ui/Notice';
import { useLoad } from '../ui/useLoad';
import { Board, type Choice } from './Board';
import { hintsPanel } from './hints';
import { type By, lastPeriods, loadPeriods } from './movements';
import { forecastPanel, gapsPanel } from './panels';
import { NO_GRAPHS, Tenants } from './Tenants';
import '../overview/Overview.css';
import './UsagePage.css';

const PERIOD_COUNTS = [6, 12, 24, 52];

/** What the tenants use, how that moves, and what will break. Each part loads and fails by itself. */
export function UsagePage(): JSX.Element {
  const [loadedAt, setLoadedAt] = useState(() => new Date());
  const [by, setBy] = useState<By>('month');
  const [periodCount, setPeriodCount] = useState(12);
  const [prices, setPrices] = useState<{ name: string; text: string }>();
  const [choice, setChoice] = useState<Choice>();
  const reading = useTask();

  const span = useMemo(() => lastPeriods(by, periodCount, loadedAt), [by, periodCount, loadedAt]);
  const gaps = useMemo(() => gapsPanel(span), [span]);
  const board = useLoad(
    useCallback(
      (signal: AbortSignal) => loadPeriods(span, by, prices?.text ?? null, signal),
      [span, by, prices],
    ),
  );
  const periods = board.value;
  const chosen = periods?.find(({ title }) => title === choice?.period);

  function chooseBy(next: By): void {
    setBy(next);
    setChoice(undefined);
  }

  function choosePrices([file]: [File, ...File[]]): void {
    reading.run(
      () => readTextFile(file, 'a price file'),
      (text) => setPrices({ name: file.name, text }),
    );
  }

  return (
    <div class="overview usage">
      <header>
        <h1>Usage</h1>
        <span class="muted">As of {loadedAt.toISOString().slice(11, 19)} UTC</span>
        <Button icon="refresh" onClick={() => setLoadedAt(new Date())}>
          Refresh
        </Button>
      </header>
      <div class="usage-controls">
        <Field label="By">
          <select value={by} onChange={(event) => chooseBy(event.currentTarget.value as By)}>
            <option value="month">Month</option>
            <option value="week">Week</option>
          </select>
        </Field>
        <Field label="Periods">
          <select
            value={periodCount}
            onChange={(event) => setPeriodCount(Number(event.currentTarget.value))}
          >
            {PERIOD_COUNTS.map((count) => (
              <option key={count} value={count}>
                Last {count}
              </option>
            ))}
          </select>
        </Field>
        <FileButton onFiles={choosePrices}>Choose a price file</FileButton>
        {prices && (
          <span class="usage-prices">
            <span class="truncate">{prices.name}</span>
            <Button
              variant="quiet"
              icon="close"
              label="Remove the price file"
              onClick={() => setPrices(undefined)}
            />
          </span>
        )}
      </div>
      {reading.error && <Notice kind="error">{reading.error}</Notice>}
      <PanelFrame title="Movements" icon="compare" isLoading={board.isLoading}>
        {isForbidden(board.error) && (
          <p class="overview-message muted">To see the movements, you need the role admin.</p>
        )}
        {board.error && !isForbidden(board.error) && (
          <div class="overview-message usage-error">
            <LoadError title="The movements cannot be loaded." loaded={board} />
          </div>
        )}
        {periods?.length === 0 && (
          <p class="overview-message muted">No tenant has an amount in these periods.</p>
        )}
        {periods && periods.length > 0 && (
          <Board periods={periods} choice={choice} onChoose={setChoice} />
        )}
      </PanelFrame>
      {choice && chosen && (
        <Tenants
          key={`${choice.period} ${choice.movement}`}
          by={by}
          period={chosen}
          movement={choice.movement}
          loadedAt={loadedAt}
        />
      )}
      <PanelCard key={span.from} panel={gaps} graphs={NO_GRAPHS} loadedAt={loadedAt} />
      <PanelCard panel={forecastPanel} graphs={NO_GRAPHS} loadedAt={loadedAt} />
      <PanelCard panel={hintsPanel} graphs={NO_GRAPHS} loadedAt={loadedAt} />
    </div>
  );
}
