/** Defines `odradek replay`. */
import { Command, Option } from 'commander';
import {
  collectValues,
  joinValues,
  withConfirmationOption,
  withConnectionOptions,
} from '../command-options.ts';
import { withFilterOptions } from '../consume/filter-options.ts';
import { type Example, withExamples } from '../help-examples.ts';
import { withDecodingOptions } from '../schemas/codec-options.ts';
import { withRegistryOptions } from '../schemas/registry-options.ts';
import { withWritePolicyOptions } from '../write-options.ts';
import { copy, importFile, replayDeadLetters, resend } from './jobs.ts';

const EXAMPLES: readonly Example[] = [
  ['Preview a replay of dead letters', 'odradek replay dead-letters orders-dlt --dry-run'],
  ['Copy the last hour of a topic', 'odradek replay copy orders --to orders-test --since 1h'],
  ['Resend a record with another key', 'odradek replay record orders -p 0 -o 42 --set-key order-7'],
  ['Import an export', 'odradek replay import orders.csv --to orders'],
];

export function replayCommand(): Command {
  const command = new Command('replay')
    .helpCommand(false)
    .description(
      'Resend, copy or import records, or replay dead letters. Each subcommand shows a preview, asks for ' +
        'confirmation and reports the offsets that it wrote. To continue an interrupted copy, import or ' +
        'dead-letter replay, repeat the command: it writes each record once.',
    );
  const partitioning = 'keep, unless the key or the partition count changes';
  command.addCommand(withWriteOptions(recordCommand(), { partitioning, timestamps: 'now' }));
  command.addCommand(withWriteOptions(withPositionOptions(copyCommand()), { partitioning }));
  command.addCommand(withWriteOptions(withPositionOptions(importCommand())));
  command.addCommand(
    withWriteOptions(withPositionOptions(deadLettersCommand()), {
      partitioning: "the source's partition",
      timestamps: 'now',
    }),
  );
  return withExamples(command, EXAMPLES);
}

function recordCommand(): Command {
  const command = new Command('record')
    .description('Resend one record. The parts that are not edited keep their bytes.')
    .argument('<topic>', 'topic of the record')
    .requiredOption('-p, --partition <partition>', 'partition of the record')
    .requiredOption('-o, --offset <offset>', 'offset of the record')
    .option(
      '--to <topic>',
      'destination topic (default: the source of a dead letter, or else the same topic)',
    )
    .option('--set-key <text>', "new key, encoded with the original's schema or with --key-format")
    .option(
      '--set-value <text>',
      "entire new value, encoded with the original's schema or with --value-format",
    )
    .addOption(new Option('--tombstone', 'replace the value with null').conflicts('setValue'))
    .option('--set-header <name=value>', 'add or replace a header (repeatable)', collectValues)
    .option('--remove-header <name>', 'remove a header (repeatable)', collectValues)
    .option('--force', "write an edit that loses data, or a record without the destination's schema");
  return withDecodingOptions(command).action(resend);
}

function copyCommand(): Command {
  const command = new Command('copy')
    .description('Copy committed records, up to the current end of each partition.')
    .argument('<topic>', 'source topic')
    .requiredOption('--to <topic>', 'destination topic')
    .option(
      '--force',
      "write records without the destination's schema, or leave records out of a compacted topic",
    );
  return withRangeOptions(command).action(copy);
}

function importCommand(): Command {
  return new Command('import')
    .description('Import JSON Lines or CSV. Nothing is written unless the entire file is valid.')
    .argument('<file>', 'an export, the output of "odradek consume --json", or a file with the same fields')
    .requiredOption('--to <topic>', 'destination topic')
    .option('--encoding <name>', 'file encoding, e.g. windows-1252 (default: the byte order mark, or UTF-8)')
    .addOption(
      new Option('--apostrophes <mode>', 'what to do with the apostrophe before a formula in CSV').choices([
        'remove',
        'keep',
      ]),
    )
    .option('--schema', "encode values with the destination's latest schema instead of the file's schema IDs")
    .option('--key-schema', 'the same for keys')
    .option('--schema-context <name>', 'context of those schemas, and of the schema IDs in raw bytes')
    .option('--logical-types', 'read a string for an Avro decimal as a number, such as "12.50"')
    .option('--no-logical-types', "read Avro's JSON encoding, in which such a string holds bytes")
    .option('--force', "write keys and values that do not use the destination's schema")
    .action(importFile);
}

function deadLettersCommand(): Command {
  const command = new Command('dead-letters')
    .description(
      'Return the dead letters of share groups, Kafka Connect, Kafka Streams or Spring Kafka to their ' +
        'source. They also stay in the dead-letter topic.',
    )
    .argument('<topic>', 'dead-letter topic')
    .option('--to <topic>', 'destination topic (default: the source of each record)')
    .option('--force', 'write keys and values that do not use the schema of --to');
  return withRangeOptions(command).action(replayDeadLetters);
}

function withRangeOptions(command: Command): Command {
  command
    .option('-p, --partition <partition,...>', 'read only these partitions', joinValues)
    .option('-o, --offset <offset>', 'first offset in each partition')
    .option('--end-offset <offset>', 'stop each partition before this offset')
    .option(
      '--catch-up',
      'continue from the last run, even with records that are older than the --since age or that another replay wrote',
    );
  return withDecodingOptions(withFilterOptions(command));
}

function withPositionOptions(command: Command): Command {
  return command
    .option('--again', 'write the records although an earlier replay has')
    .option('--give-up', 'try the records that earlier runs have left for the last time')
    .option('--at-least-once', 'write without transactions, and neither read nor store a position');
}

function withWriteOptions(
  command: Command,
  defaults?: Parameters<typeof withWritePolicyOptions>[1],
): Command {
  withWritePolicyOptions(command, defaults)
    .option('-z, --compression <codec>', 'compression codec: none, gzip, snappy, lz4 or zstd', 'none')
    .option('--rate <count>', 'maximum records per second')
    .option('--resume <cursor>', 'write only the records that the cursor of a preview or a report selects')
    .option('--dry-run', 'show the preview without writing anything');
  return withRegistryOptions(withConnectionOptions(withConfirmationOption(command)));
}
