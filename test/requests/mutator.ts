import type { Random } from '../../src/base/random.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import type { FieldSpec, PrimitiveName, UntypedMessage } from '../../src/protocol/schema.ts';
import { BatchField } from '../../src/records/batch.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import {
  type Fields,
  fieldsIn,
  fill,
  isNullable,
  nestedFields,
  primitiveOf,
  type Values,
} from './schema-values.ts';

const MAX_STRING_BYTES = 32_767;
const STRINGS: readonly string[] = [
  '',
  '*',
  '1',
  '-1',
  '(',
  'a.*',
  '__proto__',
  'toString',
  '\u0000',
  '\u{1f600}',
  'User:nobody',
  'cleanup.policy',
  'min.insync.replicas',
  'ip',
  'client-id',
  'consumer',
  'x'.repeat(300),
  'x'.repeat(MAX_STRING_BYTES),
];
const SMALL_INTEGERS: readonly number[] = [-2, -1, 0, 1, 2, 3, 4, 100];
const INTEGER_BITS: Readonly<Partial<Record<PrimitiveName, number>>> = { int8: 8, int16: 16, int32: 32 };
/** Byte positions of fields in the header of a record batch. */
const BATCH_HEADER_FIELDS: readonly number[] = [
  BatchField.baseOffset,
  BatchField.batchLength,
  BatchField.attributes,
  BatchField.producerId,
  BatchField.producerEpoch,
  BatchField.recordCount,
];

/** Names and IDs of resources that exist in the cluster. */
export interface ExistingResources {
  readonly names: readonly string[];
  readonly topicIds: readonly string[];
}

/** Turns a valid request into schema-valid ones with duplicate, contradictory and extreme entries. */
export class Mutator {
  readonly #random: Random;
  readonly #version: number;
  readonly #values: Values;
  readonly #existing: ExistingResources;

  /** @param values the field values of the valid request; see `fill` */
  constructor(random: Random, version: number, values: Values, existing: ExistingResources) {
    this.#random = random;
    this.#version = version;
    this.#values = values;
    this.#existing = existing;
  }

  /** Returns the valid request with a few mutations applied. */
  request(fields: Fields): UntypedMessage {
    let request = fill(fields, this.#version, this.#values);
    for (let i = this.#random.pick([1, 1, 1, 2, 3, 8]); i > 0; i--)
      request = this.#mutateStruct(fields, request);
    return request;
  }

  /** Returns a copy with one field mutated. Prefers arrays and structs, because they hold the entries. */
  #mutateStruct(fields: Fields, struct: UntypedMessage): UntypedMessage {
    const all = fieldsIn(fields, this.#version);
    if (all.length === 0) return struct;
    const compound = all.filter(([, { element }]) => element !== null);
    const [name, field] = this.#random.pick(compound.length > 0 && this.#random.chance(0.6) ? compound : all);
    if (isNullable(field, this.#version) && this.#random.chance(0.2)) return { ...struct, [name]: null };
    const value = struct[name];
    const changed =
      field.type === 'array'
        ? this.#mutateArray(field, (value ?? []) as unknown[])
        : this.#mutateValue(field, value);
    return { ...struct, [name]: changed };
  }

  #mutateArray(field: FieldSpec, items: readonly unknown[]): unknown[] {
    const random = this.#random;
    if (items.length === 0) return [this.#mutateValue(field, null)];
    const index = random.below(items.length);
    const item = items[index];
    const variant = () => this.#mutateValue(field, item);
    const mutations = [
      () => [],
      () => [...items, item],
      () => [...items, variant()],
      () => [variant(), ...items],
      () => [...items, variant(), variant()],
      () => items.with(index, variant()),
      () => items.with(index, variant()),
    ];
    return random.pick(mutations)();
  }

  #mutateValue(field: FieldSpec, value: unknown): unknown {
    const nested = nestedFields(field);
    if (nested === null) return this.#mutatePrimitive(primitiveOf(field), value);
    return this.#mutateStruct(
      nested,
      (value as UntypedMessage | null) ?? fill(nested, this.#version, this.#values),
    );
  }

  #mutatePrimitive(type: PrimitiveName, value: unknown): unknown {
    const random = this.#random;
    const bits = INTEGER_BITS[type];
    if (bits !== undefined) {
      const limit = 2 ** (bits - 1);
      return random.pick(random.chance(0.3) ? [limit - 1, -limit] : SMALL_INTEGERS);
    }
    switch (type) {
      case 'bool':
        return value !== true;
      case 'int64':
        return random.pick(
          random.chance(0.3) ? [Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER] : SMALL_INTEGERS,
        );
      case 'wideInt64':
        return random.pick([...SMALL_INTEGERS.map(BigInt), -3n, -4n, -5n, -6n, 2n ** 63n - 1n, -(2n ** 63n)]);
      case 'uint16':
      case 'uint32':
        return random.pick([0, 1, 65_535]);
      case 'float64':
        return random.pick([-1, 0, 0.5, 1e300, Number.NaN, Number.POSITIVE_INFINITY]);
      case 'string':
        return random.pick(random.chance(0.4) ? this.#existing.names : STRINGS);
      case 'uuid':
        return random.pick(random.chance(0.7) ? this.#existing.topicIds : [ZERO_UUID, `${'B'.repeat(21)}A`]);
      case 'bytes':
        return random.bytes(random.pick([0, 1, 20]));
      default:
        return this.#randomBatch();
    }
  }

  /** Returns a batch that may have a producer ID and may have random bytes in a header field. */
  #randomBatch(): Buffer {
    const random = this.#random;
    const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: random.chance(0.7) };
    const batch = batchOf(['x'], random.chance(0.3) ? {} : producer);
    if (random.chance(0.5)) random.bytes(8).copy(batch, random.pick(BATCH_HEADER_FIELDS));
    return batch;
  }
}
