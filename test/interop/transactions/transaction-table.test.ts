// Sends every transaction request in every transaction state to Apache Kafka and Odradek, then compares the
// responses and the resulting state, except for the listed deviations.
import { test } from 'node:test';
import { type ResponseTable, compareTable } from '../../harness/tables/response-table.ts';
import {
  TRANSACTION_TABLE_LEADERLESS,
  TRANSACTION_TABLE_PROBES,
  TRANSACTION_TABLE_SETTINGS,
  TRANSACTION_TABLE_STATES,
  TRANSACTION_TABLE_TOPICS,
  waitForCoordinators,
  transactionTableEntry,
} from '../../harness/tables/transaction-table.ts';

/**
 * After a transaction ends without an epoch bump, Kafka mistakes an EndTxn from a fenced producer (previous
 * epoch) for a retry and returns the current epoch. Two producers could then write to the same transaction.
 */
const FENCED_RETRY = 'Odradek keeps a fenced producer fenced';

const TRANSACTIONS: ResponseTable = {
  settings: TRANSACTION_TABLE_SETTINGS,
  waitUntilReady: waitForCoordinators,
  topics: TRANSACTION_TABLE_TOPICS,
  leaderless: TRANSACTION_TABLE_LEADERLESS,
  states: TRANSACTION_TABLE_STATES,
  requests: Object.keys(TRANSACTION_TABLE_PROBES),
  entry: ({ port }, state, request) => transactionTableEntry(port, state, request),
  deviations: Object.fromEntries(
    ['commit', 'abort'].flatMap((outcome) =>
      ['commit', 'abort'].map((requested) => [
        `init, add, ${outcome} | ${requested}: version 5, an older epoch`,
        FENCED_RETRY,
      ]),
    ),
  ),
};

test('the transaction coordinator handles every request in every state the same way as Apache Kafka', (t) =>
  compareTable(t, TRANSACTIONS));
