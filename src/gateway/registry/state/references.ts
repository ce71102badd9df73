/** Resolves a schema's references against the registry's state. */
import { MAX_SCHEMA_BYTES } from '../../../schema/format.ts';
import { registryError } from '../errors.ts';
import type { SchemaContent } from './content.ts';
import { LATEST, type RegistryState, type StoredVersion } from './registry-state.ts';
import { contextOf, qualify } from '../../../schema/subjects.ts';

/** Limits on a schema's direct and transitive references together. */
export const MAX_REFERENCES = 1_000;
export const MAX_REFERENCE_DEPTH = 50;
const MAX_REFERENCED_LENGTH = 8 * MAX_SCHEMA_BYTES;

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
