/** Encodes keys and values with a registered schema. `load` always queries the registry, never a cache. */
import { invalidValue, type ParsedSchema, type ValueOptions } from '../../schema/format.ts';
import type { SchemaReader, VersionSelector } from '../../schema/registry-client.ts';
import { preferredContext } from '../../schema/registry-contexts.ts';
import { contextOf, DEFAULT_CONTEXT, qualify } from '../../schema/subjects.ts';
import type { Part, PlainFormat, RecordHeaders } from './formats.ts';
import { type Frame, headerFrameOf, SCHEMA_HEADERS, type SchemaTag, withSchemaId } from './framing.ts';
import { chosenContext, registeredFor } from './schema-choice.ts';
import { type Candidate, fetchCandidates, sizeOfCandidate } from './schema-index.ts';

/** By default, the schema is the one that the record's header names, or the latest of `TOPIC-PART`. */
export interface EncoderSpec {
  readonly encoding: PlainFormat | 'schema';
  readonly schemaId?: number | undefined;
  readonly schemaContext?: string | undefined;
  readonly subject?: string | undefined;
  readonly version?: VersionSelector | undefined;
  readonly messageName?: string | undefined;
  readonly logicalTypes?: boolean | undefined;
}

export interface Encoder {
  /** Null for a plain format. */
  readonly schemaId: number | null;
  /** The context in which the schema has that ID. */
  readonly schemaContext?: string;
  /**
   * @param headers the record's headers. If one of them names the schema, the data gets no schema ID.
   * @throws SchemaError `VALUE_INVALID`
   */
  encode(text: string, headers?: RecordHeaders): Buffer;
}

export interface SchemaSelection extends Omit<EncoderSpec, 'encoding' | 'schemaId'> {
  readonly topic: string;
  readonly part: Part;
  /** Takes precedence over the subject. */
  readonly tag: SchemaTag | undefined;
}

type EncoderOptions = ValueOptions & { readonly part: Part };

export class SchemaEncoder implements Encoder {
  readonly schemaId: number;
  readonly schemaContext: string;
  readonly #candidate: Candidate;
  readonly #options: EncoderOptions;

  /** @throws RegistryError or SchemaError */
  static async load(registry: SchemaReader, selection: SchemaSelection): Promise<SchemaEncoder> {
    const encoder = new SchemaEncoder(await selectSchema(registry, selection), selection);
    encoder.#parsed();
    return encoder;
  }

  constructor(candidate: Candidate, options: EncoderOptions) {
    this.schemaId = candidate.id;
    this.schemaContext = candidate.context;
    this.#candidate = candidate;
    this.#options = options;
  }

  get sizeBytes(): number {
    return sizeOfCandidate(this.#candidate);
  }

  encode(text: string, headers: RecordHeaders = []): Buffer {
    const header = headerFrameOf(headers, this.#options.part);
    if (header !== null) return this.#encodeForHeader(text, header);
    return withSchemaId(this.schemaId, this.#parsed().encode(text, this.#options));
  }

  /** Consumers trust the header, so it must describe the data. */
  #encodeForHeader(text: string, { tag, payload: indexes }: Frame): Buffer {
    const { part, messageName: chosen } = this.#options;
    const conflict = (named: string): Error =>
      invalidValue(`the header ${SCHEMA_HEADERS[part]} names ${named}; remove it to use another`);
    if (tag !== this.schemaId && tag !== this.#candidate.guid) throw conflict(`schema ${tag}`);
    const schema = this.#parsed();
    if (schema.messages === undefined) return schema.encode(text, this.#options);
    const messageName = schema.messages.nameOf(indexes, chosen);
    if (chosen !== undefined && !`.${messageName}`.endsWith(chosen.replace(/^\.?/, '.')))
      throw conflict(`message ${messageName}`);
    return schema.messages.bodyOf(schema.encode(text, { ...this.#options, messageName }));
  }

  #parsed(): ParsedSchema {
    const { schema } = this.#candidate;
    const parsed = schema instanceof Error ? schema : schema.parse();
    if (parsed instanceof Error) throw parsed;
    return parsed;
  }
}

async function selectSchema(registry: SchemaReader, selection: SchemaSelection): Promise<Candidate> {
  const { topic, part, subject, version } = selection;
  let { tag } = selection;
  let context =
    chosenContext(selection.schemaContext, subject, registry.urlContext) ?? preferredContext(registry);
  if (tag === undefined) {
    const registered = await registry.version(
      qualify(subject ?? `${topic}-${part}`, context ?? DEFAULT_CONTEXT),
      version,
    );
    tag = registered.id;
    context = contextOf(registered.subject);
  }
  const { candidates: all } = await fetchCandidates(registry, tag, context);
  const own =
    context !== null || typeof tag === 'string' ? all.slice(0, 1) : registeredFor(all, [topic], part);
  const candidates = own.length > 0 ? own : all;
  const [selected] = candidates;
  if (candidates.length === 1 && (own.length === 1 || selected?.context === DEFAULT_CONTEXT))
    return selected as Candidate;
  throw invalidValue(
    `the subjects of ${topic} do not determine the context of schema ID ${tag}; choose a schema context`,
  );
}
