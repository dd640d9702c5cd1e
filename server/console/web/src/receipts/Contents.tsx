import type { ComponentChildren, JSX } from 'preact';
import { saveFile } from '../results/download';
import { Button } from '../ui/Button';
import { formatCount } from '../ui/format';
import { type Opening, splitParameters } from './check/opening';
import type { Statement } from './check/receipt';
import { spendFacts } from './spend';
import type { Evidence } from './verify';
import './Contents.css';

const REPEATS = { always: 'Yes', withSamePlan: 'With the same plan and clock', never: 'No' };

interface ContentsProps {
  evidence: Evidence;
  statement: Statement;
  opening: Opening | undefined;
}

/** What a receipt states, and its files. */
export function Contents({ evidence, statement, opening }: ContentsProps): JSX.Element {
  const { given, spend } = opening ? splitParameters(opening) : {};
  const facts: [string, ComponentChildren][] = [
    ['Id', <code key="id">{statement.id}</code>],
    ['Answered', formatMicroseconds(statement.answeredAt)],
    // An import can assert the time of a version, so that time is only stated.
    ['Version', `${statement.version}, dated ${formatMicroseconds(statement.systemTime)}`],
    ['Valid at', statement.validTime !== undefined && formatMicroseconds(statement.validTime)],
    ['User id', opening?.principal],
    ['Purpose', opening?.purpose],
    ['Rows', opening && formatCount(opening.rowCount)],
    ['Complete', !statement.isComplete && 'No, the query ended early'],
    ['Parameters', given && [...given.keys()].join(', ')],
    ...(spend ? spendFacts(spend) : []),
    ['Policies', statement.policyEpoch > 0n && 'They applied, and may have hidden data'],
    ['Repeatable', REPEATS[statement.repeats]],
  ];

  // `retrograph verify NAME.cose` looks for the opening in NAME.open.
  const download = (bytes: Uint8Array, extension: string): void =>
    saveFile(
      `receipt-${statement.id}.${extension}`,
      new Blob([bytes.slice()], { type: 'application/octet-stream' }),
    );
  const openingBytes = opening && evidence.opening;

  return (
    <section class="receipt-section" aria-label="Contents">
      <h3 class="eyebrow">Contents</h3>
      {opening ? (
        <pre class="receipt-query">{opening.text}</pre>
      ) : (
        <p class="receipt-hint">
          The query and the user are in the opening, which is not loaded. The server has no opening
          for a query whose text was erased or has expired.
        </p>
      )}
      <dl class="receipt-pairs">
        {facts
          .filter(([, value]) => value)
          .map(([name, value]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </div>
          ))}
      </dl>
      <div class="receipt-actions">
        <Button isSmall icon="download" onClick={() => download(evidence.receipt, 'cose')}>
          Download receipt
        </Button>
        {openingBytes && (
          <Button isSmall icon="download" onClick={() => download(openingBytes, 'open')}>
            Download opening
          </Button>
        )}
      </div>
      <p class="receipt-hint">
        The opening reveals the query and the user. This page comes from the server, so for a check
        that does not depend on the server, run <code>retrograph verify</code> on the files.
      </p>
    </section>
  );
}

function formatMicroseconds(microseconds: bigint): string {
  const date = new Date(Number(microseconds / 1000n));
  if (Number.isNaN(date.getTime())) return `${microseconds} µs after 1970`;
  return date.toISOString().replace(/T(.{8}).*/, ' $1 UTC');
}
