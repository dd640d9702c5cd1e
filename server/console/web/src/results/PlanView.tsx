import type { JSX } from 'preact';
import type { QueryResult } from '../api/query';
import type { PlanOperator } from '../api/summary';
import type { Value } from '../api/values';
import { EmptyState } from '../ui/EmptyState';
import { formatCount } from '../ui/format';
import { argumentOf, type PlanStep, planSteps } from './plan';
import './grid.css';
import './PlanView.css';

interface Measure {
  title: string;
  of: (operator: PlanOperator) => Value | undefined;
  format: (amount: number) => string;
}

const whole = (amount: number): string => formatCount(Math.round(amount));

const ESTIMATE: Measure = {
  title: 'Est. rows',
  of: (operator) => argumentOf(operator, 'EstimatedRows'),
  format: whole,
};

const MEASURED: Measure[] = [
  { title: 'Rows', of: (operator) => operator.records, format: whole },
  { title: 'Reads', of: (operator) => operator.dbHits, format: whole },
  {
    title: 'Time',
    of: (operator) => operator.time,
    format: (time) => `${(time / 1e6).toFixed(2)} ms`,
  },
];

function planOf({ summary }: QueryResult): PlanOperator | undefined {
  return summary?.profiledQueryPlan ?? summary?.queryPlan;
}

export function hasPlan(result: QueryResult): boolean {
  return planOf(result) !== undefined;
}

export function PlanView({ result }: { result: QueryResult }): JSX.Element {
  const plan = planOf(result);
  if (plan === undefined) {
    return (
      <EmptyState icon="plan" title="No plan was asked for">
        Put <code>EXPLAIN</code> before the query to see its plan without running it, or{' '}
        <code>PROFILE</code> to run and measure it.
      </EmptyState>
    );
  }
  const isProfile = result.summary?.profiledQueryPlan !== undefined;
  const steps = planSteps(plan);
  const columns = (isProfile ? [ESTIMATE, ...MEASURED] : [ESTIMATE]).map((measure) => ({
    ...measure,
    greatest: Math.max(1, ...steps.map(({ operator }) => Number(measure.of(operator) ?? 0))),
  }));
  const text = argumentOf(plan, 'string-representation');
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: The keyboard must be able to scroll it.
    <section class="result-scroller plan" aria-label="Operators" tabIndex={0}>
      <table class="result-grid">
        <thead>
          <tr>
            <th scope="col">Operator</th>
            <th scope="col">Details</th>
            {columns.map(({ title }) => (
              <th key={title} scope="col" class="result-number">
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {steps.map((step) => (
            <tr key={step.operator}>
              <OperatorCell step={step} isLast={step.operator === plan} />
              <td class="plan-details">
                <code>{String(argumentOf(step.operator, 'Details') ?? '')}</code>
              </td>
              {columns.map(({ title, of, format, greatest }) => {
                // The root only hands the rows over, and is not measured.
                const amount = step.operator === plan ? undefined : of(step.operator);
                return (
                  <td key={title} class="result-number">
                    {amount !== undefined && (
                      <div
                        class="plan-amount"
                        style={{ '--share': `${(100 * Number(amount)) / greatest}%` }}
                      >
                        {format(Number(amount))}
                      </div>
                    )}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
      <div class="plan-notes">
        <p class="muted">
          Rows flow from top to bottom.{' '}
          {isProfile
            ? 'Look for an operator that produces many rows which a later one discards.'
            : 'The query was not run. Use PROFILE to run and measure it.'}
        </p>
        {typeof text === 'string' && (
          <details>
            <summary>The plan as text, with the optimiser rules that applied</summary>
            <pre>{text}</pre>
          </details>
        )}
      </div>
    </section>
  );
}

function OperatorCell({ step, isLast }: { step: PlanStep; isLast: boolean }): JSX.Element {
  const { operator, depth, isFirst, joins } = step;
  return (
    <th scope="row" class="plan-operator" style={{ '--depth': depth }}>
      <span class="plan-outer-lines" />
      {!isFirst && <span class="plan-line-in" />}
      {!isLast && <span class={joins ? 'plan-line-join' : 'plan-line-out'} />}
      <span class="plan-dot" />
      {operator.operatorType}
      {depth > 0 && <span class="visually-hidden"> (in a branch of depth {depth})</span>}
    </th>
  );
}
