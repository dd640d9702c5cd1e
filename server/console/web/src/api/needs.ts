// What the text of a statement says about its effect and the rights that it needs.
import { codeTokens, planKeyword, runsPrivately } from './cypher';
import type { Right } from './rights';

/**
 * - `none`: It only reads.
 * - `commit`: It makes at most one commit, in the graph that it is sent to.
 * - `charge`: It is a private query.
 * - `other`: It may commit several times or elsewhere, as batches and commands do.
 */
export type Effect = 'none' | 'commit' | 'charge' | 'other';

const QUERY_START =
  /^(MATCH|OPTIONAL|CALL|UNWIND|WITH|RETURN|LET|FILTER|WHEN|AS|FOR|UNDER|MERGE|FOREACH|LOAD|INSERT|\{)$/;
const WRITING_WORD = /^(CREATE|INSERT|MERGE|SET|REMOVE|DELETE|FOREACH)$/;
const READING_PROCEDURE =
  /^(ALGO\.|DB\.(?!CREATE)|APOC\.(COLL|CONVERT|META|NEIGHBORS|PATH)\.(?!SET)|GRAPH\.(CHANGES|COMMITS|COMMITTED|DIFF|EXPLAINCHANGE|HISTORY|VERSIONS)$)/;
/** These write within the transaction of their statement. */
const WRITING_PROCEDURE =
  /^(DB\.CREATE|APOC\.CONVERT\.SET|APOC\.(CREATE|MERGE|REFACTOR)\.|GRAPH\.(REVERT|RESTORE|RESTOREALL)$)/;
const SCHEMA_COMMAND = /^(CREATE|DROP) (\w+ ){0,3}?(INDEX|CONSTRAINT|VIEW)\b/;
const ADMIN_COMMAND =
  /^((GRANT|DENY|REVOKE|FORK|RENAME)\b|(CREATE|DROP|ALTER) (OR REPLACE )?(USER|ROLE|DATABASE|GRAPH|ALIAS|POLICY)\b(?! =)|SHOW (USERS|(ALL |POPULATED )?ROLES|(ALL )?PRIVILEGES|SERVERS?)\b)/;

/** The tokens in upper case, without EXPLAIN or PROFILE and the options. */
function wordsOf(statement: string): string[] {
  const words = codeTokens(statement.slice(planKeyword(statement)?.to ?? 0)).map(({ text }) =>
    text.toUpperCase(),
  );
  if (words[0] !== 'CYPHER') return words;
  let at = /^\d/.test(words[1] ?? '') ? 2 : 1;
  while (words[at + 1] === '=') at += 3;
  return words.slice(at);
}

/** The names of the procedures that are called. A name in backticks keeps them, and so is unknown. */
export function proceduresOf(words: string[]): string[] {
  return words.flatMap((word, at) => {
    if (word !== 'CALL' || !/^[\p{L}_`]/u.test(words[at + 1] ?? '')) return [];
    let end = at + 2;
    while (words[end] === '.') end += 2;
    return words.slice(at + 1, end).join('');
  });
}

/** Whether a keyword occurs other than as the name of a property or a parameter. */
function has(words: string[], keyword: RegExp): boolean {
  return words.some(
    (word, at) =>
      keyword.test(word) &&
      words[at - 1] !== '$' &&
      // The point may also end a number.
      (words[at - 1] !== '.' || /^\d/.test(words[at - 2] ?? '')),
  );
}

function isQuery([first = '', second, third]: string[]): boolean {
  return QUERY_START.test(first) || (first === 'CREATE' && (second === '(' || third === '='));
}

/** In doubt, this gives the effect about which the console claims less. */
export function effectOf(statement: string): Effect {
  if (planKeyword(statement)?.text.toUpperCase() === 'EXPLAIN') return 'none';
  if (runsPrivately(statement)) return 'charge';
  const words = wordsOf(statement);
  if (words[0] === 'SHOW') return has(words, /^TERMINATE$/) ? 'other' : 'none';
  const isBatched = words.some(
    (word, at) => word === 'TRANSACTIONS' && /^(IN|CONCURRENT)$/.test(words[at - 1] ?? ''),
  );
  if (!isQuery(words) || isBatched || has(words, /^USE$/)) return 'other';
  const others = proceduresOf(words).filter((name) => !READING_PROCEDURE.test(name));
  if (!others.every((name) => WRITING_PROCEDURE.test(name))) return 'other';
  return others.length > 0 || has(words, WRITING_WORD) ? 'commit' : 'none';
}

/** The rights that a statement plainly needs. It may need more. */
export function rightsFor(statement: string): Right[] {
  const words = wordsOf(statement);
  const text = words.join(' ');
  if (words[0] === 'PRIVATE') return ['private'];
  if (ADMIN_COMMAND.test(text)) return ['admin'];
  if (SCHEMA_COMMAND.test(text)) return ['schema'];
  if (!isQuery(words)) return [];
  const procedures = proceduresOf(words);
  const writes = has(words, WRITING_WORD) || /\bLOAD CSV\b/.test(text);
  const readsPast =
    /\b(AS OF|FOR SYSTEM_TIME|FOR VALID_TIME)\b/.test(text) ||
    procedures.some((name) => name.startsWith('GRAPH.') && READING_PROCEDURE.test(name));
  const rights: Right[] = words[0] === 'CALL' && procedures.length > 0 ? [] : ['read'];
  if (writes || procedures.some((name) => WRITING_PROCEDURE.test(name))) rights.push('write');
  if (readsPast) rights.push('read-past');
  return rights;
}
