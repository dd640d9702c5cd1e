// Deterministic CBOR (RFC 8949, section 4.2.1). An integer is a `bigint` and a float is a `number`,
// because receipts tell 1 from 1.0.

import { decode, type EncodeOptions, encode, Tagged, Token, Tokenizer, Type } from 'cborg';
import { areEqual } from './bytes';

/** Evidence is malformed, or does not prove what it should. The message is a sentence for the user. */
export class Refusal extends Error {}

export const TAGS = {
  sign1: 18,
  vector32: 85,
  vector64: 86,
  date: 0x52470101,
  localTime: 0x52470102,
  time: 0x52470103,
  localDateTime: 0x52470104,
  dateTime: 0x52470105,
  duration: 0x52470106,
  point: 0x52470107,
  node: 0x52470108,
  relationship: 0x52470109,
  path: 0x5247010a,
} as const;

const ENCODING: EncodeOptions = {
  typeEncoders: { number: (value: number) => new Token(Type.float, value) },
};

export function encodeCbor(item: unknown): Uint8Array {
  return encode(item, ENCODING);
}

class BigIntTokenizer extends Tokenizer {
  override next(): Token {
    const token = super.next();
    const isInteger = Type.equals(token.type, Type.uint) || Type.equals(token.type, Type.negint);
    return isInteger ? new Token(token.type, BigInt(token.value), token.encodedLength) : token;
  }
}

/** A decoded item. Each accessor refuses an item of another type. */
export class Item {
  private constructor(
    readonly value: unknown,
    /** What the item belongs to, such as "The opening". */
    private readonly part: string,
  ) {}

  /** Decodes bytes, and refuses every encoding but the deterministic one. */
  static decode(bytes: Uint8Array, part: string): Item {
    const options = {
      useMaps: true,
      allowBigInt: true,
      tags: Tagged.preserve(...Object.values(TAGS)),
    };
    try {
      const value: unknown = decode(bytes, {
        ...options,
        tokenizer: new BigIntTokenizer(bytes, options),
      });
      if (areEqual(encodeCbor(value), bytes)) return new Item(value, part);
    } catch (cause) {
      throw new Refusal(`${part} is malformed: it is not valid CBOR.`, { cause });
    }
    throw new Refusal(`${part} is malformed: its encoding is not the deterministic one.`);
  }

  malformed(reason: string): Refusal {
    return new Refusal(`${this.part} is malformed: ${reason}.`);
  }

  integer(): bigint {
    if (typeof this.value !== 'bigint' || BigInt.asIntN(64, this.value) !== this.value) {
      throw this.expected('an integer');
    }
    return this.value;
  }

  unsigned(): bigint {
    if (typeof this.value !== 'bigint' || this.value < 0n)
      throw this.expected('an unsigned integer');
    return this.value;
  }

  boolean(): boolean {
    if (typeof this.value !== 'boolean') throw this.expected('a boolean');
    return this.value;
  }

  text(): string {
    if (typeof this.value !== 'string') throw this.expected('a string');
    return this.value;
  }

  bytes(length?: number): Uint8Array {
    if (!(this.value instanceof Uint8Array)) throw this.expected('a byte string');
    if (length !== undefined && this.value.length !== length)
      throw this.expected(`a string of ${length} bytes`);
    return this.value;
  }

  list(): Item[] {
    if (!Array.isArray(this.value)) throw this.expected('a list');
    return this.value.map((value: unknown) => new Item(value, this.part));
  }

  /** The items of a list of fixed length, by the names that the caller gives to its positions. */
  tuple<Name extends string>(...names: Name[]): Record<Name, Item> {
    const items = this.list();
    if (items.length !== names.length) throw this.expected(`a list of length ${names.length}`);
    return Object.fromEntries(names.map((name, index) => [name, items[index]])) as Record<
      Name,
      Item
    >;
  }

  map(): Map<unknown, unknown> {
    if (!(this.value instanceof Map)) throw this.expected('a map');
    return this.value;
  }

  untagged(tag: number): Item {
    if (!(this.value instanceof Tagged) || this.value.tag !== tag)
      throw this.expected(`the tag ${tag}`);
    return new Item(this.value.value, this.part);
  }

  /** Reads a map with integer keys, and refuses it if `read` has left a field unread. */
  fields<T>(read: (fields: Fields) => T): T {
    const unread = new Map(this.map());
    const optional = (key: number): Item | undefined => {
      const value = unread.get(BigInt(key));
      return unread.delete(BigInt(key)) ? new Item(value, this.part) : undefined;
    };
    const required = (key: number): Item => {
      const item = optional(key);
      if (!item) throw this.malformed(`the field ${key} is missing`);
      return item;
    };
    const result = read({ optional, required });
    if (unread.size > 0) throw this.malformed('it has an unknown field');
    return result;
  }

  private expected(what: string): Refusal {
    return this.malformed(`${what} was expected`);
  }
}

export interface Fields {
  required(key: number): Item;
  optional(key: number): Item | undefined;
}
