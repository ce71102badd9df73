// Compares Odradek with Apache Kafka 4.4.0 in the APIs and versions that Kafka added in 4.3 and 4.4, apart
// from those of groups. Both run with the same configuration on storage that Kafka formatted.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ErrorCode, errorName } from '../../../src/base/errors.ts';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { STANDARD_AUTHORIZER } from '../../../src/config/authorizer-config.ts';
import { registration } from '../../../src/controller/testing/controller-harness.ts';
import { PortableCompute } from '../../../src/io/node/portable/compute.ts';
import { apiByKey } from '../../../src/protocol/api-keys.ts';
import type { ApiVersionsResponse } from '../../../src/protocol/messages/api-versions.ts';
import type { UntypedMessage } from '../../../src/protocol/schema.ts';
import { buildCompressedBatch } from '../../../src/records/builder.ts';
import { waitUntilApplied } from '../../harness/brokers/applied-metadata.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { KAFKA_CLUSTER_ID, prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { withClient } from '../../harness/brokers/metadata-fixtures.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { withOdradekDefaults } from '../../harness/tables/admin-table.ts';
import { waitForCoordinators } from '../../harness/tables/transaction-table.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';
import { apiByName } from '../../requests/acl-cluster.ts';
import { RawConnection } from '../../harness/clients/raw-connection.ts';

const SETTINGS = {
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'allow.everyone.if.no.acl.found': 'true',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
};
const SOFTWARE = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
const WAIT = { timeoutMs: 20_000, intervalMs: 50 };
const UNKNOWN_TOPIC_ID = 'dW5rbm93bi10b3BpYy1pZA';
const BROKER = 4;
const GROUP = 32;

/** One broker and the results that it has returned so far. */
class Target {
  readonly results = new Map<string, unknown>();
  readonly ports: Readonly<Record<'broker' | 'controller', number>>;
  readonly logDir: string;

  constructor(broker: number, controller: number, logDir: string) {
    this.ports = { broker, controller };
    this.logDir = logDir;
  }

  call(
    api: string,
    version: number,
    body: UntypedMessage,
    port = this.ports.broker,
  ): Promise<UntypedMessage> {
    return withClient(port, (client) => client.call(apiByName(api), version, body));
  }

  /** Records the error codes of a response. */
  async record(name: string, response: Promise<UntypedMessage>): Promise<void> {
    this.results.set(name, errorsOf(await response));
  }

  alterConfig(
    [resourceType, resourceName]: readonly [number, string],
    name: string,
    value: string,
    port?: number,
  ) {
    const resources = [{ resourceType, resourceName, configs: [{ name, configOperation: 0, value }] }];
    return this.call('IncrementalAlterConfigs', 1, { resources }, port);
  }

  createTopic(name: string, fields: UntypedMessage = {}, validateOnly = false): Promise<UntypedMessage> {
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, ...fields }];
    return this.call('CreateTopics', 7, { topics, timeoutMs: 10_000, validateOnly });
  }
}

const SCRIPTS: Readonly<Record<string, (target: Target) => Promise<void>>> = {
  'the APIs and features of the broker listener': (target) => listApis(target, target.ports.broker),
  'the APIs and features of the controller listener': (target) => listApis(target, target.ports.controller),
  'ApiVersions v5': checkIdentities,
  UnregisterController: unregisterControllers,
  'TxnOffsetCommit v6': commitOffsets,
  'max.decompressed.message.bytes': produceLargeRecords,
  'group configs': alterGroupConfigs,
  'CIDR ACLs': createCidrAcls,
  'cordoned log directories': cordonDirectory,
};

test('Odradek handles the newest requests the same way as Apache Kafka 4.4.0', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const kafka = await start(t, tools, 'kafka');
  const odradek = await start(t, tools, 'odradek');
  for (const [name, script] of Object.entries(SCRIPTS)) {
    await t.test(name, async () => {
      for (const target of [kafka, odradek]) {
        target.results.clear();
        await script(target);
      }
      assert.ok(kafka.results.size > 0);
      for (const [key, result] of kafka.results) {
        if (key.endsWith(' share.isolation.level'))
          kafka.results.set(key, JSON.parse(withOdradekDefaults(JSON.stringify(result))));
      }
      assert.deepEqual(Object.fromEntries(odradek.results), Object.fromEntries(kafka.results));
    });
  }
});

async function start(t: TestContext, tools: KafkaTools, program: 'kafka' | 'odradek'): Promise<Target> {
  const directory = temporaryDirectory('newest-apis');
  const kafka = await prepareKafka(tools, directory.path, SETTINGS);
  const { port } = kafka.process;
  const { name, startTimeoutMs } = ODRADEK_NODE;
  const node =
    program === 'kafka'
      ? kafka.process
      : new BrokerProcess({ name, startTimeoutMs, port, ...ODRADEK_NODE.command(kafka.propertiesFile) });
  t.after(async () => {
    await node.dispose();
    directory.remove();
  });
  await node.start();
  await waitForCoordinators(port);
  return new Target(port, kafka.controllerPort, kafka.dataDirectory);
}

function errorsOf(response: UntypedMessage): string {
  const codes = JSON.stringify(response, (_key, value: unknown) =>
    typeof value === 'bigint' ? null : value,
  ).matchAll(/"errorCode":(-?\d+)/g);
  return [...codes].map(([, code]) => errorName(Number(code))).join(' ');
}

async function listApis(target: Target, port: number): Promise<void> {
  // Kafka advertises the telemetry APIs only if it has a plugin for them.
  const extraApis = ['GetTelemetrySubscriptions', 'PushTelemetry'];
  // Odradek's controllers also describe the quotas that they alter.
  if (port === target.ports.controller) extraApis.push('DescribeClientQuotas');
  const response = (await target.call('ApiVersions', 5, SOFTWARE, port)) as ApiVersionsResponse;
  for (const { apiKey, minVersion, maxVersion } of response.apiKeys) {
    const name = apiByKey(apiKey)?.name ?? String(apiKey);
    if (!extraApis.includes(name)) target.results.set(name, `${minVersion}-${maxVersion}`);
  }
  for (const { name, minVersion, maxVersion } of response.supportedFeatures)
    target.results.set(`supported ${name}`, `${minVersion}-${maxVersion}`);
  for (const { name, maxVersionLevel } of response.finalizedFeatures)
    target.results.set(`finalized ${name}`, maxVersionLevel);
}

async function checkIdentities(target: Target): Promise<void> {
  const connection = await RawConnection.open(target.ports.broker);
  // ApiVersions with version 99.
  connection.writeFrame(Buffer.from('0012006300000007000363696400010100', 'hex'));
  target.results.set('unsupported version', (await connection.readFrame(WAIT.timeoutMs)).toString('hex'));
  connection.close();
  for (const [listener, port] of Object.entries(target.ports))
    for (const clusterId of [null, KAFKA_CLUSTER_ID, 'other'])
      for (const nodeId of [-1, 1, 2])
        await target.record(
          `${listener} ${clusterId} ${nodeId}`,
          target.call('ApiVersions', 5, { ...SOFTWARE, clusterId, nodeId }, port),
        );
}

async function unregisterControllers(target: Target): Promise<void> {
  const { incarnationId, listeners, features } = registration(7);
  for (const [listener, port] of Object.entries(target.ports)) {
    const controller = { controllerId: 7, incarnationId, listeners, features };
    await target.record(
      `${listener}: register`,
      target.call('ControllerRegistration', 0, controller, target.ports.controller),
    );
    for (const [name, controllerId] of [
      ['active', 1],
      ['registered', 7],
      ['again', 7],
      ['negative', -1],
    ] as const)
      await target.record(
        `${listener}: ${name}`,
        target.call('UnregisterController', 0, { controllerId }, port),
      );
  }
}

async function commitOffsets(target: Target): Promise<void> {
  const [{ topicId }] = (await target.createTopic('input'))['topics'] as [{ topicId: string }];
  await waitUntilApplied(target.ports.broker);
  const transactionalId = 'commits';
  const { producerId, producerEpoch } = await target.call('InitProducerId', 5, {
    transactionalId,
    transactionTimeoutMs: 60_000,
  });
  const memberId = 'bWVtYmVyLW9mLXRoZS1ncg';
  const join = {
    groupId: 'g',
    memberId,
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: ['input'],
    topicPartitions: [],
  };
  let memberEpoch = 0;
  const hasJoined = async (): Promise<boolean> => {
    const response = await target.call('ConsumerGroupHeartbeat', 1, join);
    memberEpoch = response['memberEpoch'] as number;
    return response['errorCode'] === ErrorCode.NONE;
  };
  await eventually('the member has joined', hasJoined, WAIT);
  const topic = (id: string, partitionIndex = 0) => ({
    topics: [{ name: 'input', topicId: id, partitions: [{ partitionIndex, committedOffset: 3 }] }],
  });
  const member = { groupId: 'g', memberId, generationIdOrMemberEpoch: memberEpoch };
  const cases: Readonly<Record<string, UntypedMessage>> = {
    valid: {},
    'unknown topic ID': topic(UNKNOWN_TOPIC_ID),
    'zero topic ID': topic(ZERO_UUID),
    'unknown partition': topic(topicId, 9),
    'unknown group': { groupId: 'missing' },
    'unknown member': { memberId: 'nobody' },
    'wrong member epoch': { generationIdOrMemberEpoch: memberEpoch + 5 },
  };
  for (const version of [6, 5]) {
    for (const [name, fields] of Object.entries(cases)) {
      const request = { transactionalId, producerId, producerEpoch, ...member, ...topic(topicId), ...fields };
      const response = await target.call('TxnOffsetCommit', version, request);
      const [result] = response['topics'] as [{ name: string; topicId: string }];
      target.results.set(`v${version} ${name}`, [
        errorsOf(response),
        result.name,
        result.topicId.replace(topicId, 'id'),
      ]);
    }
  }
}

async function produceLargeRecords(target: Target): Promise<void> {
  await target.createTopic('limited', {
    configs: [{ name: 'max.decompressed.message.bytes', value: '1000' }],
  });
  const produce = async (
    codec: 0 | 1 | 2 | 3 | 4,
    valueSizes: readonly number[],
  ): Promise<UntypedMessage> => {
    const input = {
      records: valueSizes.map((size) => ({ key: null, value: Buffer.alloc(size), timestampMs: Date.now() })),
    };
    const records = await new Promise<Buffer | null>((resolve) => {
      buildCompressedBatch(input, { codec, level: null }, new PortableCompute(), (_error, batch) =>
        resolve(batch),
      );
    });
    const topicData = [{ name: 'limited', partitionData: [{ index: 0, records }] }];
    return await target.call('Produce', 9, { acks: 1, timeoutMs: 5000, topicData });
  };
  await eventually('the topic has a leader', async () => errorsOf(await produce(0, [1])) === 'NONE', WAIT);
  // A record with a value of 993 bytes takes exactly 1000 bytes.
  for (const codec of [0, 1, 2, 3, 4] as const)
    for (const sizes of [[993], [994], [900, 900, 900], [10, 5000, 10]])
      await target.record(`codec ${codec}: ${sizes.join()}`, produce(codec, sizes));
}

async function alterGroupConfigs(target: Target): Promise<void> {
  const describe = async (name: string): Promise<void> => {
    const resources = [{ resourceType: GROUP, resourceName: 'configured', configurationKeys: null }];
    const { results } = await target.call('DescribeConfigs', 4, { resources, includeSynonyms: true });
    for (const config of (results as [{ configs: { name: string }[] }])[0].configs)
      target.results.set(`${name} ${config.name}`, config);
  };
  await describe('default');
  for (const [name, ...values] of [
    ['errors.deadletterqueue.topic.name', '__dlq', 'not valid!', '', 'dlq.a'],
    ['streams.assignor.name', 'uniform', '', 'sticky'],
    ['streams.rack.aware.assignment.tags', 'a,a', 'a,,b', 'a, b'],
    ['streams.num.warmup.replicas', '21', '3'],
    ['share.delivery.count.limit', '1', '11', '10'],
    ['share.partition.max.record.locks', '4001', '100'],
    ['consumer.assignment.interval.ms', '15001', '0'],
  ] as const) {
    for (const value of values)
      await target.record(`${name}=${value}`, target.alterConfig([GROUP, 'configured'], name, value));
  }
  await target.alterConfig([BROKER, ''], 'group.share.assignment.interval.ms', '500');
  await waitUntilApplied(target.ports.broker);
  await describe('altered');
}

/** Each host gets an ACL on its own topic, whose visibility shows whether the host covers 127.0.0.1. */
async function createCidrAcls(target: Target): Promise<void> {
  const blocks = [
    '127.0.0.0/8',
    '127.0.0.1/32',
    '127.0.0.2/31',
    '127.0.0.0/31',
    '127.9.9.9/8',
    '0.0.0.0/0',
    '10.0.0.0/8',
  ];
  const ipv6Blocks = ['::/0', '::1/128', '2001:db8::/32', '::ffff:127.0.0.0/104'];
  const malformed = [
    '::1/129',
    '1:2/8',
    '127.0.0.0/33',
    '127.0.0/8',
    '256.0.0.0/8',
    '127.0.0.0/',
    '/8',
    '127.0.0.0/8/8',
    '127.0.0.0/-1',
    '',
  ];
  const hosts = [...blocks, ...ipv6Blocks, ...malformed];
  for (const [i, host] of hosts.entries()) {
    const resource = { resourceType: 2, resourceName: `cidr-${i}`, resourcePatternType: 3 };
    const creations = [{ ...resource, principal: 'User:ANONYMOUS', host, operation: 2, permissionType: 3 }];
    await target.record(`create ${host}`, target.call('CreateAcls', 3, { creations }));
  }
  await waitUntilApplied(target.ports.broker);
  for (const [i, host] of hosts.entries())
    await target.record(
      `describe ${host}`,
      target.call('Metadata', 9, { topics: [{ name: `cidr-${i}` }], allowAutoTopicCreation: false }),
    );
}

async function cordonDirectory(target: Target): Promise<void> {
  const { logDir, ports } = target;
  const cordon = (value: string, port?: number) =>
    target.alterConfig([BROKER, '1'], 'cordoned.log.dirs', value, port);
  const observe = async (state: string, placement: string): Promise<void> => {
    const isPlaced = async () => errorsOf(await target.createTopic('placed', {}, true)) === placement;
    await eventually(`placement returns ${placement}`, isPlaced, WAIT);
    const { results } = await target.call('DescribeLogDirs', 5, { topics: [] });
    target.results.set(
      `${state}: described`,
      (results as { isCordoned: boolean }[]).map(({ isCordoned }) => isCordoned),
    );
    const assignments = [{ partitionIndex: 0, brokerIds: [1] }];
    await target.record(`${state}: assignment`, target.createTopic('placed', { assignments }, true));
    const topics = [{ name: 'existing', partitions: [{ partitionIndex: 0, replicas: [1] }] }];
    await target.record(`${state}: reassignment`, target.call('AlterPartitionReassignments', 0, { topics }));
    const dirs = [{ path: logDir, topics: [{ name: 'existing', partitions: [0] }] }];
    await target.record(`${state}: move`, target.call('AlterReplicaLogDirs', 2, { dirs }));
  };
  await target.createTopic('existing');
  await target.record('unknown directory', cordon('/missing'));
  await target.record('wildcard and directory', cordon(`*,${logDir}`));
  await target.record('cluster-wide', target.alterConfig([BROKER, ''], 'cordoned.log.dirs', '*'));
  await target.record('cordon through the controller', cordon(logDir, ports.controller));
  for (const [name, value] of [
    ['directory', logDir],
    ['wildcard', '*'],
  ] as const) {
    await target.record(`cordon ${name}`, cordon(value));
    await observe(`cordoned ${name}`, 'INVALID_REPLICATION_FACTOR');
    await target.record(`uncordon ${name} through the controller`, cordon('', ports.controller));
    await observe(`uncordoned ${name}`, 'NONE');
  }
}
