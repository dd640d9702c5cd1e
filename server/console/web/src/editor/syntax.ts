import { type Token, tokenize } from '../api/cypher';
import { COMMON_NAMES, CONSTANTS, KEYWORDS } from './keywords';

/** What a name stands for. `other` is a keyword, a variable or a function. */
export type Place = 'label' | 'type' | 'property' | 'key' | 'parameter' | 'other';

export type Style = 'keyword' | 'string' | 'number' | 'comment' | 'name' | 'parameter';

interface Bracket {
  kind: 'round' | 'list' | 'relationship' | 'map' | 'query';
  /** Whether the current entry of a map is past its colon. */
  isInValue: boolean;
}

const OPENS_QUERY = /^(CALL|EXISTS|COUNT|COLLECT|UNION|THEN|ELSE|NEXT)$/i;

/** For each token, and for the end, what a name in its place would stand for. */
export function places(tokens: Token[]): Place[] {
  const found: Place[] = ['other'];
  const open: Bracket[] = [];
  let isInLabels = false;
  tokens.forEach(({ text, kind }, at) => {
    const previous = tokens[at - 1]?.text ?? '{';
    if (text === '(') open.push({ kind: 'round', isInValue: false });
    if (text === '[')
      open.push({ kind: previous === '-' ? 'relationship' : 'list', isInValue: false });
    if (text === '{') {
      const isQuery = previous === ')' || previous === '{' || OPENS_QUERY.test(previous);
      open.push({ kind: isQuery ? 'query' : 'map', isInValue: false });
    }
    if (')]}'.includes(text)) open.pop();

    const bracket = open.at(-1);
    const map = bracket?.kind === 'map' ? bracket : undefined;
    const endsKey = text === ':' && map?.isInValue === false;
    if (map && (endsKey || text === ',')) map.isInValue = endsKey;
    // In a list, a bar after a label belongs to a comprehension.
    const joins = '&!'.includes(text) || (text === '|' && bracket?.kind !== 'list');
    const expectsLabel: boolean = (text === ':' && !endsKey) || (isInLabels && joins);
    isInLabels = expectsLabel || (isInLabels && kind !== 'symbol' && isLabel(found[at]));

    if (expectsLabel) found.push(bracket?.kind === 'relationship' ? 'type' : 'label');
    else if (text === '$') found.push('parameter');
    else if (text === '.' && previous !== '.') found.push('property');
    else if (map && (text === '{' || text === ',')) found.push('key');
    else found.push('other');
  });
  return found;
}

function isLabel(place: Place | undefined): boolean {
  return place === 'label' || place === 'type';
}

/** The tokens that have a colour, in their order. */
export function styledTokens(text: string): { token: Token; style: Style }[] {
  const tokens = tokenize(text);
  const code = tokens.filter((token) => token.kind !== 'comment');
  const placeOf = places(code);
  const styles = new Map(
    code.map((token, at) => [token, styleOf(token, placeOf[at], code[at + 1])]),
  );
  return tokens.flatMap((token) => {
    const style = token.kind === 'comment' ? 'comment' : styles.get(token);
    return style ? [{ token, style }] : [];
  });
}

function styleOf(
  token: Token,
  place: Place | undefined,
  next: Token | undefined,
): Style | undefined {
  if (token.text === '$' || (place === 'parameter' && token.kind !== 'symbol')) return 'parameter';
  if (token.kind === 'string' || token.kind === 'number') return token.kind;
  if (token.kind === 'symbol') return undefined;
  if (isLabel(place)) return 'name';
  if (place !== 'other' || next?.text === ':' || next?.text === '.') return undefined;
  const word = token.text.toUpperCase();
  if (CONSTANTS.has(word)) return 'number';
  return KEYWORDS.has(word) && !COMMON_NAMES.has(token.text) ? 'keyword' : undefined;
}
