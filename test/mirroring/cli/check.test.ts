import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AclPattern, createAcls } from '../../../src/client/admin/acls.ts';
import { alterClientQuotas } from '../../../src/client/admin/client-quotas.ts';
import { PRODUCE } from '../../../src/client/apis.ts';
import { parseMirrorSettings } from '../../../src/config/mirror/mirror-settings.ts';
import { checkCluster } from '../../../src/mirroring/check/check-cluster.ts';
import { checkDestination } from '../../../src/mirroring/check/check-destination.ts';
import { SourceReport } from '../../../src/mirroring/check/source-report.ts';
import { ApiKey } from '../../../src/protocol/api-keys.ts';
import { resourceTypeByName } from '../../../src/security/acl/acl-names.ts';
import { AclOperation } from '../../../src/security/authorizer.ts';
import { batchOf } from '../../broker/helpers/broker-harness.ts';
import type { VirtualBrokers } from '../../harness/cluster/virtual-brokers.ts';
import { createClientFixture, MOCK_BOOTSTRAP } from '../../harness/mocks/client-fixture.ts';
import { produce, startCluster, startPair } from '../mirror-fixture.ts';
import { codesOf, startMirroring, withGroups } from '../sync/sync-helpers.ts';

async function check(
  { clock, clientPorts, clientOptions }: Pick<VirtualBrokers, 'clock' | 'clientPorts' | 'clientOptions'>,
  extra: Record<string, string> = {},
  namedTopics: string[] = [],
) {
  const report = new SourceReport();
  const settings = parseMirrorSettings({ 'bootstrap.servers': clientOptions.bootstrap.join(), ...extra });
  await clock.drive(
    checkCluster(clientPorts, { ...clientOptions, timeoutMs: 2000 }, { settings, namedTopics }, report),
    120_000,
  );
  const found = report.problems.map(({ severity, code, topic }) =>
    `${severity} ${code} ${topic ?? ''}`.trim(),
  );
  return { sizes: report.sizes, found: found.sort(), settings, report };
}

async function checkBoth(
  source: VirtualBrokers,
  destination: VirtualBrokers,
  extra: Record<string, string> = {},
) {
  const { settings, report } = await check(source, extra);
  await withGroups(destination, (groups) => checkDestination(destination.admin, groups, settings, report));
  return report;
}

test('check finds risky configs and a hanging transaction, and creates no topic', async () => {
  const source = await startCluster(0, {
    settings: { 'transaction.partition.verification.enable': 'false' },
  });
  await source.createTopic('t', [[1]]);
  assert.deepEqual((await check(source)).found, []);
  assert.equal((await source.wait(source.admin.describeTopics(null))).length, 1);
  await source.createTopic('a-repartition', [[1]], { 'retention.ms': '60000', 'flush.ms': '5' });
  await source.createTopic('c', [[1]], { 'cleanup.policy': 'compact', 'delete.retention.ms': '1000' });
  await source.wait(alterClientQuotas(source.admin, { user: 'u' }, { producer_byte_rate: 1000 }));
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0, transactional: true };
  const records = batchOf(['a'], producer, source.clock.wallMs() - 3_600_000);
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }];
  await source.wait(
    source.admin.request({ ...PRODUCE, maxVersion: 11 }, () => ({
      transactionalId: 'x',
      acks: -1,
      timeoutMs: 1000,
      topicData,
    })),
  );
  assert.deepEqual((await check(source)).found, [
    'blocker hanging-transaction t',
    'warning config-not-copied',
    'warning purged-topic a-repartition',
    'warning quotas',
    'warning short-delete-retention c',
    'warning short-retention a-repartition',
  ]);
});

test('check lists missing permissions, and estimates the size without Describe on the cluster', async () => {
  const settings = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  };
  const source = await startCluster(0, { settings });
  for (const topic of ['t', 'unreadable', 'no-configs', 'hidden']) await source.createTopic(topic, [[1]]);
  await produce(source, Array<string>(24).fill('x'.repeat(20_000)));
  const exact = (await check(source)).sizes.get('t');
  assert.equal(exact?.isSampled, false);
  const grants = [
    ['TOPIC', '*', 'CREATE'],
    ['TOPIC', 't', 'ALL'],
    ['TOPIC', 'unreadable', 'DESCRIBE'],
    ['TOPIC', 'unreadable', 'DESCRIBE_CONFIGS'],
    ['TOPIC', 'no-configs', 'READ'],
    ['GROUP', '*', 'DESCRIBE_CONFIGS'],
    ['CLUSTER', 'kafka-cluster', 'CLUSTER_ACTION'],
  ] as const;
  const anyone = {
    patternType: AclPattern.LITERAL,
    principal: 'User:*',
    host: '*',
    permission: 'allow',
  } as const;
  const acls = grants.map(([type, resourceName, operation]) => ({
    ...anyone,
    resourceType: resourceTypeByName(type) ?? 0,
    resourceName,
    operation: AclOperation[operation],
  }));
  await source.wait(createAcls(source.admin, acls));
  await source.runFor(1000);
  const { found, sizes } = await check(source, { 'acls.include': '.*' }, ['hidden']);
  assert.deepEqual(found, [
    'blocker acls-unreadable',
    'blocker configs-unreadable no-configs',
    'blocker read-denied unreadable',
    'blocker unknown-topic hidden',
    'warning groups-hidden',
    'warning quotas',
    'warning scram-users',
    'warning topics-hidden',
  ]);
  assert.deepEqual(sizes.get('t'), { bytes: exact.bytes, isSampled: true });
});

test('check rejects an old broker and an unreachable advertised address', async () => {
  const { clock, ports } = createClientFixture({ [ApiKey.FETCH]: 8 });
  const old = { clock, clientPorts: ports, clientOptions: { bootstrap: [...MOCK_BOOTSTRAP] } };
  assert.deepEqual((await check(old)).found, ['blocker source-too-old']);
  const source = await startCluster(0);
  Object.assign(source.clientOptions, { brokerAddresses: new Map([[1, 'n1:1']]) });
  assert.deepEqual((await check(source)).found, ['blocker broker-unreachable']);
});

test('check finds the topics that cannot fail back', async () => {
  const pair = await startMirroring();
  const checkBack = () =>
    checkBoth(pair.destination, pair.source, { failback: 'true', 'groups.exclude': '.*' });
  assert.deepEqual(codesOf(await checkBack()), ['topic-exists t', 'topic-exists u']);
  await pair.cutOver('promote');
  await produce(pair.destination, ['d']);
  await produce(pair.source, ['stray'], undefined, 'u');
  const report = await checkBack();
  assert.deepEqual(codesOf(report), ['topic-exists u']);
  assert.match(report.problems[0]?.message ?? '', /ends at offset 4, but was cut over at 3/);
});

test('check warns if the copy of a replicated topic would have one replica', async () => {
  const { source, destination } = await startPair({ brokers: [1, 2] });
  await source.createTopic('single', [[1]]);
  assert.deepEqual(codesOf(await checkBoth(source, destination)), []);
  await source.createTopic('t', [[1, 2]]);
  assert.deepEqual(codesOf(await checkBoth(source, destination)), ['(unreplicated)']);
});

test('check warns if a copy would be less durable than its source', async () => {
  const { source, destination } = await startPair();
  await source.createTopic('t', [[1]], { 'min.insync.replicas': '2', 'flush.messages': '1' });
  assert.deepEqual((await check(source)).found, ['warning config-not-copied', 'warning config-not-copied']);
  const weakened = async (extra: Record<string, string>) =>
    (await checkBoth(source, destination, extra)).problems
      .filter(({ code }) => code === 'less-durable')
      .map(({ message }) => / have (\S+), .*: t\./.exec(message)?.[1]);
  assert.deepEqual(await weakened({}), ['min.insync.replicas=1', 'flush.messages=9223372036854775807']);
  const overrides = {
    'topic.config.min.insync.replicas': '2',
    'topic.config.flush.messages': '1',
    'topic.config.unclean.leader.election.enable': 'true',
  };
  assert.deepEqual(await weakened(overrides), ['unclean.leader.election.enable=true']);
});
