import type { PlanOperator } from '../api/summary';
import { decodeValue } from '../api/typed';
import type { Value } from '../api/values';

export interface PlanStep {
  operator: PlanOperator;
  /** How many branches lie between the operator and the main line. */
  depth: number;
  /** Whether no operator feeds it, so that its line starts here. */
  isFirst: boolean;
  /** Whether it is the last of a branch, whose rows go to the line at its left. */
  joins: boolean;
}

export function argumentOf(operator: PlanOperator, name: string): Value | undefined {
  const typed = operator.arguments[name];
  return typed && decodeValue(typed);
}

/**
 * The operators in the order in which rows flow. An operator's first input continues its line, and
 * each further input is a branch. A plan can be thousands of operators deep, so nothing recurses.
 */
export function planSteps(root: PlanOperator): PlanStep[] {
  const steps: PlanStep[] = [];
  const pending = [{ operator: root, depth: 0, joins: false }];
  for (let next = pending.pop(); next; next = pending.pop()) {
    const inputs = next.operator.children ?? [];
    steps.push({ ...next, isFirst: inputs.length === 0 });
    for (const [at, operator] of inputs.entries()) {
      pending.push({ operator, depth: next.depth + Math.min(at, 1), joins: at > 0 });
    }
  }
  return steps.reverse();
}
