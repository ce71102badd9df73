import type { Uuid } from '../base/uuid.ts';

/**
 * The DSL for message and record schemas. One definition covers all versions:
 *
 *     export const HeartbeatRequest = message(
 *       { name: 'HeartbeatRequest', kind: 'request', apiKey: 12, versions: '0-4', flexible: '4+' },
 *       () => ({
 *         groupId: string('0+', { entityType: 'groupId' }),
 *         generationId: int32('0+'),
 *         memberId: string('0+'),
 *         groupInstanceId: string('3+', { nullable: '3+', default: null }),
 *       }),
 *     );
 *     export type HeartbeatRequest = MessageOf<typeof HeartbeatRequest>;
 *
 * Fields are listed in wire order. Version ranges use Kafka's notation: `'2+'`, `'0-3'`, `'1'` or `'none'`.
 * A field without a `default` uses its type's default: 0, false, '', empty bytes, the zero UUID, an empty
 * array, a struct of defaults, or null for `records`. Fields are evaluated only when a codec first needs
 * them (see `codec.ts`).
 */

/** A version range: `'2+'` (open-ended), `'0-3'` (inclusive), `'1'` or `'none'`. */
export type Versions = string;

/** The kind of entity that a field identifies. Does not affect the encoding. */
export type EntityType = 'topicName' | 'groupId' | 'transactionalId' | 'producerId' | 'brokerId';

/**
 * Represents Java's `Long.MAX_VALUE`, the default high watermark in `FetchRequest`. This is the only int64
 * beyond 2^53 that is decoded to a number.
 */
export const MAX_INT64 = 2 ** 63;

/** Bytes that are sent without copying, such as a `FileRange` from the disk port. */
export interface RecordsRange {
  readonly lengthBytes: number;
}

/** Input for a `records` field: a buffer, a range, or a sequence of both. */
export type RecordsInput = Buffer | RecordsRange | readonly (Buffer | RecordsRange)[];

/** A tagged field that the schema does not define. It is preserved so that it can be re-encoded. */
export interface UnknownTaggedField {
  readonly tag: number;
  readonly data: Buffer;
}

/** Maps schema type names to the types produced by decoding. */
export interface DecodedTypes {
  bool: boolean;
  int8: number;
  int16: number;
  uint16: number;
  int32: number;
  uint32: number;
  /** Must be a safe integer; values beyond ±2^53 cause a ProtocolError unless the field is `clamped`. */
  int64: number;
  /** An int64 that uses the full range, such as a hash or a record timestamp. */
  wideInt64: bigint;
  float64: number;
  string: string;
  uuid: Uuid;
  /** A copy of the bytes. */
  bytes: Buffer;
  /** A view into the input buffer. */
  records: Buffer;
}

/** The types accepted by encoding, a superset of `DecodedTypes`. */
interface InputTypes extends Omit<DecodedTypes, 'wideInt64' | 'records'> {
  wideInt64: bigint | number;
  records: RecordsInput;
}

/** Schema name of a primitive type. */
export type PrimitiveName = keyof DecodedTypes;

export interface FieldOptions<T> {
  /** Versions in which the field may be null. */
  readonly nullable?: Versions;
  /** Makes this a tagged field in all of its versions. */
  readonly tag?: number;
  /** Value used when the field is absent from the wire. */
  readonly default?: T | null;
  /** Silently drops the value, instead of failing, when encoding a version that lacks the field. */
  readonly ignorable?: true;
  /** Marks the field as part of the key that Kafka indexes the array by. Does not affect the encoding. */
  readonly mapKey?: true;
  readonly entityType?: EntityType;
  /** Marks bytes that Kafka does not copy. Does not affect the encoding. */
  readonly zeroCopy?: true;
  /** Overrides the message's flexible versions for this field. */
  readonly flexible?: 'none';
  /**
   * Decodes an int64 beyond ±2^53 to the nearest safe integer instead of failing. Only for an offset that is
   * checked against a log and never persisted.
   */
  readonly clamped?: true;
}

/** Runtime description of a field, used by the codec compiler. */
export interface FieldSpec {
  readonly type: PrimitiveName | 'array' | 'struct';
  /** The array's element type or the nested struct; null for primitives. */
  readonly element: PrimitiveName | StructSpec | null;
  readonly versions: Versions;
  readonly options: FieldOptions<unknown>;
}

/** Runtime description of a struct, used by the codec compiler. */
export interface StructSpec {
  readonly name: string;
  /** Versions of a common struct; null for an inline struct. */
  readonly versions: Versions | null;
  readonly fields: Readonly<Record<string, FieldSpec>>;
}

/**
 * A field with static types. `Value` is the decoded type, `Input` the type accepted by encoding, and
 * `Required` whether the input must include the field. The three properties are phantoms that exist only for
 * type checking.
 */
export interface Field<Value, Input, Required extends boolean> extends FieldSpec {
  readonly valueType: Value;
  readonly inputType: Input;
  readonly required: Required;
}

type AnyField = Field<unknown, unknown, boolean>;
type Fields = Readonly<Record<string, AnyField>>;

/** A struct with the static types of its fields. */
export interface Struct<F extends Fields> extends StructSpec {
  readonly fields: F;
}

/** The message types of Kafka's schema files. */
export type MessageKind =
  'request' | 'response' | 'header' | 'data' | 'metadata' | 'coordinator-key' | 'coordinator-value';

export type ListenerKind = 'broker' | 'controller';

/** A message's schema without its fields. */
export interface MessageDescriptor {
  readonly name: string;
  readonly kind: MessageKind;
  /** The API key of a request or response, or the type ID of a record. */
  readonly apiKey?: number;
  readonly listeners?: readonly ListenerKind[];
  readonly versions: Versions;
  readonly flexible: Versions;
  /** The highest version is served only if unstable versions are enabled. */
  readonly latestVersionUnstable?: true;
}

/** A message schema without static field types, as used by dispatch tables and the compiler. */
export interface MessageSpec extends MessageDescriptor {
  /** The fields in wire order; evaluated once, on the first call. */
  fields(): Readonly<Record<string, FieldSpec>>;
}

/** A message's schema with its static types. */
export interface MessageSchema<F extends Fields> extends MessageSpec {
  fields(): F;
}

type DecodedStruct<F extends Fields> = { -readonly [K in keyof F]: F[K]['valueType'] } & TaggedSection;

type InputStruct<F extends Fields> = {
  readonly [K in keyof F as F[K]['required'] extends true ? K : never]: F[K]['inputType'];
} & {
  readonly [K in keyof F as F[K]['required'] extends true ? never : K]?: F[K]['inputType'] | undefined;
} & Readonly<TaggedSection>;

/** In flexible versions, any struct may contain unknown tagged fields. */
type TaggedSection = { unknownTaggedFields?: readonly UnknownTaggedField[] | undefined };

/** A message whose schema is known only at run time, as in dispatch tables. */
export type UntypedMessage = Record<string, unknown>;

/**
 * The type of a decoded message. It has the fields of all versions; those absent from the decoded version
 * hold their defaults.
 */
export type MessageOf<S extends MessageSpec> =
  S extends MessageSchema<infer F> ? DecodedStruct<F> : UntypedMessage;

/**
 * The type of a message to encode. A field is optional, and falls back to its default, if it declares a
 * default, is tagged or ignorable, or is not present in all versions. If the schema is known only at run
 * time, any object is accepted and the encoder validates it.
 */
export type InputOf<S extends MessageSpec> = S extends MessageSchema<infer F> ? InputStruct<F> : object;

type OrNull<T, O> = O extends { readonly nullable: string } ? T | null : T;

type IsRequired<V, O> = V extends '0+'
  ? O extends { readonly default: unknown } | { readonly tag: number } | { readonly ignorable: true }
    ? false
    : true
  : false;

type PrimitiveField<N extends PrimitiveName, V, O> = Field<
  OrNull<DecodedTypes[N], O>,
  OrNull<InputTypes[N], O>,
  IsRequired<V, O>
>;

type PrimitiveBuilder<N extends PrimitiveName> = <
  const V extends Versions,
  const O extends FieldOptions<DecodedTypes[N]> = NoOptions,
>(
  versions: V,
  options?: O,
) => PrimitiveField<N, V, O>;

const NO_OPTIONS: FieldOptions<unknown> = {};

/** Casts a spec to its phantom-typed field. The cast is unchecked. */
function field<F>(spec: FieldSpec): F {
  return spec as F;
}

function primitive<N extends PrimitiveName>(type: N): PrimitiveBuilder<N> {
  return (versions, options) => field({ type, element: null, versions, options: options ?? NO_OPTIONS });
}

/** One byte; any nonzero value is true. */
export const bool = primitive('bool');
export const int8 = primitive('int8');
export const int16 = primitive('int16');
export const uint16 = primitive('uint16');
export const int32 = primitive('int32');
export const uint32 = primitive('uint32');
/** A signed 64-bit integer that must be a safe integer. */
export const int64 = primitive('int64');
/** A full-range signed 64-bit integer, decoded as a bigint. */
export const wideInt64 = primitive('wideInt64');
/** An IEEE 754 double. */
export const float64 = primitive('float64');
/** A UTF-8 string of at most 32,767 bytes. */
export const string = primitive('string');
/** 16 bytes on the wire, represented as a string in memory. */
export const uuid = primitive('uuid');
/** A byte array, copied on decoding. */
export const bytes = primitive('bytes');
/** Record batches. Decoding returns a view, and encoding can send them without copying. */
export const records = primitive('records');

type ElementValue<E> = E extends PrimitiveName
  ? DecodedTypes[E]
  : E extends Struct<infer F>
    ? DecodedStruct<F>
    : never;

type ElementInput<E> = E extends PrimitiveName
  ? InputTypes[E]
  : E extends Struct<infer F>
    ? InputStruct<F>
    : never;

type ArrayField<E, V, O> = Field<
  OrNull<ElementValue<E>[], O>,
  OrNull<readonly ElementInput<E>[], O>,
  IsRequired<V, O>
>;
type StructField<F extends Fields, V, O> = Field<
  OrNull<DecodedStruct<F>, O>,
  OrNull<InputStruct<F>, O>,
  IsRequired<V, O>
>;
type NoOptions = Record<never, never>;

/** An array of primitives (by type name) or of a common struct. */
export function array<
  const V extends Versions,
  E extends PrimitiveName | Struct<Fields>,
  const O extends FieldOptions<never> = NoOptions,
>(versions: V, element: E, options?: O): ArrayField<E, V, O> {
  return field({ type: 'array', element, versions, options: options ?? NO_OPTIONS });
}

/** An array of an inline struct. */
export function structs<
  const V extends Versions,
  F extends Fields,
  const O extends FieldOptions<never> = NoOptions,
>(versions: V, name: string, fields: F, options?: O): ArrayField<Struct<F>, V, O> {
  return array(versions, { name, versions: null, fields }, options);
}

/** A field that holds one common struct. */
export function single<
  const V extends Versions,
  F extends Fields,
  const O extends FieldOptions<never> = NoOptions,
>(versions: V, element: Struct<F>, options?: O): StructField<F, V, O> {
  return field({ type: 'struct', element, versions, options: options ?? NO_OPTIONS });
}

/** A field that holds one inline struct. */
export function nested<
  const V extends Versions,
  F extends Fields,
  const O extends FieldOptions<never> = NoOptions,
>(versions: V, name: string, fields: F, options?: O): StructField<F, V, O> {
  return single(versions, { name, versions: null, fields }, options);
}

/** Defines a struct that is shared by several fields. */
export function commonStruct<F extends Fields>(name: string, versions: Versions, fields: F): Struct<F> {
  return { name, versions, fields };
}

/** Defines a message schema. `fields` is evaluated lazily to keep module loading cheap. */
export function message<F extends Fields>(descriptor: MessageDescriptor, fields: () => F): MessageSchema<F> {
  let evaluated: F | null = null;
  return { ...descriptor, fields: () => (evaluated ??= fields()) };
}
