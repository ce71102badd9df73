/** The interface that Avro, Protobuf and JSON Schema implement for the registry and the serializers. */

export const SCHEMA_TYPES = ['AVRO', 'PROTOBUF', 'JSON'] as const;
export type SchemaType = (typeof SCHEMA_TYPES)[number];

/** Maximum length of a schema's text. */
export const MAX_SCHEMA_BYTES = 1_000_000;
/** Maximum nesting depth of a schema, and of a value that is encoded or decoded with it. */
export const MAX_SCHEMA_DEPTH = 100;

/** The JSON member with the fields of a Protobuf message that its schema does not define, in base64. */
export const UNKNOWN_FIELDS = '@unknown';

/** A schema's reference to a version of another subject. */
export interface SchemaReference {
  /** The Avro type name, Protobuf import path or JSON Schema `$ref` that the reference resolves. */
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface SchemaSource {
  /** For Protobuf, either `.proto` text or a base64 `FileDescriptorProto`. */
  readonly text: string;
  /**
   * The text of every direct and transitive reference, by reference name, with dependencies before their
   * dependents. Nothing else is ever resolved: no URL is fetched and no file is read.
   */
  readonly dependencies: ReadonlyMap<string, string>;
}

export interface ValueOptions {
  /**
   * False selects Avro's JSON encoding and Protobuf's minimal JSON instead of the logical view. In that view,
   * Avro's logical types are numbers and ISO 8601 text, unions have no wrapper unless they need one, and
   * Protobuf messages include unknown fields and zero fields without presence. A string could hold a decimal
   * or its bytes, so `encode` rejects one unless this is set.
   */
  readonly logicalTypes?: boolean | undefined;
  /**
   * The Protobuf message to encode, by default the first one in the file. Decoding uses it only if the
   * indexes are ambiguous.
   */
  readonly messageName?: string | undefined;
  /** Called if the JSON that `decode` returns lacks some of the data, or cannot be encoded again. */
  readonly onLoss?: ((message: string) => void) | undefined;
}

/** The messages of a Protobuf schema. A payload starts with message indexes. Methods throw `SchemaError`. */
export interface SchemaMessages {
  /** Returns the full names, top-level messages first. */
  names(): string[];
  /** @param preferred applies if the indexes are ambiguous */
  nameOf(payload: Buffer, preferred?: string): string;
  bodyOf(payload: Buffer): Buffer;
}

export interface ParsedSchema {
  readonly type: SchemaType;
  /** The fully qualified record or message name, or the JSON Schema title. */
  readonly name: string | null;
  /** Sources with the same canonical text match the same version of a subject. */
  readonly canonicalText: string;
  /**
   * Why the types of a stored schema could not be resolved, or null if they were. The methods that need them
   * throw a `SchemaError` with this reason.
   */
  readonly defect: string | null;
  /** The canonical text after normalization, for `normalize=true`. */
  normalizedText(): string;
  /** Only for Protobuf: either text with the default JSON names that the source declares, as in Confluent. */
  textWithJsonNames?(isNormalized: boolean): string;
  /** The text for a `format` query parameter, such as `serialized`, or null if the format is unknown. */
  formattedText(format: string): string | null;
  /**
   * Lists the reasons why this schema cannot read data that was written with `writer`, a schema of the same
   * type. An empty list means that it is backward compatible with `writer`. A JSON Schema's patterns can
   * backtrack indefinitely, so compare untrusted schemas in a worker.
   * @throws SchemaError `SCHEMA_INVALID` if a limit, an unsupported pattern or a defect prevents a verdict
   */
  incompatibilitiesWith(writer: ParsedSchema): string[];
  /**
   * Decodes the bytes that follow the schema ID in a record, including Protobuf's message indexes. Returns
   * JSON text, so that 64-bit integers stay exact.
   * @throws SchemaError `VALUE_INVALID`
   */
  decode(payload: Buffer, options?: ValueOptions): string;
  /**
   * The inverse of `decode`.
   * @throws SchemaError `VALUE_INVALID`, naming the field that does not match the schema
   */
  encode(json: string, options?: ValueOptions): Buffer;
  /**
   * Returns JSON text in the logical view for a user to fill in.
   * @throws SchemaError `VALUE_INVALID` if the schema has no small value
   */
  sample(messageName?: string): string;
  /** Only for Protobuf. */
  readonly messages?: SchemaMessages;
}

/** @throws SchemaError `SCHEMA_INVALID` */
export type ParseSchema = (source: SchemaSource) => ParsedSchema;

/** A schema is invalid, or a value does not match its schema. */
export class SchemaError extends Error {
  override readonly name = 'SchemaError';
  readonly code: 'SCHEMA_INVALID' | 'VALUE_INVALID';

  constructor(code: SchemaError['code'], message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

export function invalidValue(message: string): SchemaError {
  return new SchemaError('VALUE_INVALID', message);
}

/** Returns a `SchemaError` instead of throwing it. */
export function attempt<T>(action: () => T): T | SchemaError {
  try {
    return action();
  } catch (error) {
    if (error instanceof SchemaError) return error;
    throw error;
  }
}

/** The inverse of `attempt`. */
export function orThrow<T>(result: T | SchemaError): T {
  if (result instanceof SchemaError) throw result;
  return result;
}
