import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { runsPrivately } from '../api/cypher';
import type { QueryResult } from '../api/query';
import { Button } from '../ui/Button';
import { Notice } from '../ui/Notice';
import { Spinner } from '../ui/Spinner';
import { Contents } from './Contents';
import { FileButton } from './FileButton';
import { readEvidence } from './files';
import { KeySection, useTrustedKeys } from './KeySection';
import { ReplaySection } from './ReplaySection';
import { obstacle, requestReceipt } from './request';
import { useTask } from './useTask';
import { Verification } from './Verification';
import { type Evidence, verify } from './verify';
import './ReceiptPanel.css';

interface ReceiptPanelProps {
  graph: string;
  result: QueryResult | undefined;
}

/** Gets or loads a receipt, verifies it against the user's keys and the result on screen, and replays it. */
export function ReceiptPanel({ graph, result }: ReceiptPanelProps): JSX.Element {
  const [evidence, setEvidence] = useState<Evidence>();
  const trusted = useTrustedKeys();
  const task = useTask();
  const report = useMemo(
    () => evidence && verify(evidence, trusted.keys, result),
    [evidence, trusted.keys, result],
  );
  const whyNot = result ? obstacle(result) : 'Run a query to get a receipt for its result.';

  function getReceipt(): void {
    if (result && !whyNot && !task.isRunning)
      task.run((signal) => requestReceipt(result, signal), setEvidence);
  }

  const statement = report?.verdict === 'refused' ? undefined : report?.statement;
  return (
    <div class="receipt-panel">
      <section class="receipt-section" aria-label="Verification">
        {!report && (
          <p class="muted">
            A receipt is the server’s signed statement that a query gave this result at this version
            of the graph. It is verified here, in your browser.
          </p>
        )}
        <div class="receipt-actions">
          <Button
            variant={evidence && evidence.requestedFor === result ? 'normal' : 'primary'}
            icon="receipt"
            aria-disabled={whyNot !== undefined || task.isRunning}
            onClick={getReceipt}
          >
            Get a receipt
          </Button>
          <FileButton
            isMultiple
            onFiles={(files) => task.run(() => readEvidence(files, evidence), setEvidence)}
          >
            Load from files
          </FileButton>
          {task.isRunning && <Spinner label="Getting the receipt" />}
        </div>
        {whyNot && <p class="receipt-hint">{whyNot}</p>}
        {task.error && <Notice kind="error">{task.error}</Notice>}
        {report && !task.error && <Verification report={report} />}
      </section>
      <KeySection {...trusted} />
      {evidence && statement && !task.error && (
        <>
          <ReplaySection
            key={statement.id}
            graph={graph}
            id={statement.id}
            opening={evidence.opening}
            isPrivate={runsPrivately(report?.opening?.text ?? '')}
          />
          <Contents evidence={evidence} statement={statement} opening={report?.opening} />
        </>
      )}
    </div>
  );
}
