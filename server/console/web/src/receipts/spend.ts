// What the receipt of a private query says about its cost.

import { formatLoss } from '../ui/format';

/** The facts of a spend, each with its name. */
export function spendFacts(spend: Map<unknown, unknown>): [string, string][] {
  const text = (key: string): string => String(spend.get(key) ?? '');
  const loss = formatLoss(Number(spend.get('epsilon')), Number(spend.get('delta')));
  const cost = text('k') ? `None; exact values for groups of at least ${text('k')}` : loss;
  return [
    ['Budget spent', spend.get('repeat') === true ? 'None; this repeats a stored answer' : cost],
    ['Analyst', text('analyst')],
    ['Tenant', text('tenant')],
    ['Release', text('release')],
  ];
}
