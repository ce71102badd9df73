/** Converts a topic's keys and values to the text that is displayed, filtered and exported, and back. */
import type { Clock } from '../../io/clock.ts';
import { invalidValue } from '../../schema/format.ts';
import type { RegistryClient, SchemaReader } from '../../schema/registry-client.ts';
import { absoluteReader } from '../../schema/registry-contexts.ts';
import { SizedCache } from './sized-cache.ts';
import {
  type CodecOptions,
  type CodecRecord,
  type Decoded,
  type DecodeFailure,
  type Format,
  type Part,
  type RecordHeaders,
  type SchemaIdentity,
  undecodable,
} from './formats.ts';
import { type Frame, frameOf, headerFrameOf } from './framing.ts';
import { decodePlain, encodePlain } from './plain.ts';
import { SchemaDecoder, whenReady } from './schema-decoder.ts';
import { type Encoder, type EncoderSpec, SchemaEncoder, type SchemaSelection } from './schema-encoder.ts';
import type { SchemaEpoch } from './schema-epoch.ts';

const MAX_ENCODER_BYTES = 16 * 1024 * 1024;
const MAX_WARNINGS = 10;

export interface CodecDependencies {
  readonly registry: RegistryClient | null;
  readonly clock: Clock;
  /** Required to follow a topic. */
  readonly schemaEpoch?: SchemaEpoch | undefined;
  /** Receives the first distinct warnings. */
  readonly onWarning?: ((message: string) => void) | undefined;
}

/** Create one for each request or command: it caches what the registry returned to one user. */
export class TopicCodec {
  readonly topic: string;
  readonly registry: SchemaReader | null;
  readonly options: CodecOptions;
  readonly #dependencies: CodecDependencies;
  readonly #decoder: SchemaDecoder | null;
  readonly #encoders = new SizedCache<string, Encoder>(MAX_ENCODER_BYTES);
  readonly #warnings = new Set<string>();
  #logicalView: TopicCodec | undefined;

  constructor(topic: string, dependencies: CodecDependencies, options: CodecOptions = {}) {
    const registry = dependencies.registry && absoluteReader(dependencies.registry);
    this.topic = topic;
    this.registry = registry;
    this.#dependencies = dependencies;
    this.options = options;
    this.#decoder =
      registry === null ? null : new SchemaDecoder(topic, { ...dependencies, registry }, options);
  }

  get logicalTypes(): boolean {
    return this.options.logicalTypes ?? true;
  }

  withLogicalTypes(): TopicCodec {
    if (this.logicalTypes) return this;
    return (this.#logicalView ??= new TopicCodec(this.topic, this.#dependencies, {
      ...this.options,
      logicalTypes: true,
    }));
  }

  formatOf(part: Part): Format {
    return (part === 'key' ? this.options.keyFormat : this.options.valueFormat) ?? 'auto';
  }

  /**
   * Returns null for a null key or value, and a promise only if a schema must be fetched. The record must not
   * change until that promise settles. Failures are reported in the result.
   */
  decode(record: CodecRecord, part: Part): Decoded | null | Promise<Decoded> {
    const bytes = record[part];
    if (bytes === null) return null;
    const format = this.formatOf(part);
    if (format !== 'auto' && format !== 'schema') return decodePlain(bytes, format);
    if (format === 'auto' && this.#decoder === null) return decodePlain(bytes);
    const frame = frameOf(record, part);
    if (frame === null) {
      if (format === 'auto') return decodePlain(bytes);
      return {
        ...decodePlain(bytes),
        failure: undecodable('The data does not start with a zero byte and a schema ID'),
      };
    }
    if (this.#decoder === null)
      return fallback(bytes, frame, undecodable('No schema registry is configured'));
    return whenReady(this.#decoder.decode(record, part, frame), (outcome) => {
      if (outcome === null) return decodePlain(bytes);
      if ('kind' in outcome) return fallback(bytes, frame, outcome);
      if (outcome.warning !== undefined) this.#warn(outcome.warning);
      return outcome;
    });
  }

  /**
   * Encoders are cached, so that the records of a request use the same latest version. The codec's options
   * apply where `spec` is silent.
   * @throws RegistryError or SchemaError
   */
  async encoder(part: Part, spec: EncoderSpec, headers: RecordHeaders = []): Promise<Encoder> {
    const { encoding, schemaId, subject, version } = spec;
    if (encoding !== 'schema') return { schemaId: null, encode: (text) => encodePlain(text, encoding) };
    if (this.registry === null) throw invalidValue('no schema registry is configured');
    const selection: SchemaSelection = {
      topic: this.topic,
      part,
      tag: (schemaId ?? subject ?? version) === undefined ? headerFrameOf(headers, part)?.tag : schemaId,
      subject: subject ?? this.options[`${part}Subject`],
      version,
      schemaContext: spec.schemaContext ?? this.options.schemaContext,
      messageName: spec.messageName ?? this.options[`${part}Message`],
      logicalTypes: spec.logicalTypes ?? this.options.logicalTypes,
    };
    const key = JSON.stringify(selection);
    const cached = this.#encoders.get(key);
    if (cached !== undefined) return cached;
    const encoder = await SchemaEncoder.load(this.registry, selection);
    this.#encoders.set(key, encoder, encoder.sizeBytes + 2 * key.length);
    return encoder;
  }

  /** Returns the encoder that reverses `decode`. It shares its lookups, so it works during an outage too. */
  async inverseOf(part: Part, schema: SchemaIdentity): Promise<Encoder | undefined> {
    const candidate = await this.#decoder?.candidateOf(part, schema);
    const options = { part, logicalTypes: this.logicalTypes, messageName: schema.messageName ?? undefined };
    return candidate && new SchemaEncoder(candidate, options);
  }

  #warn(message: string): void {
    if (this.#warnings.has(message) || this.#warnings.size === MAX_WARNINGS) return;
    this.#warnings.add(message);
    this.#dependencies.onWarning?.(message);
  }
}

function fallback(bytes: Buffer, { tag }: Frame, failure: DecodeFailure): Decoded {
  const identity = typeof tag === 'number' ? { id: tag, guid: null } : { id: null, guid: tag };
  return { ...decodePlain(bytes), schema: { ...identity, context: null, messageName: null }, failure };
}
