// Sends every group request in every group state to Apache Kafka and Odradek, then compares the responses and
// the resulting group state, except for the listed deviations.
import { test } from 'node:test';
import {
  TABLE_PROBES,
  TABLE_SETTINGS,
  TABLE_STATES,
  TABLE_TOPICS,
  tableEntry,
} from '../../harness/tables/classic-group-table.ts';
import {
  CONSUMER_TABLE_PROBES,
  CONSUMER_TABLE_STATES,
  CONSUMER_TABLE_TOPICS,
  consumerTableEntry,
} from '../../harness/tables/consumer-group-table.ts';
import { type ResponseTable, compareTable } from '../../harness/tables/response-table.ts';
import { waitForGroupCoordinator } from '../../harness/tables/table-member.ts';

const CLASSIC: ResponseTable = {
  settings: TABLE_SETTINGS,
  waitUntilReady: waitForGroupCoordinator,
  topics: Object.fromEntries(TABLE_TOPICS.map((name) => [name, 2])),
  states: TABLE_STATES,
  requests: Object.keys(TABLE_PROBES),
  entry: ({ port }, state, request) => tableEntry(port, state as (typeof TABLE_STATES)[number], request),
  deviations: {},
};

const EMPTY_GROUP_DROPPED =
  'Kafka rejects the member but still drops the empty consumer group from memory without writing a ' +
  'record, so the group reappears after a restart';

const CONSUMER: ResponseTable = {
  settings: TABLE_SETTINGS,
  waitUntilReady: waitForGroupCoordinator,
  topics: CONSUMER_TABLE_TOPICS,
  states: CONSUMER_TABLE_STATES,
  requests: Object.keys(CONSUMER_TABLE_PROBES),
  entry: (broker, state, request) =>
    consumerTableEntry(broker, state as (typeof CONSUMER_TABLE_STATES)[number], request),
  deviations: {
    'Empty | classic member: join, revokes no partitions': EMPTY_GROUP_DROPPED,
    'Empty | classic member: join, owns nothing': EMPTY_GROUP_DROPPED,
    'Empty | classic member: join, revokes half of its partitions': EMPTY_GROUP_DROPPED,
    'Empty | classic member: join, no protocol in common': EMPTY_GROUP_DROPPED,
  },
};

test('a classic group handles every request in every state the same way as on Apache Kafka', (t) =>
  compareTable(t, CLASSIC));

test('a consumer group handles every request in every state the same way as on Apache Kafka, except for the listed deviations', (t) =>
  compareTable(t, CONSUMER));
