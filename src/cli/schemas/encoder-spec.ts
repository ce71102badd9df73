import { type RegistryClient, findSubject, unlessNotFound } from '../../schema/registry-client.ts';
import { contextOf, DEFAULT_CONTEXT, qualify, splitSubject } from '../../schema/subjects.ts';
import { chosenContext } from '../../topic-data/codec/schema-choice.ts';
import type { EncoderSpec } from '../../topic-data/codec/schema-encoder.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import type { SchemaChoice } from '../produce/schema-options.ts';
import { parseVersion, readSchema } from './schema-file.ts';

/** Interprets the schema options of `odradek produce`, and registers a schema that is given as a file. */
export async function encoderSpecOf(registry: RegistryClient, choice: SchemaChoice): Promise<EncoderSpec> {
  const { version = 'latest', id, file, message } = choice;
  const subject = qualify(choice.subject, chosenContext(choice.context, undefined) ?? DEFAULT_CONTEXT);
  const spec = { encoding: 'schema', messageName: message } as const;
  if (id !== undefined) return { ...spec, schemaId: parseInteger('schema ID', id, 1) };
  if (file === undefined) return { ...spec, subject, version: parseVersion('schema version', version) };
  const schema = await readSchema(file, {});
  // Unlike registering, the lookup works for a read-only user or registry.
  const existing = await unlessNotFound(registry.lookUp(subject, schema));
  if (existing === null && !choice.force) await requireNoNamesake(registry, subject);
  const schemaId = existing?.id ?? (await registry.register(subject, schema));
  return { ...spec, schemaId, schemaContext: contextOf(subject) };
}

/**
 * A subject in a second context can change what the IDs in the topic's stored records mean.
 * @throws UsageError
 */
async function requireNoNamesake(registry: RegistryClient, subject: string): Promise<void> {
  if ((await unlessNotFound(registry.version(subject))) !== null) return;
  const { name } = splitSubject(subject);
  const namesake = await findSubject(registry, name);
  if (namesake === null) return;
  const context = contextOf(namesake.subject);
  throw new UsageError(
    `${name} is in context "${context}"; use --schema-context ${context}, or --force to register it in ` +
      `"${contextOf(subject)}" too, which may change how stored records are decoded`,
  );
}
