/** Avro schemas. */
import { DIFFERENT_SCHEMA_TYPE } from '../comparison.ts';
import {
  MAX_SCHEMA_DEPTH,
  type ParsedSchema,
  SchemaError,
  type SchemaSource,
  type ValueOptions,
} from '../format.ts';
import { depthOf } from '../json-tree.ts';
import { findIncompatibilities } from './compatibility.ts';
import { decodeValue } from './decode.ts';
import { encodeValue } from './encode.ts';
import { AvroParser, checkDepth } from './parser.ts';
import { printSchema, schemaToJson } from './printer.ts';
import { sampleOf } from './sample.ts';
import { type AvroType, isNamed } from './types.ts';
import { WireType } from './wire-type.ts';

/**
 * @param isStored accepts the invalid defaults and names that older registries let through
 * @throws SchemaError `SCHEMA_INVALID`
 */
export function parseAvro(source: SchemaSource, isStored = false): ParsedSchema {
  const parser = new AvroParser(isStored);
  const referenced = [...source.dependencies].flatMap(([name, text]) => {
    try {
      const type = parser.parse(text);
      return isNamed(type) ? [type.name.full] : [];
    } catch (cause) {
      if (!(cause instanceof SchemaError)) throw cause;
      throw new SchemaError('SCHEMA_INVALID', `Invalid reference ${name}: ${cause.message}`, { cause });
    }
  });
  const root = parser.parse(source.text);
  checkDepth(root);
  return new AvroSchema(root, referenced);
}

class AvroSchema implements ParsedSchema {
  readonly type = 'AVRO';
  readonly name: string | null;
  readonly canonicalText: string;
  readonly defect = null;
  readonly #root: AvroType;
  readonly #referenced: readonly string[];
  #wire: WireType | undefined;

  constructor(root: AvroType, referenced: readonly string[]) {
    const json = schemaToJson(root, { referenced, normalize: false });
    // Printing moves a definition to its first use, and the result must parse again.
    if (depthOf(json) > MAX_SCHEMA_DEPTH) {
      throw new SchemaError('SCHEMA_INVALID', `Types are nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
    }
    this.name = root.kind === 'record' ? root.name.full : null;
    this.canonicalText = printSchema(json);
    this.#root = root;
    this.#referenced = referenced;
  }

  normalizedText(): string {
    return printSchema(schemaToJson(this.#root, { referenced: this.#referenced, normalize: true }));
  }

  /** The `resolved` format inlines the referenced types. */
  formattedText(format: string): string | null {
    if (format === 'default') return this.canonicalText;
    if (format !== 'resolved') return null;
    return printSchema(schemaToJson(this.#root, { referenced: [], normalize: false }));
  }

  incompatibilitiesWith(writer: ParsedSchema): string[] {
    if (!(writer instanceof AvroSchema)) return [DIFFERENT_SCHEMA_TYPE];
    return findIncompatibilities(this.#root, writer.#root);
  }

  sample(): string {
    return sampleOf(this.#root);
  }

  decode(payload: Buffer, { logicalTypes = true, onLoss }: ValueOptions = {}): string {
    return decodeValue(this.#root, { wire: this.#wireType(), isLogical: logicalTypes, onLoss }, payload);
  }

  encode(json: string, options: ValueOptions = {}): Buffer {
    const payload = encodeValue(this.#root, this.#wireType(), json, options);
    if (this.#root.kind !== 'bytes') return payload;
    return this.#wireType().read(payload) as Buffer;
  }

  /** Compiled on first use, because a registry never needs it. */
  #wireType(): WireType {
    try {
      this.#wire ??= new WireType(this.#root);
      return this.#wire;
    } catch (cause) {
      throw new SchemaError('VALUE_INVALID', `Cannot compile the schema: ${String(cause)}`, { cause });
    }
  }
}
