import { type RegistryClient, unlessNotFound, unlessUnsupported } from '../../schema/registry-client.ts';
import { absoluteSubject } from '../../schema/registry-contexts.ts';
import { CONTEXT_WILDCARD, contextName, contextOf, qualify, splitSubject } from '../../schema/subjects.ts';
import { isSubjectOf } from '../../topic-data/codec/schema-choice.ts';
import type { EncoderSpec } from '../../topic-data/codec/schema-encoder.ts';
import { PARTS } from '../../topic-data/write/file/record-template.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import type { SchemaChoice } from '../produce/schema-options.ts';
import { parseVersion, readSchema } from './schema-file.ts';

/** Interprets the schema options of `odradek produce`, and registers a schema that is given as a file. */
export async function encoderSpecOf(
  registry: RegistryClient,
  choice: SchemaChoice,
  topic: string,
): Promise<EncoderSpec> {
  const { version = 'latest', id, file, message } = choice;
  const context = choice.context === undefined ? registry.urlContext : contextName(choice.context);
  const subject = qualify(choice.subject, context);
  const schemaContext = contextOf(subject);
  const spec = { encoding: 'schema', messageName: message } as const;
  if (id !== undefined) return { ...spec, schemaId: parseInteger('schema ID', id, 1) };
  if (file === undefined)
    return { ...spec, subject, schemaContext, version: parseVersion('schema version', version) };
  const schema = await readSchema(file, {});
  // Unlike registering, the lookup works for a read-only user or registry.
  const spelled = absoluteSubject(registry, subject);
  const existing = await unlessNotFound(registry.lookUp(spelled, schema));
  if (existing === null) await requireSameContext(registry, subject, topic);
  const schemaId = existing?.id ?? (await registry.register(spelled, schema));
  return { ...spec, schemaId, schemaContext };
}

/**
 * A new schema for a topic with subjects in another context can change what the IDs in its records mean.
 * @throws UsageError
 */
async function requireSameContext(registry: RegistryClient, subject: string, topic: string): Promise<void> {
  const isOwn = (each: string): boolean =>
    PARTS.some((part) => isSubjectOf(splitSubject(each).name, topic, part));
  const subjectPrefix = `${CONTEXT_WILDCARD}${topic}-`;
  const listed = await unlessUnsupported(registry.subjects({ subjectPrefix, deleted: true }));
  const other = listed?.find((each) => isOwn(each) && contextOf(each) !== contextOf(subject));
  if (other === undefined) return;
  throw new UsageError(
    `${topic} has the subject ${other} in context "${contextOf(other)}", so consumers could misread its records ` +
      `if ${subject} were registered; select that context with --schema-context, or accept the risk and use ` +
      '"odradek schemas register"',
  );
}
