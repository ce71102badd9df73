/**
 * Checks the structure of an Avro payload without allocating. A few corrupt bytes can declare billions of
 * items, and items such as nulls take no space, so the payload's length alone does not bound the decoder.
 */
import { Budget } from '../budget.ts';
import { MAX_SCHEMA_DEPTH, SchemaError } from '../format.ts';
import { type AvroType, type ArrayType, type MapType, typeName } from './types.ts';

/** Maximum number of values in a record, counting every field, item and union. */
export const MAX_VALUES = 10_000_000;
/** A smaller record may have this many values, plus `MAX_VALUES_PER_BYTE` for each of its bytes. */
const MAX_VALUES_WHEN_EMPTY = 100_000;
const MAX_VALUES_PER_BYTE = 16;
/** Maximum combined length of the field names, type names and symbols in a decoded record. */
const MAX_NAME_CHARACTERS = 100_000_000;

const MAX_INT_BYTES = 5;
const MAX_LONG_BYTES = 10;

export function valueBudget(sizeBytes: number): Budget {
  const limit = Math.min(MAX_VALUES, MAX_VALUES_WHEN_EMPTY + MAX_VALUES_PER_BYTE * sizeBytes);
  return new Budget(
    limit,
    () => new SchemaError('VALUE_INVALID', `The record has more than ${limit} values`),
  );
}

/** @throws SchemaError `VALUE_INVALID` unless the payload is exactly one value of the type */
export function checkPayload(type: AvroType, payload: Buffer): void {
  new PayloadScanner(payload).scan(type);
}

class PayloadScanner {
  readonly #payload: Buffer;
  readonly #values: Budget;
  readonly #names: Budget;
  #position = 0;

  constructor(payload: Buffer) {
    this.#payload = payload;
    this.#values = valueBudget(payload.length);
    this.#names = new Budget(MAX_NAME_CHARACTERS, () => this.#corrupt('the decoded record is too large'));
  }

  scan(type: AvroType): void {
    this.#value(type, 0);
    if (this.#position < this.#payload.length) throw this.#corrupt('unexpected bytes after the value');
  }

  #value(type: AvroType, depth: number): void {
    this.#values.spend();
    if (depth > MAX_SCHEMA_DEPTH) throw this.#corrupt(`nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
    switch (type.kind) {
      case 'null':
        return;
      case 'boolean':
        if (this.#byte() > 1) throw this.#corrupt('invalid boolean');
        return;
      case 'int':
        return this.#int();
      case 'long':
        this.#varint(MAX_LONG_BYTES);
        return;
      case 'float':
        return this.#skip(4);
      case 'double':
        return this.#skip(8);
      case 'bytes':
      case 'string':
        return this.#skip(this.#varint(MAX_LONG_BYTES));
      case 'fixed':
        return this.#skip(type.size);
      case 'enum':
        return this.#names.spend(this.#choose(type.symbols, 'enum').length);
      case 'union': {
        const branch = this.#choose(type.branches, 'union');
        this.#names.spend(typeName(branch).length);
        return this.#value(branch, depth);
      }
      case 'record':
        for (const field of type.fields.values()) {
          this.#names.spend(field.name.length);
          this.#value(field.type, depth + 1);
        }
        return;
      default:
        return this.#blocks(type, depth + 1);
    }
  }

  #blocks(type: ArrayType | MapType, depth: number): void {
    for (let count = this.#varint(MAX_LONG_BYTES); count !== 0; count = this.#varint(MAX_LONG_BYTES)) {
      // A negative count is followed by the block's size in bytes.
      if (count < 0) this.#varint(MAX_LONG_BYTES);
      for (let remaining = Math.abs(count); remaining > 0; remaining--) {
        if (type.kind === 'map') this.#skip(this.#varint(MAX_LONG_BYTES));
        this.#value(type.kind === 'map' ? type.values : type.items, depth);
      }
    }
  }

  #choose<T>(choices: readonly T[], kind: string): T {
    const index = this.#varint(MAX_INT_BYTES);
    const choice = choices[index];
    if (choice === undefined) throw this.#corrupt(`${kind} index ${index} is out of range`);
    return choice;
  }

  #int(): void {
    const value = this.#varint(MAX_INT_BYTES);
    if ((value | 0) !== value) throw this.#corrupt('int is out of range');
  }

  /** Reads a zigzag varint. The result is approximate beyond 2^53, which no valid count or length reaches. */
  #varint(maxBytes: number): number {
    let byte = this.#byte();
    const isNegative = (byte & 1) === 1;
    let magnitude = (byte & 0x7f) >> 1;
    for (let length = 1, scale = 64; byte >= 0x80; length++, scale *= 128) {
      if (length === maxBytes) throw this.#corrupt('varint is too long');
      byte = this.#byte();
      if (length === MAX_LONG_BYTES - 1 && byte > 1) throw this.#corrupt('long is out of range');
      magnitude += (byte & 0x7f) * scale;
    }
    return isNegative ? -magnitude - 1 : magnitude;
  }

  #byte(): number {
    const byte = this.#payload[this.#position];
    if (byte === undefined) throw this.#corrupt('the data is truncated');
    this.#position++;
    return byte;
  }

  #skip(length: number): void {
    if (length < 0) throw this.#corrupt('negative length');
    if (length > this.#payload.length - this.#position) throw this.#corrupt('the data is truncated');
    this.#position += length;
  }

  #corrupt(problem: string): SchemaError {
    return new SchemaError('VALUE_INVALID', `Invalid Avro data at byte ${this.#position}: ${problem}`);
  }
}
