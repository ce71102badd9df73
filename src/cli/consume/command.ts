/** Defines `odradek consume`. */
import { Command, Option } from 'commander';
import { joined, withConnection } from '../command-options.ts';
import { JSON_HELP } from '../produce/json-help.ts';
import { consume } from './consume.ts';
import { FORMAT_HELP } from './format.ts';

export function consumeCommand(): Command {
  return withConnection(new Command('consume'))
    .description(
      'Print the records of topics, from their beginning to their end as it is now; --follow goes on.',
    )
    .argument('<topic...>')
    .option('-p, --partition <number,...>', 'only these partitions', joined)
    .option('-o, --offset <place>', 'where to begin: earliest, latest, or an offset')
    .option('--newest <count>', 'begin so many records before the end of each partition')
    .option(
      '--since <time>',
      'begin with the first record from a time on: 2026-01-31T12:00:00 (UTC), or so long ago: 90m, 7d',
    )
    .option('-F, --follow', 'go on with what is written from now on, until Ctrl-C')
    .option('-n, --max-messages <count>', 'end after so many records')
    .option(
      '-g, --group <group>',
      'read as a member of a group: begin where it is (or where --offset says), commit what was printed',
    )
    .option(
      '--session-timeout <duration>',
      'a member of a group that is not heard of for so long is out',
      '45s',
    )
    .addOption(
      new Option('-f, --format <format>', 'how a record is printed; see below').default('%s\\n', '%s\\n'),
    )
    .option(
      '--rack <rack>',
      "where this is: the replica there is read, as with client.rack of Kafka's clients",
    )
    .option('--isolation <level>', 'read_uncommitted or read_committed', 'read_uncommitted')
    .addHelpText('after', `${FORMAT_HELP}\n${JSON_HELP}`)
    .action(consume);
}
