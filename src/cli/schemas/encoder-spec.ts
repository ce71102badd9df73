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
  if (
    existing === null &&
    choice.context === undefined &&
    splitSubject(choice.subject).name === choice.subject
  )
    await requireNoNamesake(registry, subject);
  const schemaId = existing?.id ?? (await registry.register(subject, schema));
  return { ...spec, schemaId, schemaContext: contextOf(subject) };
}

/**
 * Consumers prefer the default context, so a subject there would change what the topic's stored IDs mean.
 * @throws UsageError
 */
async function requireNoNamesake(registry: RegistryClient, subject: string): Promise<void> {
  const found = await findSubject(registry, subject);
  const context = found === null ? DEFAULT_CONTEXT : contextOf(found.subject);
  if (context !== DEFAULT_CONTEXT)
    throw new UsageError(
      `${subject} is in context "${context}"; use --schema-context ${context}, or --schema-context . to register it in the default one too`,
    );
}
