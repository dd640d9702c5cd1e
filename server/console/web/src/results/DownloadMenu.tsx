import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type QueryResult, toApiError } from '../api/query';
import { Dropdown } from '../ui/Dropdown';
import { countOf } from '../ui/format';
import { Notice } from '../ui/Notice';
import { toCsv } from './csv';
import { fileName, saveFile } from './download';
import { toJson } from './json';
import './DownloadMenu.css';

interface DownloadMenuProps {
  result: QueryResult;
  /** Draws the graph as a PNG, if one is shown. */
  picture?: () => Promise<Blob>;
}

export function DownloadMenu({ result, picture }: DownloadMenuProps): JSX.Element {
  const disabled = result.fields.length === 0 && !picture;
  return (
    <Dropdown
      button={{ variant: 'quiet', isSmall: true, icon: 'download', children: 'Download', disabled }}
    >
      {(close) => <Choices result={result} picture={picture} onDone={close} />}
    </Dropdown>
  );
}

function Choices({
  result,
  picture,
  onDone,
}: DownloadMenuProps & { onDone: () => void }): JSX.Element {
  const [problem, setProblem] = useState<string>();

  function choice(
    title: string,
    detail: string,
    extension: Parameters<typeof fileName>[1],
    content: () => Blob | Promise<Blob>,
  ): JSX.Element {
    async function save(): Promise<void> {
      try {
        saveFile(fileName(result, extension), await content());
        onDone();
      } catch (cause) {
        setProblem(toApiError(cause).message);
      }
    }
    return (
      <button type="button" onClick={save}>
        <strong>{title}</strong> <span class="muted">{detail}</span>
      </button>
    );
  }

  const csv = (): Blob => new Blob([toCsv(result.fields, result.rows)], { type: 'text/csv' });
  const json = (): Blob => new Blob([toJson(result)], { type: 'application/json' });
  return (
    <div class="download-menu">
      {result.isTruncated && (
        <Notice kind="warning">
          The file will have only the first {countOf(result.rows.length, 'row')}. To export all of
          them, use <code>retrograph query</code>.
        </Notice>
      )}
      {choice('CSV', 'For spreadsheets, with formulas disarmed', 'csv', csv)}
      {choice('JSON', 'For programs, with exact values', 'json', json)}
      {picture && choice('Picture', 'The graph as a PNG image', 'png', picture)}
      {problem && (
        <Notice kind="error" title="The file could not be made">
          {problem}
        </Notice>
      )}
    </div>
  );
}
