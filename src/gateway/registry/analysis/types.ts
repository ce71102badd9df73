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
  | 'canonical'
  | 'normalized'
  | 'inlined'
  | 'inlinedNormalized'
  | 'descriptor'
  | 'descriptorText';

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
  /** A descriptor's text with the options that `schema` lacks, as earlier releases stored it. */
  readonly completeText?: string | undefined;
  /** Why the schema is not valid as a new one. */
  readonly mistake: string | null;
  /** See `ParsedSchema.defect`. */
  readonly defect: string | null;
  /** What to look for among the stored versions, best match first. */
  readonly spellings: readonly Spelling[];
}

/** The result for a schema that cannot be parsed. */
export interface Invalid {
  readonly invalid: string;
}
