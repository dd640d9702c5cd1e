// What the console needs to know about the text of a statement. The server does the parsing.

export type TokenKind = 'word' | 'quoted' | 'string' | 'number' | 'comment' | 'symbol';

export interface Token {
  kind: TokenKind;
  text: string;
  from: number;
  to: number;
}

const PLAIN_NAME = /^[\p{XID_Start}_]\p{XID_Continue}*$/u;

/** A string, a name or a comment that is not closed reaches to the end of the text. */
const TOKEN_PATTERNS: [TokenKind, RegExp][] = [
  ['comment', /\/\/[^\r\n]*|\/\*.*?(?:\*\/|$)/],
  ['string', /'[^'\\]*(?:\\.?[^'\\]*)*'?|"[^"\\]*(?:\\.?[^"\\]*)*"?/],
  ['quoted', /`[^`]*(?:``[^`]*)*`?/],
  ['number', /0[xo]\w*|\d[\d_]*(?:\.\d[\d_]*)?(?:[eE][+-]?\d+)?/],
  ['word', /[\p{XID_Start}_]\p{XID_Continue}*/u],
  ['symbol', /\S/],
];

const TOKEN = new RegExp(TOKEN_PATTERNS.map(([, { source }]) => `(${source})`).join('|'), 'gsu');

export function tokenize(text: string): Token[] {
  return Array.from(text.matchAll(TOKEN), (match) => ({
    kind: TOKEN_PATTERNS.find((_, at) => match[at + 1] !== undefined)?.[0] ?? 'symbol',
    text: match[0],
    from: match.index,
    to: match.index + match[0].length,
  }));
}

/** The tokens without the comments. */
export function codeTokens(text: string): Token[] {
  return tokenize(text).filter((token) => token.kind !== 'comment');
}

/** A label, type, key or other name, in backticks if it needs them. */
export function escapeName(name: string): string {
  return PLAIN_NAME.test(name) ? name : `\`${name.replaceAll('`', '``')}\``;
}

const STRING_ESCAPES: Record<string, string> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

export function quoteString(text: string): string {
  return `'${text.replace(/['\\\n\r\t]/g, (found) => STRING_ESCAPES[found] ?? `\\${found}`)}'`;
}

/**
 * Whether a statement or its parameters may hold a password or a key. A mistyped statement holds
 * its password as well as a correct one, so this goes by words and prefers to say yes.
 */
export function mayHoldSecret(text: string): boolean {
  const signs = [
    /pas+wo?r?d|passphrase|secret(?!ar)|credential|(api|private|access|auth)[_ -]?(key|token)/i,
    // The start of an API key.
    /\brgk_/,
    // The user information of a URL.
    /:\/\/[^\s/:@]*:[^\s/@]+@/,
  ];
  const code = codeTokens(text)
    .map((token) => token.text.replaceAll('`', ''))
    .join(' ');
  const administersUser =
    /\b(create|alter|replace|alter current) user\b|\buser \. (create|alter)\b/i;
  return administersUser.test(code) || signs.some((sign) => sign.test(text));
}

/** The tokens that follow `CYPHER [version] [option=value …]`, or all if they do not begin so. */
function afterOptions(tokens: Token[]): Token[] {
  if (tokens[0]?.text.toUpperCase() !== 'CYPHER') return tokens;
  let at = tokens[1]?.kind === 'number' ? 2 : 1;
  while (tokens[at + 1]?.text === '=') at += 3;
  return tokens.slice(at);
}

/** The word EXPLAIN or PROFILE, which stands first or follows the options. */
export function planKeyword(statement: string): Token | undefined {
  const [token] = afterOptions(codeTokens(statement));
  return token && /^(EXPLAIN|PROFILE)$/i.test(token.text) ? token : undefined;
}

/** Whether a statement is a private query that is run, and so may spend privacy budget. */
export function runsPrivately(statement: string): boolean {
  const keyword = planKeyword(statement);
  if (keyword?.text.toUpperCase() === 'EXPLAIN') return false;
  const [first] = afterOptions(codeTokens(statement.slice(keyword?.to ?? 0)));
  return first?.text.toUpperCase() === 'PRIVATE';
}

/** The statement in a form that is planned but not run, and by how much its positions have moved. */
export function explained(statement: string): { statement: string; shift: number } {
  const keyword = planKeyword(statement);
  if (keyword === undefined) return { statement: `EXPLAIN ${statement}`, shift: 'EXPLAIN '.length };
  const [before, after] = [statement.slice(0, keyword.from), statement.slice(keyword.to)];
  return { statement: `${before}EXPLAIN${after}`, shift: 0 };
}
