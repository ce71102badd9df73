/** Describes how to produce a topic's keys or values, from the subjects that are named after the topic. */
import { type ParsedSchema, SchemaError, type SchemaType } from '../../schema/format.ts';
import type { RegistryClient } from '../../schema/registry-client.ts';
import { absoluteReader, absoluteSubject } from '../../schema/registry-contexts.ts';
import { CONTEXT_WILDCARD, contextOf, qualify, splitSubject } from '../../schema/subjects.ts';
import type { CodecOptions, Part } from './formats.ts';
import { chosenContext, isSubjectOf } from './schema-choice.ts';
import { StoredSchema } from './stored-schema.ts';

/** Further messages are listed without a sample. */
const MAX_SAMPLED_MESSAGES = 50;

export interface FormatDescription {
  readonly format: 'schema' | 'auto';
  /** The likeliest first. */
  readonly subjects: string[];
  readonly schema: {
    readonly subject: string;
    readonly version: number;
    readonly schemaId: number;
    readonly schemaType: SchemaType;
    readonly sample: string | null;
    readonly messages: { readonly name: string; readonly sample: string | null }[];
  } | null;
}

/** @throws RegistryError, or SchemaError if the selected schema cannot be parsed */
export async function describeFormats(
  registry: RegistryClient | null,
  topic: string,
  options: CodecOptions,
): Promise<{ readonly contexts: string[] } & Record<Part, FormatDescription>> {
  const none: FormatDescription = { format: 'auto', subjects: [], schema: null };
  if (registry === null) return { contexts: [], key: none, value: none };
  const contexts = await registry.contexts();
  const context = chosenContext(options.schemaContext, undefined, registry.urlContext);
  // A registry without contexts would take the wildcard literally.
  const scope = contexts.length > 1 ? CONTEXT_WILDCARD : '';
  const listed = await registry.subjects({ subjectPrefix: `${scope}${topic}-` });
  const inContext = listed.filter((subject) => context === null || contextOf(subject) === context);
  const describe = async (part: Part): Promise<FormatDescription> => {
    const isDefault = (subject: string): boolean => splitSubject(subject).name === `${topic}-${part}`;
    const rank = (subject: string): number =>
      (isDefault(subject) ? 0 : 2) + (contextOf(subject) === registry.urlContext ? 0 : 1);
    const subjects = inContext
      .filter((subject) => isSubjectOf(splitSubject(subject).name, topic, part))
      .sort((a, b) => rank(a) - rank(b))
      .map((subject) => absoluteSubject(registry, subject));
    // A TopicRecordNameStrategy subject does not say which part it is for, and is usually for values.
    const selected = options[`${part}Subject`] ?? (part === 'key' ? subjects.find(isDefault) : subjects[0]);
    if (selected === undefined) return { ...none, subjects };
    const schema = await describeSubject(
      registry,
      absoluteSubject(registry, qualify(selected, context ?? registry.urlContext)),
    );
    return { format: 'schema', subjects, schema };
  };
  return { contexts, key: await describe('key'), value: await describe('value') };
}

async function describeSubject(
  registry: RegistryClient,
  subject: string,
): Promise<FormatDescription['schema']> {
  const latest = await registry.version(subject);
  const parsed = (
    await StoredSchema.resolve(absoluteReader(registry), latest, contextOf(latest.subject))
  ).parse();
  if (parsed instanceof SchemaError) throw parsed;
  const messages = (parsed.messages?.names() ?? []).map((name, index) => ({
    name,
    sample: index < MAX_SAMPLED_MESSAGES ? sampleOf(parsed, name) : null,
  }));
  const { version, id: schemaId, schemaType } = latest;
  return { subject, version, schemaId, schemaType, sample: sampleOf(parsed), messages };
}

function sampleOf(schema: ParsedSchema, messageName?: string): string | null {
  try {
    return schema.sample(messageName);
  } catch (error) {
    if (error instanceof SchemaError) return null;
    throw error;
  }
}
