// Mistakes are found by the server's own parser, which plans the statement without running it.
import type { Diagnostic } from '@codemirror/lint';
import { codeTokens, explained, mayHoldSecret } from '../api/cypher';
import { type Position, toApiError } from '../api/errors';
import { rightsFor } from '../api/needs';
import { probe } from '../api/rights';

const CHECK_SECONDS_MAX = 5;

/** The errors and warnings that have a place in the text. A failure to check gives none. */
export async function check(
  graph: string,
  text: string,
  signal: AbortSignal,
): Promise<Diagnostic[]> {
  if (codeTokens(text).length === 0 || mayHoldSecret(text)) return [];
  const { statement, shift } = explained(text);
  const found = (
    severity: Diagnostic['severity'],
    message: string,
    at?: Position | null,
  ): Diagnostic[] =>
    at
      ? [
          {
            ...rangeOf(text, { ...at, offset: at.offset - shift }),
            severity,
            message: essence(message),
          },
        ]
      : [];
  try {
    const request = { graph, statement, secondsMax: CHECK_SECONDS_MAX, signal };
    // EXPLAIN needs the same rights as the statement.
    const { summary } = await probe(rightsFor(text), request);
    return (summary?.notifications ?? [])
      .filter(({ severity }) => severity === 'WARNING')
      .flatMap(({ description, position }) => found('warning', description, position));
  } catch (cause) {
    const error = toApiError(cause);
    return found('error', error.message, error.position);
  }
}

/**
 * The characters to underline, in UTF-16 units. A position without a length stands for its token,
 * and one at the end of the text for the last token.
 */
export function rangeOf(text: string, position: Position): { from: number; to: number } {
  const characters = Array.from(text);
  const unitsBefore = (offset: number): number =>
    characters.slice(0, Math.max(offset, 0)).join('').length;
  const from = unitsBefore(position.offset);
  const to = unitsBefore(position.offset + (position.length ?? 0));
  if (to > from) return { from, to };
  const tokens = codeTokens(text);
  const token = tokens.find((candidate) => candidate.to > from) ?? tokens.at(-1);
  return { from: token?.from ?? from, to: token?.to ?? to };
}

/** A message without its position and excerpt, which an underline replaces. */
export function essence(message: string): string {
  return message.replace(/ \(line \d+, column \d+ \(offset: \d+\)\)(\n".*"\n *\^+)?/, '');
}
