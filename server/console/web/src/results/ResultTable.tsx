import type { JSX } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import type { QueryResult } from '../api/query';
import type { Value } from '../api/values';
import { Button } from '../ui/Button';
import { EmptyState } from '../ui/EmptyState';
import { countOf, formatCount } from '../ui/format';
import type { IconName } from '../ui/Icon';
import { Notice } from '../ui/Notice';
import { Cell, type SelectElement } from './Cell';
import { describeCounters } from './counters';
import { hasPlan } from './PlanView';
import './grid.css';
import './ResultTable.css';

/** Only one page is in the document, so the size of the result does not slow it down. */
const PAGE_ROWS = 100;

interface ResultTableProps {
  result: QueryResult;
  onSelectElement?: SelectElement;
}

export function ResultTable({ result, onSelectElement }: ResultTableProps): JSX.Element {
  const { request, fields, rows, rowCount } = result;
  const scroller = useRef<HTMLElement>(null);
  // The page stays when the same statement is run at another time.
  const [chosen, setChosen] = useState({ statement: request.statement, page: 0 });
  const lastPage = Math.max(Math.ceil(rows.length / PAGE_ROWS) - 1, 0);
  const page = chosen.statement === request.statement ? Math.min(chosen.page, lastPage) : 0;
  const first = page * PAGE_ROWS;
  const shown = rows.slice(first, first + PAGE_ROWS);
  const classes = useMemo(
    () => fields.map((_, at) => (isNumeric(rows, at) ? 'result-number' : undefined)),
    [fields, rows],
  );
  if (rows.length === 0) return <NoRows result={result} />;

  function pageButton(label: string, icon: IconName, target: number): JSX.Element {
    const isDisabled = target === page || target < 0 || target > lastPage;
    const turn = (): void => {
      if (isDisabled) return;
      setChosen({ statement: request.statement, page: target });
      scroller.current?.scrollTo({ top: 0 });
    };
    return (
      <Button
        variant="quiet"
        isSmall
        icon={icon}
        label={label}
        aria-disabled={isDisabled}
        onClick={turn}
      />
    );
  }

  return (
    <div class="result-table">
      {result.isTruncated && (
        <Notice kind="warning">
          The table has only the first {countOf(rows.length, 'row')}
          {rowCount !== undefined && ` of ${formatCount(rowCount)}`}. To see others, add a
          condition, or use SKIP and LIMIT.
        </Notice>
      )}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: The keyboard must be able to scroll it. */}
      <section class="result-scroller" ref={scroller} aria-label="Rows" tabIndex={0}>
        <table class="result-grid" style={{ '--columns': fields.length }}>
          <thead>
            <tr>
              <th scope="col" class="result-index">
                <span class="visually-hidden">Row</span>
              </th>
              {fields.map((field, at) => (
                <th key={field} scope="col" class={classes[at]}>
                  {field}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map((row, index) => (
              <tr key={first + index}>
                <th scope="row" class="result-index">
                  {formatCount(first + index + 1)}
                </th>
                {row.map((value, at) => (
                  <td key={fields[at]} class={classes[at]}>
                    <Cell value={value} onSelect={onSelectElement} />
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </section>
      {lastPage > 0 && (
        <nav class="result-pages" aria-label="Pages of the table">
          {pageButton('First page', 'stepBack', 0)}
          {pageButton('Previous page', 'chevronLeft', page - 1)}
          <span aria-live="polite">
            {formatCount(first + 1)}–{formatCount(first + shown.length)} of{' '}
            {formatCount(rows.length)}
          </span>
          {pageButton('Next page', 'chevronRight', page + 1)}
          {pageButton('Last page', 'stepForward', lastPage)}
        </nav>
      )}
    </div>
  );
}

function isNumeric(rows: Value[][], column: number): boolean {
  const isNumber = (row: Value[]): boolean => ['bigint', 'number'].includes(typeof row[column]);
  return rows.some(isNumber) && rows.every((row) => row[column] === null || isNumber(row));
}

function NoRows({ result }: { result: QueryResult }): JSX.Element {
  if (hasPlan(result) && !result.summary?.profiledQueryPlan) {
    return (
      <EmptyState icon="plan" title="The query was not run">
        EXPLAIN gives only the plan. Remove it to see the rows.
      </EmptyState>
    );
  }
  if (result.fields.length > 0) {
    return (
      <EmptyState icon="table" title="No rows">
        The query ran, and nothing matched it.
      </EmptyState>
    );
  }
  return (
    <EmptyState icon="check" title="Done">
      {describeCounters(result.summary?.counters) ?? 'The statement returns no rows.'}
    </EmptyState>
  );
}
