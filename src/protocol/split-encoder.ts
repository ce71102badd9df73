import { unsignedVarintSize, writeUnsignedVarint } from '../base/varint.ts';
import { type Codec, codecOf } from './codec.ts';
import type { FieldSpec, MessageSpec, StructSpec } from './schema.ts';

/** A message schema, or a nested struct combined with the message's versions. */
export type SplitSpec = Pick<MessageSpec, 'name' | 'versions' | 'flexible' | 'fields'>;

/**
 * Encodes a message or nested struct in chunks, split around one of its arrays, so that a large value can be
 * encoded incrementally. The concatenated chunks equal the codec's output. They include no header, and
 * records fields are not supported.
 */
export class SplitEncoder {
  readonly #array: string;
  readonly #before: MessageSpec;
  readonly #middle: MessageSpec;
  readonly #after: MessageSpec;

  /**
   * @param array Name of the array field to split on. Neither it nor any field before it may be tagged, and
   * the array must not be null.
   */
  constructor(spec: SplitSpec, array: string) {
    const fields = Object.entries(spec.fields());
    const index = fields.findIndex(([name]) => name === array);
    if (index < 0) throw new Error(`${spec.name} has no field ${array}`);
    this.#array = array;
    this.#before = partialSpec(spec, fields.slice(0, index));
    this.#middle = partialSpec(spec, fields.slice(index, index + 1));
    this.#after = partialSpec(spec, fields.slice(index + 1));
  }

  /**
   * Encodes the fields before the array, followed by the element count.
   * @throws ProtocolError if this version cannot represent the value.
   */
  head(version: number, value: object, count: number): Buffer {
    const codec = codecOf(this.#before, version);
    const fields = withoutTags(codec, codec.encode(value));
    const length = Buffer.allocUnsafe(lengthBytes(codec, count));
    if (codec.flexible) writeUnsignedVarint(length, 0, count + 1);
    else length.writeInt32BE(count);
    return Buffer.concat([fields, length]);
  }

  /**
   * Encodes a slice of the array's elements.
   * @throws ProtocolError if this version cannot represent them.
   */
  elements(version: number, elements: readonly object[]): Buffer {
    const codec = codecOf(this.#middle, version);
    const bytes = withoutTags(codec, codec.encode({ [this.#array]: elements }));
    // Drop this slice's element count; `head` has written the total.
    return bytes.subarray(lengthBytes(codec, elements.length));
  }

  /**
   * Encodes the fields after the array.
   * @throws ProtocolError if this version cannot represent the value.
   */
  tail(version: number, value: object): Buffer {
    return codecOf(this.#after, version).encode(value);
  }
}

/** Returns the element struct of an array field, for nested splitting. */
export function elementSpec(spec: SplitSpec, array: string): SplitSpec {
  const field = spec.fields()[array];
  if (field?.type !== 'array') throw new Error(`${spec.name} has no array ${array}`);
  const { name, fields } = field.element as StructSpec;
  return { name, versions: spec.versions, flexible: spec.flexible, fields: () => fields };
}

function partialSpec(spec: SplitSpec, fields: readonly (readonly [string, FieldSpec])[]): MessageSpec {
  const picked = Object.fromEntries(fields);
  const { name, versions, flexible } = spec;
  return { name, versions, flexible, kind: 'data', fields: () => picked };
}

/**
 * Strips the trailing tagged field count of a flexible version. The count must be 0, because only `tail` can
 * encode tagged fields.
 */
function withoutTags(codec: Codec<MessageSpec>, bytes: Buffer): Buffer {
  return codec.flexible ? bytes.subarray(0, -1) : bytes;
}

function lengthBytes(codec: Codec<MessageSpec>, count: number): number {
  return codec.flexible ? unsignedVarintSize(count + 1) : 4;
}
