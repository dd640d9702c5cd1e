// JSON.parse would round integers above 2^53 and confuse 1.0 with 1, so parameters have a parser.
import type { Value } from '../api/values';

const DEPTH_MAX = 100;
const SPACE = /\s*/y;
const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/y;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const CONSTANT = /true|false|null/y;

/** Reads a JSON object. A number with a point or an exponent is a float; any other is an integer. */
export function parseParameters(text: string): Record<string, Value> {
  return text.trim() === '' ? {} : Object.fromEntries(new Parser(text).document());
}

class Parser {
  private at = 0;

  constructor(private readonly text: string) {}

  document(): Map<string, Value> {
    if (!this.accept('{'))
      this.fail('The parameters must be a JSON object, such as {"name": "Ada"}');
    const entries = this.entries(1);
    this.match(SPACE);
    if (this.at < this.text.length) this.fail('There is text after the closing brace');
    return entries;
  }

  private value(depth: number): Value {
    if (depth > DEPTH_MAX) this.fail(`Values are nested more than ${DEPTH_MAX} levels deep`);
    if (this.accept('{')) return { kind: 'map', entries: this.entries(depth + 1) };
    if (this.accept('[')) return this.items(']', () => this.value(depth + 1));
    const constant = this.match(CONSTANT);
    if (constant !== undefined) return constant === 'null' ? null : constant === 'true';
    return (
      this.string() ??
      this.number() ??
      this.fail('Expected a value, such as a number or a string in double quotes')
    );
  }

  private entries(depth: number): Map<string, Value> {
    const entries = new Map<string, Value>();
    this.items('}', () => {
      this.match(SPACE);
      const start = this.at;
      const key = this.string() ?? this.fail('Expected a name in double quotes');
      if (entries.has(key)) this.fail(`The name "${key}" appears twice`, start);
      if (!this.accept(':')) this.fail('Expected a colon');
      entries.set(key, this.value(depth));
    });
    return entries;
  }

  private items<Item>(closing: string, item: () => Item): Item[] {
    if (this.accept(closing)) return [];
    const items = [item()];
    while (this.accept(',')) items.push(item());
    if (!this.accept(closing)) this.fail(`Expected a comma or ${closing}`);
    return items;
  }

  private string(): string | undefined {
    const start = this.at;
    if (this.text[start] !== '"') return undefined;
    const literal = this.match(STRING) ?? this.fail('The string is not closed');
    try {
      return JSON.parse(literal);
    } catch {
      return this.fail('The string has a line break or an invalid escape', start);
    }
  }

  private number(): bigint | number | undefined {
    const start = this.at;
    const literal = this.match(NUMBER);
    if (literal === undefined) return undefined;
    if (/[.eE]/.test(literal)) {
      const float = Number(literal);
      return Number.isFinite(float)
        ? float
        : this.fail(`${literal} is too large for a float`, start);
    }
    const integer = BigInt(literal);
    if (BigInt.asIntN(64, integer) === integer) return integer;
    return this.fail(`The integer ${literal} does not fit into 64 bits`, start);
  }

  /** Skips white space, and then the symbol if it follows. */
  private accept(symbol: string): boolean {
    this.match(SPACE);
    if (this.text[this.at] !== symbol) return false;
    this.at += 1;
    return true;
  }

  private match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text)?.[0];
    this.at += found?.length ?? 0;
    return found;
  }

  private fail(cause: string, at = this.at): never {
    const lines = this.text.slice(0, at).split('\n');
    throw new Error(`${cause} (line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}).`);
  }
}
