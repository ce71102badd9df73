/** The options of `odradek produce` that select schemas. The code that uses them is loaded on demand. */
import { type Command, Option } from 'commander';
import { PLAIN_FORMATS } from '../../topic-data/codec/format-names.ts';
import type { CodecOptions, Part, PlainFormat } from '../../topic-data/codec/formats.ts';
import { UsageError } from '../command-options.ts';
import { type RegistryFlags, withRegistryOptions } from '../schemas/registry-options.ts';

type Prefix = 'schema' | 'keySchema';

export type SchemaFlags = RegistryFlags &
  Pick<CodecOptions, 'logicalTypes' | 'schemaContext'> &
  Readonly<Partial<Record<`${Part}Format`, PlainFormat>>> &
  Readonly<Partial<Record<Prefix, boolean>>> &
  Readonly<Partial<Record<`${Prefix}${'Subject' | 'Version' | 'Id' | 'File' | 'Message'}`, string>>>;

export interface SchemaChoice {
  readonly subject: string;
  readonly context: string | undefined;
  readonly version: string | undefined;
  readonly id: string | undefined;
  readonly file: string | undefined;
  readonly message: string | undefined;
}

export interface SchemaChoices {
  readonly topic: string;
  readonly key: SchemaChoice | null;
  readonly value: SchemaChoice | null;
}

export function withSchemaOptions(command: Command): Command {
  for (const [option, part] of [
    ['--schema', 'value'],
    ['--key-schema', 'key'],
  ])
    command
      .option(`${option}`, `read ${part}s as JSON and encode them with the subject TOPIC-${part}`)
      .option(`${option}-subject <subject>`, `encode ${part}s with this subject instead`)
      .option(`${option}-version <version>`, 'use this version of the subject (default: latest)')
      .option(`${option}-id <id>`, `encode ${part}s with the schema that has this ID`)
      .option(`${option}-file <file>`, `encode ${part}s with this schema, registering it if necessary`)
      .option(`${option}-message <name>`, `Protobuf message of the ${part}s (default: the first one)`)
      .addOption(
        new Option(
          `--${part}-format <format>`,
          `convert ${part}s from this format, without a schema`,
        ).choices(PLAIN_FORMATS),
      );
  command
    .option('--schema-context <name>', 'context of the subjects and schema IDs')
    .option('--logical-types', 'read a string for an Avro decimal as a number, such as "12.50"')
    .option('--no-logical-types', "accept only Avro's JSON encoding, in which such a string holds bytes");
  return withRegistryOptions(command);
}

/**
 * Returns null if neither keys nor values have a schema or a format.
 * @throws UsageError
 */
export function parseSchemaChoices(
  topic: string,
  flags: SchemaFlags & { readonly json?: boolean; readonly raw?: boolean },
): SchemaChoices | null {
  const key = parseChoice(flags, 'keySchema', '--key-schema', `${topic}-key`);
  const value = parseChoice(flags, 'schema', '--schema', `${topic}-value`);
  const choices = { topic, key, value };
  for (const part of ['key', 'value'] as const)
    if (choices[part] !== null && flags[`${part}Format`] !== undefined)
      throw new UsageError(`--${part}-format cannot be combined with a ${part} schema`);
  if (key !== null || value !== null) return choices;
  for (const [option, given] of [
    // Only these formats can hold bytes with a schema ID.
    ['--schema-context', (flags.json ?? flags.raw) ? undefined : flags.schemaContext],
    ['--logical-types', flags.logicalTypes],
  ] as const)
    if (given !== undefined)
      throw new UsageError(`${option} requires an option that selects a schema, such as --schema`);
  return (flags.keyFormat ?? flags.valueFormat) === undefined ? null : choices;
}

function parseChoice(
  flags: SchemaFlags,
  prefix: Prefix,
  option: string,
  defaultSubject: string,
): SchemaChoice | null {
  const subject = flags[`${prefix}Subject`];
  const version = flags[`${prefix}Version`];
  const id = flags[`${prefix}Id`];
  const file = flags[`${prefix}File`];
  const message = flags[`${prefix}Message`];
  if ((flags[prefix] ?? subject ?? version ?? id ?? file ?? message) === undefined) return null;
  if (id !== undefined && (subject ?? version ?? file) !== undefined)
    throw new UsageError(`${option}-id cannot be combined with a subject, version or file`);
  if (file !== undefined && version !== undefined)
    throw new UsageError(`${option}-file and ${option}-version are mutually exclusive`);
  return { subject: subject ?? defaultSubject, context: flags.schemaContext, version, id, file, message };
}
