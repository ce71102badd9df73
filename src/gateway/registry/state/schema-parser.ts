/** Resolves a schema's references against the registry's state, and parses it. */
import { MAX_SCHEMA_BYTES, type ParsedSchema, SchemaError } from '../../../schema/format.ts';
import { parseSchema, parseStoredSchema } from '../../../schema/parse-schema.ts';
import { isRegistryError, registryError } from '../errors.ts';
import type { SchemaContent } from './content.ts';
import { LATEST, type RegistryState, type StoredVersion } from './registry-state.ts';
import { contextOf, qualify } from '../../../schema/subjects.ts';

/** Limits on a schema's direct and transitive references together. */
export const MAX_REFERENCES = 1_000;
export const MAX_REFERENCE_DEPTH = 50;
const MAX_REFERENCED_LENGTH = 8 * MAX_SCHEMA_BYTES;
const MAX_CACHED_SCHEMAS = 1_000;
/** Limit on the source text of the cached schemas, including their references. */
const MAX_CACHED_LENGTH = 16 * MAX_SCHEMA_BYTES;

/** A schema and the subject whose context its references are relative to. */
export type SubjectSchema = SchemaContent & { readonly subject: string };

/**
 * Returns the direct and transitive references by name, with dependencies before their dependents.
 * @param visit called with each subject before it is read
 * @throws RegistryError if a reference is missing, forms a cycle or exceeds a limit
 */
export function resolveReferences(
  state: RegistryState,
  root: SubjectSchema,
  visit?: (subject: string) => void,
): Map<string, StoredVersion> {
  const resolved = new Map<string, StoredVersion>();
  const path = new Set<StoredVersion>();
  let length = 0;
  const resolve = (parent: SubjectSchema): void => {
    for (const { name, subject, version } of parent.references) {
      const qualified = qualify(subject, contextOf(parent.subject));
      visit?.(qualified);
      const target = state.version(qualified, version, version !== LATEST);
      if (target === undefined) throw missingReference(qualified, version);
      if (path.has(target)) throw invalidSchema(`reference '${name}' forms a cycle`);
      // As in Confluent, the first reference with a name wins.
      if (resolved.has(name)) continue;
      if (target.schemaType !== root.schemaType)
        throw invalidSchema(`reference '${name}' has type ${target.schemaType}, not ${root.schemaType}`);
      length += target.schema.length;
      if (path.size >= MAX_REFERENCE_DEPTH)
        throw invalidSchema(`references are nested more than ${MAX_REFERENCE_DEPTH} deep`);
      if (resolved.size + path.size >= MAX_REFERENCES)
        throw invalidSchema(`there are more than ${MAX_REFERENCES} references`);
      if (length > MAX_REFERENCED_LENGTH)
        throw invalidSchema(`the referenced schemas exceed ${MAX_REFERENCED_LENGTH} characters`);
      path.add(target);
      resolve(target);
      path.delete(target);
      resolved.set(name, target);
    }
  };
  resolve(root);
  return resolved;
}

export function invalidSchema(reason: string): Error {
  return registryError('INVALID_SCHEMA', `Invalid schema: ${reason}`);
}

export function missingReference(subject: string, version: number): Error {
  return invalidSchema(`version ${version} of the referenced subject '${subject}' does not exist`);
}

/** The forms of a stored schema that a lookup compares against. */
export type TextForm = 'canonical' | 'normalized' | 'resolved' | 'serialized';

export class SchemaParser {
  /** Keyed by the complete source, so an entry is never stale. The least recently used entry is first. */
  readonly #cache = new Map<string, ParsedSchema>();
  #cachedLength = 0;
  /** Spares each lookup from parsing every version of its subject. */
  readonly #texts = new WeakMap<StoredVersion, Partial<Record<TextForm, string | null>>>();

  /**
   * @param isNew also rejects the mistakes that older registries accepted
   * @throws RegistryError if the schema is invalid
   */
  parse(state: RegistryState, source: SubjectSchema, isNew = false): ParsedSchema {
    const dependencies = [...resolveReferences(state, source)].map(
      ([name, { schema }]) => [name, schema] as const,
    );
    const key = JSON.stringify([isNew, source.schemaType, source.schema, dependencies]);
    let parsed = this.#cache.get(key);
    if (parsed === undefined) {
      const text = source.schema;
      const parse = isNew ? parseSchema : parseStoredSchema;
      parsed = checked(() => parse(source.schemaType, { text, dependencies: new Map(dependencies) }));
      this.#cachedLength += key.length;
    }
    this.#cache.delete(key);
    this.#cache.set(key, parsed);
    for (const oldest of this.#cache.keys()) {
      if (this.#cache.size <= MAX_CACHED_SCHEMAS && this.#cachedLength <= MAX_CACHED_LENGTH) break;
      this.#cache.delete(oldest);
      this.#cachedLength -= oldest.length;
    }
    return parsed;
  }

  /** Returns null if the schema does not parse, which is possible in a topic that another registry wrote. */
  textOf(state: RegistryState, entry: StoredVersion, form: TextForm): string | null {
    const texts = this.#texts.get(entry) ?? {};
    if (texts[form] !== undefined) return texts[form];
    let text: string | null = null;
    try {
      const parsed = this.parse(state, entry);
      if (form === 'canonical') text = parsed.canonicalText;
      else
        text = checked(() => (form === 'normalized' ? parsed.normalizedText() : parsed.formattedText(form)));
    } catch (error) {
      if (!isRegistryError(error, 'INVALID_SCHEMA')) throw error;
      return null;
    }
    this.#texts.set(entry, { ...texts, [form]: text === entry.schema ? entry.schema : text });
    return text;
  }
}

/** Converts a schema format's error to the registry's. */
export function checked<T>(action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw error instanceof SchemaError ? invalidSchema(error.message) : error;
  }
}
