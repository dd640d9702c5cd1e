import type { JSX } from 'preact';
import { Icon } from '../ui/Icon';
import { Notice } from '../ui/Notice';
import type { Report } from './verify';
import './Verification.css';

const VERDICTS = {
  verified: {
    kind: 'success',
    title: 'Verified',
    text: 'The server signed exactly the rows in the table.',
  },
  authentic: {
    kind: 'info',
    title: 'Authentic',
    text: 'The signatures are valid. The receipt was not compared with a result on screen.',
  },
  needsKey: {
    kind: 'warning',
    title: 'Not verified yet',
    text: 'Give a public key to check the signatures.',
  },
  otherResult: {
    kind: 'error',
    title: 'Not the result on screen',
    text: 'The receipt is for another run than the one on screen. The query may use the clock or random numbers, or the graph or its policies may have changed in between.',
  },
  refused: { kind: 'error', title: 'Refused', text: 'Do not rely on this receipt.' },
} as const;

const STATUSES = {
  passed: { icon: 'check', label: 'Passed' },
  failed: { icon: 'close', label: 'Failed' },
  unchecked: { icon: 'minus', label: 'Not checked' },
} as const;

/** The verdict on a receipt, and the steps that led to it. */
export function Verification({ report }: { report: Report }): JSX.Element {
  const { kind, title, text } = VERDICTS[report.verdict];
  return (
    <>
      <Notice kind={kind} title={title}>
        {text}
      </Notice>
      <ol class="plain-list receipt-steps" aria-label="Checks">
        {report.steps.map((step) => (
          <li key={step.title} class={`receipt-step receipt-step-${step.status}`}>
            <span class="receipt-step-mark">
              <Icon name={STATUSES[step.status].icon} size={12} />
            </span>
            <strong>{step.title}</strong>
            <span class="receipt-step-status">{STATUSES[step.status].label}</span>
            <p class="muted">{step.detail}</p>
          </li>
        ))}
      </ol>
    </>
  );
}
