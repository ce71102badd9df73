/** Defines `odradek transactions` and its subcommands. */
import { Command } from 'commander';
import { joined, withConfirmation, withConnection } from '../command-options.ts';
import { abortTransaction } from './abort.ts';
import { describeTransactions } from './describe.ts';
import { findHanging } from './find-hanging.ts';
import { listTransactions } from './list.ts';
import { listProducers } from './producers.ts';

export function transactionsCommand(): Command {
  const transactions = new Command('transactions')
    .helpCommand(false)
    .description('List and describe transactions, and end those that nobody else ends.');
  withConnection(transactions.command('list'))
    .description('Transactional ids with their producers and states.')
    .option('--state <state,...>', 'only those in these states, such as Ongoing or CompleteCommit', joined)
    .option('--producer-id <id,...>', 'only those of these producers', joined)
    .option('--older-than <duration>', 'only those open for longer, such as 90s, 5m or PT5M')
    .option('--match <pattern>', 'only those that match a regular expression as a whole')
    .action(listTransactions);
  withConnection(transactions.command('describe <transactional-id...>'))
    .description('Producer, state, time-out and partitions.')
    .action(describeTransactions);
  withConnection(transactions.command('producers <topic[:partition,...]...>'))
    .description('Producers that partitions remember, with their open transactions.')
    .action(listProducers);
  withConnection(transactions.command('find-hanging [topic[:partition,...]...]'))
    .description('Open transactions that no coordinator knows of: they keep consumers from reading on.')
    .option(
      '--older-than <duration>',
      'only those without a record for longer: transaction.max.timeout.ms of the brokers',
      '15m',
    )
    .action(findHanging);
  withConfirmation(withConnection(transactions.command('abort <topic:partition> <start-offset>')))
    .description('Abort a hanging transaction in one partition; find-hanging says where it begins.')
    .action(abortTransaction);
  return transactions;
}
