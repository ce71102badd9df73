/** JSON Schemas. */
import { isUtf8 } from 'node:buffer';
import { DIFFERENT_SCHEMA_TYPE } from '../comparison.ts';
import {
  attempt,
  orThrow,
  type ParsedSchema,
  SchemaError,
  type SchemaSource,
  type ValueOptions,
} from '../format.ts';
import { printBigDecimal, printLikeJackson } from '../jackson.ts';
import { type Json, parseJson, sortKeys } from '../json-tree.ts';
import { findIncompatibilities } from './compatibility.ts';
import { Documents } from './documents.ts';
import { loadSchema } from './loader.ts';
import { UnsupportedPatternError } from './pattern.ts';
import { sampleOf } from './sample.ts';
import type { Subschema } from './subschema.ts';
import { validate } from './validator.ts';

/**
 * @param isStored accepts the patterns that only Java can parse, and any other JSON with a `defect`
 * @throws SchemaError `SCHEMA_INVALID`
 */
export function parseJsonSchema(source: SchemaSource, isStored = false): ParsedSchema {
  const json = parseJson(source.text, 'SCHEMA_INVALID');
  const load = (isLax: boolean): Subschema | SchemaError =>
    attempt(() => loadSchema(new Documents(json, parseDependencies(source), isLax), isStored));
  const root = load(false);
  if (!isStored) return new JsonSchema(json, orThrow(root));
  return new JsonSchema(json, root instanceof SchemaError ? load(true) : root);
}

function parseDependencies(source: SchemaSource): Map<string, Json> {
  const dependencies = new Map<string, Json>();
  for (const [name, text] of source.dependencies) {
    try {
      dependencies.set(name, parseJson(text, 'SCHEMA_INVALID'));
    } catch (cause) {
      if (!(cause instanceof SchemaError)) throw cause;
      throw new SchemaError('SCHEMA_INVALID', `Invalid reference ${name}: ${cause.message}`, { cause });
    }
  }
  return dependencies;
}

/** Parsers disagree on which value a repeated key has, so validating one of them would prove nothing. */
function parseValue(text: string): Json {
  return parseJson(text, 'VALUE_INVALID', { uniqueKeys: true });
}

class JsonSchema implements ParsedSchema {
  readonly type = 'JSON';
  readonly name: string | null;
  readonly canonicalText: string;
  readonly defect: string | null;
  readonly #json: Json;
  readonly #loaded: Subschema | SchemaError;

  constructor(json: Json, loaded: Subschema | SchemaError) {
    const title = json instanceof Map ? json.get('title') : null;
    this.name = typeof title === 'string' ? title : null;
    this.canonicalText = printLikeJackson(json, printBigDecimal);
    this.defect = loaded instanceof SchemaError ? loaded.message : null;
    this.#json = json;
    this.#loaded = loaded;
  }

  get #root(): Subschema {
    return orThrow(this.#loaded);
  }

  normalizedText(): string {
    return printLikeJackson(sortKeys(this.#json), printBigDecimal);
  }

  formattedText(): null {
    return null;
  }

  incompatibilitiesWith(writer: ParsedSchema): string[] {
    if (!(writer instanceof JsonSchema)) return [DIFFERENT_SCHEMA_TYPE];
    return findIncompatibilities(this.#root, writer.#root);
  }

  sample(): string {
    return sampleOf(this.#root);
  }

  /** Does not validate: by default Confluent's serializers do not, and their records must be readable. */
  decode(payload: Buffer, { onLoss }: ValueOptions = {}): string {
    if (!isUtf8(payload)) throw new SchemaError('VALUE_INVALID', 'Invalid JSON: the data is not UTF-8');
    const text = payload.toString();
    if (attempt(() => parseValue(text)) instanceof SchemaError) {
      parseJson(text, 'VALUE_INVALID');
      onLoss?.('The JSON repeats a key, so it cannot be encoded');
    }
    return text;
  }

  /** Keeps the text as it is, so that an import restores the exported bytes. */
  encode(text: string): Buffer {
    if (!text.isWellFormed()) throw new SchemaError('VALUE_INVALID', 'Invalid JSON: unpaired surrogate');
    const json = parseValue(text);
    try {
      validate(this.#root, json, text.length);
    } catch (cause) {
      const isDefect = cause instanceof SchemaError && cause.code === 'SCHEMA_INVALID';
      if (!(isDefect || cause instanceof UnsupportedPatternError)) throw cause;
      throw new SchemaError('VALUE_INVALID', `Cannot validate the value: ${cause.message}`, { cause });
    }
    return Buffer.from(text);
  }
}
