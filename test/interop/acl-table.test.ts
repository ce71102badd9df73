// Sends every request to Odradek and Apache Kafka and compares the responses, except for the cases in
// DEVIATIONS. Each request is sent with full, describe-only and no permissions, for existing and missing
// resources. All clients are ANONYMOUS, so the ACLs distinguish them by source address.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { STANDARD_AUTHORIZER } from '../../src/config/authorizers.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import type { BrokerProcess } from '../harness/broker-process.ts';
import { prepareKafka } from '../harness/kafka-broker.ts';
import { KafkaTools } from '../harness/kafka-tools.ts';
import { prepareOdradek } from '../harness/odradek-broker.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';
import { ACL_CASES, type AclRequest, accessRights, type CaseNames, comparableAnswer } from './acl-cases.ts';
import { answerTo } from './acl-client.ts';

/** Client source addresses by permission level. The nodes themselves connect from `allowed`. */
const CLIENTS = { allowed: '127.0.0.1', describing: '127.0.0.3', denied: '127.0.0.2' } as const;
const NO_ID = 'AAAAAAAAAAAAAAAAAAAAAA';
const WAIT = { timeoutMs: 60_000, intervalMs: 100 };

const SETTINGS = {
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'allow.everyone.if.no.acl.found': 'true',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'auto.create.topics.enable': 'false',
};

/** Known differences from Kafka and their reasons, keyed by `request` or `request | client | resource`. */
const DEVIATIONS: Readonly<Record<string, string>> = {
  'DescribeUserScramCredentials | denied | missing':
    'Odradek sets only the top-level error; Kafka repeats it for an empty user name',
  'DescribeUserScramCredentials | denied | existing':
    'Odradek sets only the top-level error; Kafka repeats it for an empty user name',
};

test('Odradek authorizes requests and hides resources the same way as Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('acl-table');
  t.after(directory.remove);
  const odradek = await prepareOdradek(join(directory.path, 'odradek'), SETTINGS);
  const actual = await answersOf(odradek.process, null);
  const names = new Set([...actual.keys()].map((name) => name.split(' | ', 1)[0] ?? ''));
  const kafka = await prepareKafka(tools, directory.path, SETTINGS);
  const expected = await answersOf(kafka.process, [...names]);
  assert.equal(expected.size, actual.size);

  const different = [...expected].filter(([name, answer]) => actual.get(name) !== answer);
  t.diagnostic(`${expected.size - different.length} of ${expected.size} responses match`);
  const reasonOf = (name: string) => DEVIATIONS[name] ?? DEVIATIONS[name.split(' | ', 1)[0] ?? ''];
  const unexpected = different
    .filter(([name]) => reasonOf(name) === undefined)
    .map(([name, answer]) => `${name}\n    Kafka   ${answer}\n    Odradek ${actual.get(name)}`);
  assert.deepEqual(unexpected, [], unexpected.join('\n'));
  const used = new Set(different.flatMap(([name]) => [name, name.split(' | ', 1)[0]]));
  const settled = Object.keys(DEVIATIONS).filter((name) => !used.has(name));
  assert.deepEqual(settled, [], 'these cases now match Kafka; remove them from DEVIATIONS');
});

/**
 * Starts the broker, collects its responses and stops it.
 * @param caseNames the cases to run, or null for all cases whose API the broker supports
 */
async function answersOf(broker: BrokerProcess, wanted: string[] | null): Promise<Map<string, string>> {
  await broker.start();
  try {
    const ask = async (client: keyof typeof CLIENTS, request: AclRequest) =>
      await answerTo(broker.port, CLIENTS[client], request);
    const names = wanted ?? (await servedCases(async (request) => await ask('allowed', request)));
    const worlds = await worldsOf(names.length, async (request) => await ask('allowed', request));
    const rights = accessRights(CLIENTS.allowed, CLIENTS.describing);
    await ask('allowed', rights);
    const [, , { creations }] = rights as [number, number, { creations: unknown[] }];
    await eventually(
      'the broker has applied all ACLs',
      async () => {
        const text = JSON.stringify(await ask('allowed', [ApiKey.DESCRIBE_ACLS, 3, { ...EVERY_ACL }]));
        return text.match(/"principal"/g)?.length === creations.length;
      },
      WAIT,
    );

    const answers = new Map<string, string>();
    for (const [i, name] of names.entries()) {
      const makeRequest = ACL_CASES[name] as (typeof ACL_CASES)[string];
      for (const client of ['denied', 'describing', 'allowed'] as const)
        for (const thing of ['missing', 'existing'] as const) {
          const world = (worlds[i] as (typeof worlds)[number])[thing];
          const answer = await ask(client, makeRequest(world));
          answers.set(
            `${name} | ${client} | ${thing}`,
            answer === null ? 'closed' : comparableAnswer(answer, world),
          );
        }
    }
    return answers;
  } finally {
    await broker.dispose();
  }
}

const EVERY_ACL = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};

/** Returns the names of the cases whose API the broker supports. */
async function servedCases(ask: Ask): Promise<string[]> {
  const answer = await ask([
    ApiKey.API_VERSIONS,
    3,
    { clientSoftwareName: 'table', clientSoftwareVersion: '1' },
  ]);
  const { apiKeys } = answer as { apiKeys: { apiKey: number }[] };
  const names = { topic: '', topicId: NO_ID, group: '', transaction: '' };
  return Object.entries(ACL_CASES)
    .filter(([, request]) => apiKeys.some(({ apiKey }) => apiKey === request(names)[0]))
    .map(([name]) => name);
}

type Ask = (request: AclRequest) => Promise<object | null>;

/** Creates a topic and a group for each case. Returns their names along with names that do not exist. */
async function worldsOf(count: number, ask: Ask): Promise<{ existing: CaseNames; missing: CaseNames }[]> {
  const numbers = Array.from({ length: count }, (_, i) => String(i).padStart(3, '0'));
  const shape = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  const topics = numbers.map((number) => ({ name: `topic-${number}`, ...shape }));
  const created = (await ask([ApiKey.CREATE_TOPICS, 7, { topics, timeoutMs: 30_000 }])) as {
    topics: { name: string; topicId: string }[];
  };
  const ids = new Map(created.topics.map(({ name, topicId }) => [name, topicId]));
  for (const keyType of [0, 1])
    await eventually(
      'the coordinator is available',
      async () => {
        const answer = await ask([ApiKey.FIND_COORDINATOR, 4, { keyType, coordinatorKeys: ['any'] }]);
        return JSON.stringify(answer).includes('"errorCode":0');
      },
      WAIT,
    );
  await eventually(
    'the broker can allocate producer IDs',
    async () => {
      const answer = await ask([
        ApiKey.INIT_PRODUCER_ID,
        4,
        { transactionalId: null, transactionTimeoutMs: 1_000 },
      ]);
      return JSON.stringify(answer).includes('"errorCode":0');
    },
    WAIT,
  );
  for (const number of numbers)
    await eventually(
      'the offset commit succeeds',
      async () => {
        const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }];
        const body = {
          groupId: `group-${number}`,
          memberId: '',
          topics: [{ name: `topic-${number}`, partitions }],
        };
        return JSON.stringify(await ask([ApiKey.OFFSET_COMMIT, 9, body])).includes('"errorCode":0');
      },
      WAIT,
    );
  return numbers.map((number) => ({
    existing: {
      topic: `topic-${number}`,
      topicId: ids.get(`topic-${number}`) ?? '',
      group: `group-${number}`,
      transaction: `transaction-${number}`,
    },
    missing: {
      topic: `missing-${number}`,
      topicId: `AAAAAAAAAAAAAAAAAAA${number}A`.slice(0, 21) + 'A',
      group: `nobody-${number}`,
      transaction: `nothing-${number}`,
    },
  }));
}
