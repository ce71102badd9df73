/** Defines `odradek consume`. */
import { Command, Option } from 'commander';
import { joinValues, withConnectionOptions } from '../command-options.ts';
import { JSON_HELP } from '../produce/json-help.ts';
import { withDecodingOptions } from '../schemas/codec-options.ts';
import { withRegistryOptions } from '../schemas/registry-options.ts';
import { consume } from './consume.ts';
import { FORMAT_HELP } from './format.ts';
import { SEARCH_HELP, withSearchOptions } from './search-options.ts';
import { type Example, withExamples } from '../help-examples.ts';

const EXAMPLES: readonly Example[] = [
  ['Print all records in a topic', 'odradek consume orders'],
  [
    'Print the last ten records of each partition, then wait for more',
    'odradek consume orders --newest 10 --follow',
  ],
  [
    'Print the partition, offset and key of records from the last hour',
    "odradek consume orders --since 1h -f '%p %o %k\\n'",
  ],
  ['Consume as a member of a group', 'odradek consume orders --group billing --follow'],
  ['Take ten records from a queue', 'odradek consume jobs --share-group workers -n 10'],
  ['Print Avro, Protobuf or JSON Schema records as JSON', 'odradek consume orders --decode'],
  [
    'Find the ten newest large orders',
    "odradek consume orders --filter 'value.amount > 100' --newest-first -n 10",
  ],
  ['Print the latest record for a key', 'odradek consume orders --key order-17 --latest'],
];

const TRANSACTION_HELP = `
Transactions:
  Aborted records are skipped, and an open transaction hides everything after
  it. Without a group or --follow, the command waits two seconds for it to end.
  If it stays open, the records before it are printed and the exit code is 1.
  With --isolation read_committed, the command stops there and succeeds. With
  read_uncommitted, it also prints aborted records and open transactions.`;

const SHARE_GROUP_HELP = `
Share groups:
  A new share group starts at the end of each partition, unless you reset its
  offsets or set its share.auto.offset.reset. The isolation level is the group
  config share.isolation.level.

  On exit, records that were acquired but not printed are released, which uses
  up a delivery attempt. With --max-messages, no more records are acquired than
  printed. A released record is delivered again, also to this command, until it
  is archived at the group's delivery limit. If the broker does not confirm an
  acknowledgement, a warning is printed and the records may be delivered again.`;

const DECODING_HELP = `
Decoding:
  --schema-registry-url implies --decode. Data without a schema ID is printed
  unmodified, and %S and %K remain the stored sizes. If an ID is unknown or the
  data does not match it, the data is printed unmodified, the ID is reported
  once and the exit code is 1. Any other registry error stops the command before
  it commits or acknowledges the record.`;

export function consumeCommand(): Command {
  const command = withConnectionOptions(
    new Command('consume'),
    'print each record as one line of JSON (see below)',
  )
    .description(
      'Consume records and print them. By default, reads each partition from the beginning and exits ' +
        'at its current end offset.',
    )
    .argument('<topic...>', 'topics to consume')
    .option('-p, --partition <partition,...>', 'consume only these partitions', joinValues)
    .option(
      '-o, --offset <position>',
      'where to start: earliest, latest, an offset, or -N for N records before the end (default: earliest)',
    )
    .option('--from-beginning', 'same as --offset earliest')
    .option('--newest <count>', 'start this many records before the end of each partition')
    .option('-F, --follow', 'keep waiting for new records until interrupted')
    .option('-n, --max-messages <count>', 'exit after this many records')
    .option(
      '-g, --group <group>',
      'join this consumer group, resume from its committed offsets and commit the offsets of printed ' +
        'records; --offset, --newest and --since apply only to partitions without a committed offset',
    )
    .option('--share-group <group>', 'join this share group, and accept each record once it has been printed')
    .option('--release', 'with --share-group, release printed records for another delivery attempt')
    .option('--reject', 'with --share-group, reject printed records so that they are not delivered again')
    .option(
      '--idle-timeout <duration>',
      'with --share-group, exit when no record has been available for this long (default: 2s)',
    )
    .option('--session-timeout <duration>', 'consumer group session timeout', '45s')
    .addOption(
      new Option('-f, --format <format>', 'output format, using the specifiers below').default(
        '%s\\n',
        '%s\\n',
      ),
    )
    .option('--rack <rack>', 'rack of this client (client.rack), to fetch from the closest replica')
    .option(
      '--isolation <level>',
      'read_committed or read_uncommitted; by default, only committed records are printed (see below)',
    )
    .option('--decode', 'print keys and values that start with a schema ID as JSON')
    .addOption(
      new Option('--decode-only <part>', 'like --decode, for only one part').choices(['key', 'value']),
    )
    .addHelpText(
      'after',
      [FORMAT_HELP, JSON_HELP, SEARCH_HELP, TRANSACTION_HELP, SHARE_GROUP_HELP, DECODING_HELP].join('\n'),
    )
    .action(consume);
  return withExamples(withRegistryOptions(withDecodingOptions(withSearchOptions(command))), EXAMPLES);
}
