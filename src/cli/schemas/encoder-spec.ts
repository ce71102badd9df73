import { type RegistryClient, unlessNotFound, unlessUnsupported } from '../../schema/registry-client.ts';
import {
  CONTEXT_WILDCARD,
  contextOf,
  DEFAULT_CONTEXT,
  qualify,
  splitSubject,
} from '../../schema/subjects.ts';
import type { Part } from '../../topic-data/codec/formats.ts';
import { chosenContext, isSubjectOf } from '../../topic-data/codec/schema-choice.ts';
import type { EncoderSpec } from '../../topic-data/codec/schema-encoder.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import type { SchemaChoice } from '../produce/schema-options.ts';
import { parseVersion, readSchema } from './schema-file.ts';

interface Target {
  readonly topic: string;
  readonly part: Part;
}

/** Interprets the schema options of `odradek produce`, and registers a schema that is given as a file. */
export async function encoderSpecOf(
  registry: RegistryClient,
  choice: SchemaChoice,
  target: Target,
): Promise<EncoderSpec> {
  const { version = 'latest', id, file, message } = choice;
  const subject = qualify(choice.subject, chosenContext(choice.context, undefined) ?? DEFAULT_CONTEXT);
  const spec = { encoding: 'schema', messageName: message } as const;
  if (id !== undefined) return { ...spec, schemaId: parseInteger('schema ID', id, 1) };
  if (file === undefined) return { ...spec, subject, version: parseVersion('schema version', version) };
  const schema = await readSchema(file, {});
  // Unlike registering, the lookup works for a read-only user or registry.
  const existing = await unlessNotFound(registry.lookUp(subject, schema));
  if (existing === null) await requireSameContext(registry, subject, target);
  const schemaId = existing?.id ?? (await registry.register(subject, schema));
  return { ...spec, schemaId, schemaContext: contextOf(subject) };
}

/**
 * A topic's first subject in a second context can change what the IDs in its records mean.
 * @throws UsageError
 */
async function requireSameContext(
  registry: RegistryClient,
  subject: string,
  { topic, part }: Target,
): Promise<void> {
  const isOwn = (each: string): boolean => isSubjectOf(splitSubject(each).name, topic, part);
  if (!isOwn(subject) || (await unlessNotFound(registry.version(subject))) !== null) return;
  const subjectPrefix = `${CONTEXT_WILDCARD}${topic}-`;
  const own = ((await unlessUnsupported(registry.subjects({ subjectPrefix, deleted: true }))) ?? []).filter(
    isOwn,
  );
  if (own.length === 0 || own.some((each) => contextOf(each) === contextOf(subject))) return;
  throw new UsageError(
    `${topic} has the subject ${own[0]}, so registering ${subject} in another context could make consumers misread ` +
      'its records; choose the same context, or register the schema with "odradek schemas register" first',
  );
}
