/** Defines `odradek transactions` and its subcommands. */
import { Command } from 'commander';
import {
  joinValues,
  withConfirmationOption,
  withConnectionOptions,
  withForceOption,
} from '../command-options.ts';
import { abortTransaction } from './abort.ts';
import { describeTransactions } from './describe.ts';
import { findHanging } from './find-hanging.ts';
import { listTransactions } from './list.ts';
import { listProducers } from './producers.ts';
import { type Example, withExamples } from '../help-examples.ts';

const EXAMPLES: readonly Example[] = [
  [
    'List transactions that have been open for more than five minutes',
    'odradek transactions list --older-than 5m',
  ],
  ['Show the state of one transactional ID', 'odradek transactions describe billing-1'],
  ['List the producers of partition 0', 'odradek transactions producers orders:0'],
  ['Search all topics for hanging transactions', 'odradek transactions find-hanging'],
  [
    'Abort the transaction that starts at offset 1500 of partition 0',
    'odradek transactions abort orders:0 1500',
  ],
];

export function transactionsCommand(): Command {
  const transactions = new Command('transactions')
    .helpCommand(false)
    .description('Inspect transactions and producers, and abort hanging transactions.');
  withConnectionOptions(transactions.command('list'))
    .description('List transactional IDs with their producer ID and state.')
    .option('--state <state,...>', 'filter by state, e.g. Ongoing or CompleteCommit', joinValues)
    .option('--producer-id <id,...>', 'filter by producer ID', joinValues)
    .option(
      '--older-than <duration>',
      'show only transactions open for longer than this, e.g. 90s, 5m or PT5M',
    )
    .option('--match <pattern>', 'filter by a regular expression that must match the entire transactional ID')
    .action(listTransactions);
  withConnectionOptions(transactions.command('describe <transactional-id...>'))
    .description("Show a transaction's producer, state, timeout and partitions.")
    .action(describeTransactions);
  withConnectionOptions(transactions.command('producers <topic[:partition,...]...>'))
    .description("List each partition's active producers and their open transactions.")
    .action(listProducers);
  withConnectionOptions(transactions.command('find-hanging [topic[:partition,...]...]'))
    .description(
      'Find open transactions that are unknown to their coordinator. These block read_committed consumers.',
    )
    .option(
      '--older-than <duration>',
      "report only transactions idle for longer than this; should match the brokers' " +
        'transaction.max.timeout.ms',
      '15m',
    )
    .action(findHanging);
  withConfirmationOption(
    withForceOption(withConnectionOptions(transactions.command('abort <topic:partition> <start-offset>'))),
  )
    .description('Abort a hanging transaction on one partition. Use find-hanging to get its start offset.')
    .action(abortTransaction);
  return withExamples(transactions, EXAMPLES);
}
