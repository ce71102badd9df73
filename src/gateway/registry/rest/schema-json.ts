/** Schemas as they appear in requests and responses. */
import { z } from 'zod';
import { MAX_SCHEMA_BYTES, type SchemaType } from '../../../schema/format.ts';
import { isRegistryError, registryError } from '../errors.ts';
import { guidOf } from '../state/content.ts';
import { Metadata, optional, optionalObject, RuleSet, ruleSetProblem } from '../state/contract.ts';
import { References, SchemaTypeName, type SchemaVersion } from '../state/records.ts';
import type { Registration } from '../state/registration.ts';
import { LATEST, type RegistryState, type StoredVersion } from '../state/registry-state.ts';
import { invalidSchema, MAX_REFERENCES, resolveReferences, type SubjectSchema } from '../state/references.ts';
import { contextOf, qualify } from '../../../schema/subjects.ts';
import type { Call } from './call.ts';

const FORMATS: Readonly<Record<SchemaType, readonly string[]>> = {
  AVRO: ['default', 'resolved'],
  PROTOBUF: ['default', 'serialized', 'ignore_extensions'],
  JSON: [],
};

const SchemaBody = z.object({
  schema: optional(z.string()),
  schemaType: z.preprocess((type) => (type === '' ? null : type), SchemaTypeName),
  references: References,
  metadata: optionalObject(Metadata),
  ruleSet: optionalObject(RuleSet),
  id: optional(z.int32()),
  version: optional(z.int32().min(LATEST)),
  schemaTagsToAdd: optional(z.array(z.unknown())),
  schemaTagsToRemove: optional(z.array(z.unknown())),
});

/** Reads the schema in the request's body and checks that the caller may read what it references. */
export async function readSchema(call: Call, state: RegistryState, subject: string): Promise<Registration> {
  const {
    schema = '',
    id,
    version,
    schemaTagsToAdd,
    schemaTagsToRemove,
    ...rest
  } = await call.body(SchemaBody, 'INVALID_SCHEMA');
  if (Buffer.byteLength(schema) > MAX_SCHEMA_BYTES)
    throw registryError('SCHEMA_TOO_LARGE', `The schema is larger than ${MAX_SCHEMA_BYTES} bytes`);
  if (rest.references.length > MAX_REFERENCES)
    throw invalidSchema(`there are more than ${MAX_REFERENCES} references`);
  if ((schemaTagsToAdd ?? schemaTagsToRemove) !== undefined)
    throw invalidSchema('editing tags is not supported; send the schema with its tags inline');
  requireValidRules(rest.ruleSet);
  const request = {
    ...rest,
    subject,
    schema,
    // Clients send -1 and 0 for an absent ID and version.
    id: id === undefined || id < 0 ? undefined : id,
    version: version || undefined,
    normalize: call.flag('normalize'),
    force: call.flag('force'),
  };
  await requireReadableReferences(call, state, request);
  return request;
}

export function requireValidRules(ruleSet: RuleSet | undefined): void {
  const problem = ruleSetProblem(ruleSet);
  if (problem !== null) throw registryError('INVALID_RULE_SET', problem);
}

/** Returns the schema's text in the requested `format`. An unknown format yields the stored text. */
export async function schemaText(call: Call, state: RegistryState, entry: SubjectSchema): Promise<string> {
  const format = call.query('format')?.trim().toLowerCase();
  // Some clients request Protobuf's format for every schema.
  if (!format || !FORMATS[entry.schemaType].includes(format)) return entry.schema;
  // This format reveals the referenced schemas.
  if (format === 'resolved') await requireReadableReferences(call, state, entry);
  return (await call.analysis.format(state, entry, format)) ?? entry.schema;
}

export async function schemaJson(
  call: Call,
  state: RegistryState,
  entry: SchemaVersion | StoredVersion,
): Promise<object> {
  const { subject, version, id, schemaType, metadata, ruleSet, deleted } = entry;
  const references =
    call.query('referenceFormat') === 'qualified'
      ? entry.references.map((target) => ({
          ...target,
          subject: qualify(target.subject, contextOf(subject)),
        }))
      : entry.references;
  return {
    subject,
    version,
    id,
    guid: 'guid' in entry ? entry.guid : guidOf(entry),
    schemaType,
    references: references.length === 0 ? undefined : references,
    metadata,
    ruleSet,
    schema: await schemaText(call, state, entry),
    ts: 'timestampMs' in entry ? entry.timestampMs : undefined,
    deleted,
  };
}

async function requireReadableReferences(
  call: Call,
  state: RegistryState,
  source: SubjectSchema,
): Promise<void> {
  const subjects = new Set(
    source.references.map(({ subject }) => qualify(subject, contextOf(source.subject))),
  );
  try {
    resolveReferences(state, source, (subject) => subjects.add(subject));
  } catch (error) {
    // Parsing reports a broken reference later, to a caller who may know whether it exists.
    if (!isRegistryError(error, 'INVALID_SCHEMA')) throw error;
  }
  await call.require('DESCRIBE', [...subjects]);
}
