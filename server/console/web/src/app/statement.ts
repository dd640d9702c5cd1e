// What the text of a statement says about running it again at another moment.
import { codeTokens, planKeyword, type Token } from '../api/cypher';
import { proceduresOf } from '../api/needs';

const CLAUSE_START =
  /^(MATCH|OPTIONAL|CALL|UNWIND|WITH|RETURN|USE|LET|CREATE|MERGE|FOREACH|LOAD|SHOW)$/;
const READING_PROCEDURE =
  /^(ALGO\.|DB\.|APOC\.(COLL|CONVERT|META|NEIGHBORS|PATH)\.|GRAPH\.(CHANGES|COMMITS|DIFF|EXPLAINCHANGE|HISTORY|VERSIONS)$)/;

/** The tokens after EXPLAIN or PROFILE, in upper case. */
function wordsOf(statement: string): Token[] {
  const start = planKeyword(statement)?.to ?? 0;
  return codeTokens(statement)
    .filter(({ from }) => from >= start)
    .map((token) => ({ ...token, text: token.text.toUpperCase() }));
}

/**
 * Whether the console may run a statement that the user has not just asked for. Such runs are in read
 * mode, in which the server refuses writes. Read mode still allows backups, receipts and other
 * records, and lets a private query spend budget. So commands, private queries and all but the known
 * reading procedures are excluded here.
 */
export function isPlainQuery(statement: string): boolean {
  const words = wordsOf(statement).map(({ text }) => text);
  if (!/^(MATCH|OPTIONAL|CALL|UNWIND|WITH|RETURN|AS|FOR)$/.test(words[0] ?? '')) return false;
  return proceduresOf(words).every((name) => READING_PROCEDURE.test(name));
}

/** The `AS OF`, `FOR SYSTEM_TIME` and `FOR VALID_TIME` clauses with which a statement begins, or ''. */
export function timeClauseOf(statement: string): string {
  const words = wordsOf(statement);
  const end = words.findIndex(
    ({ text }, at) => CLAUSE_START.test(text) && !/^[$.]$/.test(words[at - 1]?.text ?? ''),
  );
  const clause = /^(AS|FOR)$/.test(words[0]?.text ?? '') && end > 0 ? words.slice(0, end) : [];
  return statement.slice(clause[0]?.from ?? 0, clause.at(-1)?.to ?? 0);
}

/** Whether a statement draws the schema. The elements of such a diagram reuse the ids of stored ones. */
export function drawsSchema(statement: string): boolean {
  const code = wordsOf(statement).flatMap(({ kind, text }) => (kind === 'string' ? [] : text));
  return /CALL(DB\.SCHEMA\.VISUALIZATION|APOC\.META\.(SUB)?GRAPH)/.test(
    code.join('').replaceAll('`', ''),
  );
}
