import type { JSX } from 'preact';
import type { ApiError } from '../api/errors';
import { Notice } from '../ui/Notice';
import { essence } from './check';

/** A heading from a status code: `Neo.ClientError.Statement.SyntaxError` gives "Syntax error". */
function titleOf({ kind, code, position }: ApiError): string {
  if (kind === 'network') return 'No answer from the server';
  const name = code.split('.').at(-1) || 'Error';
  const words = name.replace(/(?<=.)[A-Z]/g, (capital) => ` ${capital.toLowerCase()}`);
  return position ? `${words} at line ${position.line}, column ${position.column}` : words;
}

export function QueryError({ error }: { error: ApiError }): JSX.Element {
  if (error.kind === 'cancelled') return <Notice>{error.message}</Notice>;
  return (
    <Notice kind="error" title={titleOf(error)}>
      <span class="query-editor-message">
        {error.position ? essence(error.message) : error.message}
      </span>
    </Notice>
  );
}
