/** What the registry and its workers say about schemas. */
import type { SchemaSource, SchemaType } from '../../../schema/format.ts';

export interface Source extends SchemaSource {
  readonly type: SchemaType;
}

/**
 * A way to print a schema. The inlined forms are Avro with its references expanded. `descriptorText` is the
 * text that would be stored for a Protobuf schema's descriptor.
 */
export type Form =
  'canonical' | 'normalized' | 'inlined' | 'inlinedNormalized' | 'descriptor' | 'descriptorText';

/** Two schemas with an equal spelling are the same schema. */
export interface Spelling {
  readonly form: Form;
  /** A worker returns the text, which the analyzer replaces with its digest. */
  readonly value: string;
}

/** The analysis of a schema in a request. */
export interface Canonical {
  /** The text to store. */
  readonly schema: string;
  /** Protobuf texts whose ID it shares, best first. They differ in custom options or default JSON names. */
  readonly equivalentTexts: readonly string[];
  /** Set for a descriptor whose meaning Confluent cannot store, and which it therefore cannot match. */
  readonly isUnportable?: boolean;
  /** Why the schema is not valid as a new one. */
  readonly mistake: string | null;
  /** See `ParsedSchema.defect`. */
  readonly defect: string | null;
  /** What to look for among the stored versions, best match first. */
  readonly spellings: readonly Spelling[];
}

/** The result for a schema that cannot be parsed or compared. */
export interface Invalid {
  readonly invalid: string;
}
