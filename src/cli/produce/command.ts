/** Defines `odradek produce`. */
import { Command, Option } from 'commander';
import { collectValues, withConnectionOptions } from '../command-options.ts';
import { withWritePolicyOptions } from '../write-options.ts';
import { JSON_HELP } from './json-help.ts';
import { produce } from './produce.ts';
import { withSchemaOptions } from './schema-options.ts';
import { type Example, withExamples } from '../help-examples.ts';

const EXAMPLES: readonly Example[] = [
  ['Produce a single record', 'echo hello | odradek produce orders'],
  ['Produce keyed records from a file of key:value lines', 'odradek produce orders -f orders.txt -K :'],
  [
    'Copy keys, headers and timestamps to a topic with any partition count',
    'odradek consume orders --json | odradek produce backup --json --partitioning key',
  ],
  [
    'Encode JSON lines with the latest schema of orders-value',
    'odradek produce orders --schema -f orders.jsonl',
  ],
];

const TRANSACTION_HELP = `
Transactions:
  With --transactional-id, records are written in a series of transactions. Each
  one is committed after --transaction-duration or at the end of the input. An
  error or a signal aborts the open transaction and stops the command. Starting
  another producer with the same ID fences this one.

  A transaction begins with its first record. The time limit makes the records
  of an endless pipe visible; increase it to write a large file atomically. The
  duration plus --timeout must not exceed the broker's
  transaction.max.timeout.ms (15 minutes by default).`;

const SCHEMA_HELP = `
Schemas:
  With a value schema, blank lines are skipped unless --empty-is-null makes them
  tombstones. With --json and a schema option, the corresponding keySchemaId or
  valueSchemaId of a line is ignored.

  If the registry has the subject TOPIC-value, a value needs --force unless it
  uses one of its versions or the schema that an option names. The same goes for
  keys and TOPIC-key, and for a configured registry that cannot be asked.
  Without one, the subjects are looked up in the cluster's registry topic.`;

export function produceCommand(): Command {
  const command = withConnectionOptions(
    new Command('produce'),
    'read each line as a JSON record (see below) and print the summary as JSON',
  )
    .description(
      'Produce one record per line of standard input or a file. With --json, each line is a record in ' +
        'the format printed by "odradek consume --json".',
    )
    .argument('<topic>', 'topic to produce to')
    .option('-f, --file <file>', 'read from this file instead of standard input')
    .option('--whole', 'send the entire input as a single record')
    .option(
      '--raw',
      'send each line unmodified, even if it is not text, keeping carriage returns and byte order marks',
    )
    .option('--encoding <name>', 'input encoding, e.g. windows-1252 (default: the byte order mark, or UTF-8)')
    .option(
      '-K, --key-separator <text>',
      'split each line into key and value at the first occurrence of this string, and skip blank lines',
    )
    .option('-k, --key <key>', 'key for records that do not have their own')
    .option(
      '-p, --partition <partition>',
      'partition for records that do not specify one (default: chosen by key hash, or arbitrary if there is no key)',
    )
    .addOption(new Option('--repartition', 'short for --partitioning key').implies({ partitioning: 'key' }))
    .option('-H, --header <name=value>', 'header to add to all records (repeatable)', collectValues)
    .option('-Z, --empty-is-null', 'send empty values as null (tombstones)')
    .option('-a, --acks <acks>', 'required acknowledgments: all, 1 or 0', 'all')
    .option('-z, --compression <codec>', 'compression codec: none, gzip, snappy, lz4 or zstd', 'none')
    .option('--linger <duration>', 'how long to wait for more records before sending a batch', '5ms')
    .option('--transactional-id <id>', 'produce transactionally with this ID')
    .option(
      '--transaction-duration <duration>',
      'how long each transaction stays open before it is committed (default: 10s)',
    )
    .option('--force', "write keys and values that lack the topic's schema")
    .addHelpText('after', TRANSACTION_HELP)
    .addHelpText('after', SCHEMA_HELP)
    .addHelpText('after', JSON_HELP)
    .action(produce);
  return withExamples(withSchemaOptions(withWritePolicyOptions(command)), EXAMPLES);
}
