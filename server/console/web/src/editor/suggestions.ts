import { codeTokens, escapeName, type Token, tokenize } from '../api/cypher';
import type { Callable, CountedName, Schema } from '../api/schema';
import { formatCount } from '../ui/format';
import { KEYWORDS, PHRASES } from './keywords';
import { places } from './syntax';

export interface Suggestion {
  label: string;
  /** The text that replaces the range. */
  text: string;
  detail: string;
  info?: string;
}

export interface Suggestions {
  from: number;
  to: number;
  options: Suggestion[];
}

export interface Vocabulary {
  schema: Schema | undefined;
  parameters: string[];
}

/** Unless the user asks, keywords and functions are offered only after this many characters. */
const TYPED_MIN = 2;

/** What may be written at the cursor, best first. `isExplicit` says that the user has asked. */
export function suggest(
  text: string,
  cursor: number,
  vocabulary: Vocabulary,
  isExplicit: boolean,
): Suggestions {
  const found = candidates(text, cursor, vocabulary, isExplicit);
  // After a name that is complete, Enter must start a new line and not accept the same name.
  const written = text.slice(found.from, found.to);
  const isComplete = found.options.some((option) => option.text === written);
  return isComplete && !isExplicit ? { ...found, options: [] } : found;
}

function candidates(
  text: string,
  cursor: number,
  { schema, parameters }: Vocabulary,
  isExplicit: boolean,
): Suggestions {
  const current = tokenize(text).find((token) => token.from < cursor && cursor <= token.to);
  const isName = current?.kind === 'word' || current?.kind === 'quoted';
  if (current && !isName && current.kind !== 'symbol')
    return { from: cursor, to: cursor, options: [] };
  const from = isName ? current.from : cursor;
  // A name whose closing backtick is missing seems to include the rest of the statement.
  const to = isName && /^[^`]|^`[^\n]*`$/.test(current.text) ? current.to : cursor;
  const typed = text.slice(from, cursor).replace(/^`|`$/g, '').replaceAll('``', '`');
  const before = codeTokens(text.slice(0, from));
  const place = places(before).at(-1);
  const among = (options: Suggestion[]): Suggestions => ({
    from,
    to,
    options: matching(options, typed),
  });

  if (place === 'label') return among(counted(schema?.labels, 'label'));
  if (place === 'type') return among(counted(schema?.types, 'type'));
  if (place === 'parameter') return among(named(parameters, 'parameter'));

  const start = dottedStart(before);
  const dottedFrom = before[start]?.from ?? from;
  const dotted = text.slice(dottedFrom, cursor);
  if (
    before[start - 1]?.text.toUpperCase() === 'CALL' &&
    place !== 'key' &&
    !/[({]/.test(current?.text ?? '')
  ) {
    return {
      from: dottedFrom,
      to,
      options: matching(callables(schema?.procedures, 'procedure'), dotted),
    };
  }
  const functions = callables(schema?.functions, 'function');
  const variables = variablesOf(before.slice(0, start));
  if (
    place === 'property' &&
    start < before.length &&
    !variables.includes(before[start]?.text ?? '')
  ) {
    const options = functions.filter((option) => startsWith(option.label, dotted));
    if (options.length > 0) return { from: dottedFrom, to, options };
  }
  if (place === 'property' || (place === 'key' && (isExplicit || typed !== ''))) {
    return among(named(schema?.propertyKeys, 'property'));
  }

  // After AS and before a label stands a new name, for which there is nothing to offer.
  const isNewName = before.at(-1)?.text.toUpperCase() === 'AS' || text[to] === ':';
  const isKeyword = KEYWORDS.has(typed.toUpperCase());
  if (!isExplicit && (typed.length < TYPED_MIN || isNewName || isKeyword)) return among([]);
  const phrases = PHRASES.map((label) => ({ label, text: label, detail: 'keyword' }));
  const general = [...named(variables, 'variable'), ...phrases, ...functions];
  return { from, to, options: general.filter((option) => startsWith(option.label, typed)) };
}

/** The index of the first token of a trailing `a.b.`, or the number of tokens if there is none. */
function dottedStart(tokens: Token[]): number {
  let start = tokens.length;
  while (tokens[start - 1]?.text === '.' && tokens[start - 2]?.kind === 'word') start -= 2;
  return start;
}

/** The names that seem to be variables: those at the start of a pattern element or after AS. */
function variablesOf(tokens: Token[]): string[] {
  const declared = tokens.filter(
    (token, at) =>
      token.kind === 'word' &&
      /^(\(|\[|AS|YIELD)$/i.test(tokens[at - 1]?.text ?? '') &&
      !/^[(.]$/.test(tokens[at + 1]?.text ?? '') &&
      token.text.toUpperCase() !== 'OF',
  );
  return [...new Set(declared.map((token) => token.text))];
}

function startsWith(label: string, typed: string): boolean {
  return label.toLowerCase().startsWith(typed.toLowerCase());
}

/** The options that contain the typed text: first the equal one, then those that begin with it. */
function matching(options: Suggestion[], typed: string): Suggestion[] {
  const rank = ({ label }: Suggestion): number =>
    Number(label === typed) + Number(startsWith(label, typed));
  return options
    .filter(({ label }) => label.toLowerCase().includes(typed.toLowerCase()))
    .sort((a, b) => rank(b) - rank(a));
}

function named(names: string[] | undefined, detail: string): Suggestion[] {
  return (names ?? []).map((label) => ({ label, text: escapeName(label), detail }));
}

function counted(names: CountedName[] | undefined, detail: string): Suggestion[] {
  return (names ?? []).map(({ name, count }) => ({
    label: name,
    text: escapeName(name),
    detail: count === undefined ? detail : formatCount(count),
  }));
}

/** A function can have several signatures, of which the first is shown. */
function callables(all: Callable[] | undefined, detail: string): Suggestion[] {
  return (all ?? [])
    .filter(({ name }, at, list) => name !== list[at - 1]?.name)
    .map(({ name, signature, description }) => ({
      label: name,
      text: name,
      detail,
      info: `${signature}\n\n${description}`,
    }));
}
