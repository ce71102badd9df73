/** The options, input and results of a topic's codec. */
import type { RegistryError } from '../../schema/registry-client.ts';
import type { ENCODINGS, FORMATS, PLAIN_FORMATS } from './format-names.ts';

export type Part = 'key' | 'value';

export type PlainFormat = (typeof PLAIN_FORMATS)[number];
export type Format = (typeof FORMATS)[number];
export type Encoding = (typeof ENCODINGS)[number];

export interface CodecOptions {
  readonly keyFormat?: Format | undefined;
  readonly valueFormat?: Format | undefined;
  /** See `ValueOptions`. */
  readonly logicalTypes?: boolean | undefined;
  /** The only context in which schema IDs are resolved, such as `.staging`. `.` is the default context. */
  readonly schemaContext?: string | undefined;
  /** The subject to which the schema IDs must belong. */
  readonly keySubject?: string | undefined;
  readonly valueSubject?: string | undefined;
  /** The Protobuf message to assume where message indexes are ambiguous. */
  readonly keyMessage?: string | undefined;
  readonly valueMessage?: string | undefined;
}

/** Drops all other properties. */
export function pickCodecOptions(options: CodecOptions): Required<CodecOptions> {
  const { keyFormat, valueFormat, logicalTypes, schemaContext } = options;
  const { keySubject, valueSubject, keyMessage, valueMessage } = options;
  return {
    keyFormat,
    valueFormat,
    logicalTypes,
    schemaContext,
    keySubject,
    valueSubject,
    keyMessage,
    valueMessage,
  };
}

/** Iterated more than once. */
export type RecordHeaders = Iterable<{ readonly key: string | Buffer; readonly value: Buffer | null }>;

export interface CodecRecord {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: RecordHeaders;
}

/** A key or value as it is displayed, filtered and exported. */
export interface Decoded {
  /** `auto` does not parse plain JSON and reports it as `text`; see `isJson`. */
  readonly encoding: Encoding;
  readonly text: string;
  readonly schema: SchemaIdentity | null;
  /** If set, `text` is a fallback: the bytes as text or in base64. */
  readonly failure: DecodeFailure | null;
  /** Set if the schema could not be verified, because the registry is unavailable. */
  readonly warning?: string | undefined;
  /** Why `text` does not restore the data, although the schema is right. */
  readonly loss?: string | undefined;
}

export interface SchemaIdentity {
  /** Null only if a GUID could not be resolved. */
  readonly id: number | null;
  /** Null unless the record names its schema by GUID. */
  readonly guid: string | null;
  /** Null for the default context. */
  readonly context: string | null;
  /** Null unless this is a Protobuf message other than the schema's first. */
  readonly messageName: string | null;
}

/** `registry` means that the registry is unavailable or denies access, so the record may well be valid. */
export type DecodeFailure =
  | { readonly kind: 'undecodable'; readonly message: string }
  | { readonly kind: 'registry'; readonly message: string; readonly cause: RegistryError };

export function undecodable(message: string): DecodeFailure {
  return { kind: 'undecodable', message };
}
