/**
 * Derives the avsc type that reads and writes a schema's binary encoding. avsc compiles names into code and
 * stores maps in plain objects, so it gets an equivalent schema that contains nothing from the user:
 *
 * | Avro type | avsc value                                  |
 * | --------- | ------------------------------------------- |
 * | long      | bigint                                      |
 * | enum      | `{ ordinal }`                               |
 * | record    | `{ f0, f1, ... }`                           |
 * | map       | `{ entries: [{ key, value }, ...] }`        |
 * | union     | null, or `{ [branchName(branch)]: value }`  |
 */
import avsc from 'avsc';
import type { AvroType, UnionType } from './types.ts';

export type WireObject = Readonly<Record<string, unknown>>;

export interface WireMap {
  readonly entries: readonly { readonly key: string; readonly value: unknown }[];
}

export function wireFieldName(index: number): string {
  return `f${index}`;
}

export class WireType {
  readonly #names = new Map<AvroType, string>();
  readonly #types = new Map<string, AvroType>();
  readonly #type: avsc.Type;

  constructor(root: AvroType) {
    const options = { registry: { long: createLongType() }, wrapUnions: true, omitRecordMethods: true };
    this.#type = avsc.Type.forSchema(this.#schemaOf(root) as avsc.Schema, options);
  }

  branchName(branch: AvroType): string {
    return this.#names.get(branch) ?? branch.kind;
  }

  /** The inverse of `branchName`. */
  branchNamed(union: UnionType, name: string): AvroType {
    return this.#types.get(name) ?? (union.branches.find((branch) => branch.kind === name) as AvroType);
  }

  /** The payload must have passed `checkPayload`: avsc trusts counts and lengths. */
  read(payload: Buffer): unknown {
    return this.#type.fromBuffer(payload);
  }

  write(value: unknown): Buffer {
    return this.#type.toBuffer(value);
  }

  #schemaOf(type: AvroType): unknown {
    const known = this.#names.get(type);
    if (known !== undefined) return known;
    switch (type.kind) {
      case 'array':
        return { type: 'array', items: this.#schemaOf(type.items) };
      case 'union':
        // avsc rejects an empty union. It has no values, so the substitute is never read or written.
        return type.branches.length === 0 ? 'null' : type.branches.map((branch) => this.#schemaOf(branch));
      case 'fixed':
        return { type: 'fixed', name: this.#assignName(type), size: type.size };
      case 'enum':
        return record(this.#assignName(type), { ordinal: 'int' });
      case 'map': {
        const name = this.#assignName(type);
        const entry = record(`${name}Entry`, { key: 'string', value: this.#schemaOf(type.values) });
        return record(name, { entries: { type: 'array', items: entry } });
      }
      case 'record': {
        const name = this.#assignName(type);
        const fields = [...type.fields.values()].map((field, index) => [
          wireFieldName(index),
          this.#schemaOf(field.type),
        ]);
        return record(name, Object.fromEntries(fields));
      }
      default:
        return type.kind;
    }
  }

  #assignName(type: AvroType): string {
    const name = `T${this.#names.size}`;
    this.#names.set(type, name);
    this.#types.set(name, type);
    return name;
  }
}

function record(name: string, fields: WireObject): unknown {
  return {
    type: 'record',
    name,
    fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
  };
}

function createLongType(): avsc.Type {
  return avsc.types.LongType.__with({
    fromBuffer: (bytes: Buffer): bigint => bytes.readBigInt64LE(),
    toBuffer: (value: bigint): Buffer => {
      const bytes = Buffer.allocUnsafe(8);
      bytes.writeBigInt64LE(value);
      return bytes;
    },
    fromJSON: BigInt,
    toJSON: String,
    isValid: (value: unknown): boolean => typeof value === 'bigint',
    compare: (a: bigint, b: bigint): number => Math.sign(Number(a - b)),
  });
}
