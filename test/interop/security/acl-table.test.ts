// Sends every request to Odradek and Apache Kafka and compares the responses, except for the cases in
// DEVIATIONS. Each request is sent with full, describe-only and no permissions, for existing and missing
// resources. All clients are ANONYMOUS, so the ACLs distinguish them by source address.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { STANDARD_AUTHORIZER } from '../../../src/config/authorizer-config.ts';
import { ApiKey } from '../../../src/protocol/api-keys.ts';
import type { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';
import {
  ACL_CASES,
  ANY_ACL_FILTER,
  type AclRequest,
  createAclsRequest,
  type ResourceNames,
  normalizeResponse,
} from './acl-cases.ts';
import { sendRequestFrom } from './acl-client.ts';

/** Client source addresses by permission level. The nodes themselves connect from `allowed`. */
const CLIENTS = { allowed: '127.0.0.1', describing: '127.0.0.3', denied: '127.0.0.2' } as const;
const ZERO_UUID = 'AAAAAAAAAAAAAAAAAAAAAA';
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
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('acl-table');
  t.after(directory.remove);
  const odradek = await prepareOdradek(join(directory.path, 'odradek'), SETTINGS);
  const actual = await collectResponses(odradek.process, null);
  const names = new Set([...actual.keys()].map((name) => name.split(' | ', 1)[0] ?? ''));
  const kafka = await prepareKafka(tools, directory.path, SETTINGS);
  const expected = await collectResponses(kafka.process, [...names]);
  assert.equal(expected.size, actual.size);

  const mismatches = [...expected].filter(([name, response]) => actual.get(name) !== response);
  t.diagnostic(`${expected.size - mismatches.length} of ${expected.size} responses match`);
  const deviationReason = (name: string) => DEVIATIONS[name] ?? DEVIATIONS[name.split(' | ', 1)[0] ?? ''];
  const unexpected = mismatches
    .filter(([name]) => deviationReason(name) === undefined)
    .map(([name, response]) => `${name}\n    Kafka   ${response}\n    Odradek ${actual.get(name)}`);
  assert.deepEqual(unexpected, [], unexpected.join('\n'));
  const used = new Set(mismatches.flatMap(([name]) => [name, name.split(' | ', 1)[0]]));
  const obsolete = Object.keys(DEVIATIONS).filter((name) => !used.has(name));
  assert.deepEqual(obsolete, [], 'these cases now match Kafka; remove them from DEVIATIONS');
});

/**
 * Starts the broker, collects its responses and stops it.
 * @param caseNames the cases to run, or null for all cases whose API the broker supports
 */
async function collectResponses(
  broker: BrokerProcess,
  caseNames: string[] | null,
): Promise<Map<string, string>> {
  await broker.start();
  try {
    const send = async (client: keyof typeof CLIENTS, request: AclRequest) =>
      await sendRequestFrom(broker.port, CLIENTS[client], request);
    const names = caseNames ?? (await supportedCases(async (request) => await send('allowed', request)));
    const resources = await createResources(names.length, async (request) => await send('allowed', request));
    const createAcls = createAclsRequest(CLIENTS.allowed, CLIENTS.describing);
    await send('allowed', createAcls);
    const [, , { creations }] = createAcls as [number, number, { creations: unknown[] }];
    await eventually(
      'the broker has applied all ACLs',
      async () => {
        const text = JSON.stringify(await send('allowed', [ApiKey.DESCRIBE_ACLS, 3, { ...ANY_ACL_FILTER }]));
        return text.match(/"principal"/g)?.length === creations.length;
      },
      WAIT,
    );

    const responses = new Map<string, string>();
    for (const [i, name] of names.entries()) {
      const createRequest = ACL_CASES[name] as (typeof ACL_CASES)[string];
      // The allowed client goes last because its requests may delete the resources.
      for (const client of ['denied', 'describing', 'allowed'] as const)
        for (const existence of ['missing', 'existing'] as const) {
          const resourceNames = (resources[i] as (typeof resources)[number])[existence];
          const response = await send(client, createRequest(resourceNames));
          responses.set(
            `${name} | ${client} | ${existence}`,
            response === null ? 'closed' : normalizeResponse(response, resourceNames),
          );
        }
    }
    return responses;
  } finally {
    await broker.dispose();
  }
}

/** Returns the names of the cases whose API the broker supports. */
async function supportedCases(send: SendRequest): Promise<string[]> {
  const response = await send([
    ApiKey.API_VERSIONS,
    3,
    { clientSoftwareName: 'table', clientSoftwareVersion: '1' },
  ]);
  const { apiKeys } = response as { apiKeys: { apiKey: number }[] };
  const names = { topic: '', topicId: ZERO_UUID, group: '', transaction: '' };
  return Object.entries(ACL_CASES)
    .filter(([, request]) => apiKeys.some(({ apiKey }) => apiKey === request(names)[0]))
    .map(([name]) => name);
}

type SendRequest = (request: AclRequest) => Promise<object | null>;

/**
 * Creates a topic and a group for each case, and returns their names along with names that do not exist. No
 * transactional ID is created, even for `existing`.
 */
async function createResources(
  count: number,
  send: SendRequest,
): Promise<{ existing: ResourceNames; missing: ResourceNames }[]> {
  const numbers = Array.from({ length: count }, (_, i) => String(i).padStart(3, '0'));
  const topicSpec = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  const topics = numbers.map((number) => ({ name: `topic-${number}`, ...topicSpec }));
  const created = (await send([ApiKey.CREATE_TOPICS, 7, { topics, timeoutMs: 30_000 }])) as {
    topics: { name: string; topicId: string }[];
  };
  const ids = new Map(created.topics.map(({ name, topicId }) => [name, topicId]));
  // Key type 0 is the group coordinator and 1 is the transaction coordinator.
  for (const keyType of [0, 1])
    await eventually(
      'the coordinator is available',
      async () => {
        const response = await send([ApiKey.FIND_COORDINATOR, 4, { keyType, coordinatorKeys: ['any'] }]);
        return JSON.stringify(response).includes('"errorCode":0');
      },
      WAIT,
    );
  await eventually(
    'the broker can allocate producer IDs',
    async () => {
      const response = await send([
        ApiKey.INIT_PRODUCER_ID,
        4,
        { transactionalId: null, transactionTimeoutMs: 1_000 },
      ]);
      return JSON.stringify(response).includes('"errorCode":0');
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
        return JSON.stringify(await send([ApiKey.OFFSET_COMMIT, 9, body])).includes('"errorCode":0');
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
      // A well-formed topic ID that no topic has.
      topicId: `AAAAAAAAAAAAAAAAAAA${number}A`.slice(0, 21) + 'A',
      group: `nobody-${number}`,
      transaction: `nothing-${number}`,
    },
  }));
}
