import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { QueryResult } from '../api/query';
import { Button } from '../ui/Button';
import { countOf, formatCount } from '../ui/format';
import { Notice } from '../ui/Notice';
import { describeCounters } from './counters';
import './ResultFooter.css';

function describeRows({ rows, isTruncated, rowCount }: QueryResult): string {
  if (!isTruncated) return countOf(rows.length, 'row');
  const total = rowCount === undefined ? 'a longer result' : formatCount(rowCount);
  return `The first ${countOf(rows.length, 'row')} of ${total}`;
}

function formatDuration(milliseconds: number): string {
  return milliseconds < 1000
    ? `${Math.ceil(milliseconds)} ms`
    : `${(milliseconds / 1000).toFixed(1)} s`;
}

export function ResultFooter({ result }: { result: QueryResult }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const { summary } = result;
  const notifications = summary?.notifications ?? [];
  const hasWarning = notifications.some(({ severity }) => severity === 'WARNING');
  const changes = describeCounters(summary?.counters);
  return (
    <div class="result-footer">
      <div class="result-footer-line">
        <p role="status">
          <span class={result.isTruncated ? 'result-footer-warning' : undefined}>
            {describeRows(result)}
          </span>
          {` · ${formatDuration(result.milliseconds)}`}
          {summary?.version !== undefined && ` · version ${summary.version}`}
          {changes && (
            <>
              {' '}
              · <strong>{changes}</strong>
            </>
          )}
        </p>
        {notifications.length > 0 && (
          <Button
            variant="quiet"
            isSmall
            class={hasWarning ? 'result-footer-warning' : undefined}
            icon={hasWarning ? 'alert' : 'info'}
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            {countOf(notifications.length, 'notification')}
          </Button>
        )}
      </div>
      {isOpen && notifications.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: The keyboard must be able to scroll it.
        <section class="result-footer-notifications" aria-label="Notifications" tabIndex={0}>
          {notifications.map((notification) => {
            const { severity, title, description, position } = notification;
            return (
              <Notice
                key={notification}
                kind={severity === 'WARNING' ? 'warning' : 'info'}
                title={title}
              >
                <p>
                  {description}
                  {position && ` (line ${position.line}, column ${position.column})`}
                </p>
              </Notice>
            );
          })}
        </section>
      )}
    </div>
  );
}
