/** Defines `odradek produce`. */
import { Command } from 'commander';
import { collected, withConnection } from '../command-options.ts';
import { JSON_HELP } from './json-help.ts';
import { produce } from './produce.ts';

const TRANSACTION_HELP = `
With --transactional-id a transaction begins with a record, and is committed at the end of the input, or when
it has been open for --transaction-duration. An error or a signal aborts the open one and ends the command. A
later producer with the same id ends this one.`;

export function produceCommand(): Command {
  return withConnection(new Command('produce'))
    .description(
      'Write each line of standard input, or of a file, as a record; --json: each line is a record as consume --json prints it.',
    )
    .argument('<topic>')
    .option('-f, --file <file>', 'read this file instead of standard input')
    .option('--whole', 'the whole input is one record, as it is')
    .option('--raw', 'take the bytes of each line as they are, with carriage returns and byte-order marks')
    .option(
      '--encoding <name>',
      'what the input is in, such as windows-1252 (default: UTF-8, or as its mark says)',
    )
    .option('-K, --key-separator <text>', 'what stands before this in a line is the key')
    .option('-k, --key <key>', 'the key of every record')
    .option('-p, --partition <number>', 'the partition of every record (default: by the key, or any)')
    .option('--repartition', 'with --json: choose the partition anew, not as the lines say')
    .option('-H, --header <name=value>', 'a header of every record; may be repeated', collected)
    .option('-Z, --empty-is-null', 'an empty value is none: a tombstone')
    .option('-a, --acks <acks>', 'who must have a record before it counts: all, 1, or 0', 'all')
    .option('-z, --compression <codec>', 'none, gzip, snappy, lz4 or zstd', 'none')
    .option('--linger <duration>', 'how long a batch waits for more records', '5ms')
    .option('--transactional-id <id>', 'write in transactions, which are read whole or not at all')
    .option('--transaction-duration <duration>', 'when an open transaction is committed (default: 10s)')
    .addHelpText('after', TRANSACTION_HELP)
    .addHelpText('after', JSON_HELP)
    .action(produce);
}
