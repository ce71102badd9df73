/** The options that say how keys and values are decoded. The codec itself is loaded on demand. */
import { type Command, Option } from 'commander';
import { FORMATS } from '../../topic-data/codec/format-names.ts';
import type { CodecOptions } from '../../topic-data/codec/formats.ts';
import type { RegistryFlags } from './registry-options.ts';

export type DecodingFlags = RegistryFlags & CodecOptions;

export function withDecodingOptions(command: Command): Command {
  command
    .option(
      '--logical-types',
      'decode Avro decimals, dates and times, and include Protobuf defaults (default)',
    )
    .option('--no-logical-types', "decode to Avro's JSON encoding, and omit Protobuf defaults")
    .option(
      '--schema-context <name>',
      'resolve schema IDs only in this context ("." is the default context)',
    );
  for (const part of ['key', 'value'])
    command
      .addOption(new Option(`--${part}-format <format>`, `format of the ${part}s`).choices(FORMATS))
      .option(`--${part}-subject <subject>`, `decode ${part}s only with the versions of this subject`)
      .option(
        `--${part}-message <name>`,
        `Protobuf message of the ${part}s whose message indexes are ambiguous`,
      );
  return command;
}

export function wantsDecoding(flags: DecodingFlags): boolean {
  return (flags.keyFormat ?? flags.valueFormat) !== undefined || wantsSchemas(flags);
}

/** Whether one of the options needs a schema registry. */
export function wantsSchemas(flags: DecodingFlags): boolean {
  const { logicalTypes, schemaContext, keySubject, valueSubject, keyMessage, valueMessage } = flags;
  return (
    (logicalTypes ?? schemaContext ?? keySubject ?? valueSubject ?? keyMessage ?? valueMessage) !==
      undefined || [flags.keyFormat, flags.valueFormat].includes('schema')
  );
}
