import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { alterConfigs, ConfigOperation, ResourceType } from '../../../src/client/admin/configs.ts';
import { GroupAdmin } from '../../../src/client/admin/group-admin.ts';
import type { Call } from '../../../src/client/call.ts';
import { ApiVersionTable } from '../../../src/client/connection/api-version-table.ts';
import { GroupMember } from '../../../src/client/consumer/group-member.ts';
import type { MirrorProblem } from '../../../src/protocol/mirrors/mirror-status.ts';
import type { VirtualBrokers } from '../../harness/cluster/virtual-brokers.ts';
import type { Settings, Topology } from '../../harness/cluster/virtual-node.ts';
import { type MirrorFixture, produce, startPair } from '../mirror-fixture.ts';

export const FAST: Settings = { 'sync.interval.ms': '1000' };
export const WITH_ACLS: Settings = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
};

const KAFKA_2_1_VERSIONS: Record<string, number> = {
  Metadata: 7,
  ListOffsets: 4,
  OffsetFetch: 5,
  FindCoordinator: 2,
  DescribeGroups: 2,
  ListGroups: 2,
  DescribeAcls: 1,
  DescribeConfigs: 2,
};

/** Makes all clients use the versions of Kafka 2.1 for the APIs that describe a source. */
export function useOldApiVersions(t: TestContext) {
  t.mock.method(
    ApiVersionTable.prototype,
    'latestUsableVersion',
    (call: Call<never, unknown>, maxVersion: number) =>
      KAFKA_2_1_VERSIONS[call.name] ?? Math.min(call.maxVersion, maxVersion),
  );
}

/** Mirrors the topics `t` and `u`, with three records each, of which the group `g` has consumed one. */
export async function startMirroring(destination: Partial<Topology> = {}, settings: Settings = {}) {
  const pair = await startPair({}, destination);
  for (const topic of ['t', 'u']) {
    await pair.source.createTopic(topic, [[1]]);
    await produce(pair.source, ['a', 'b', 'c'], undefined, topic);
  }
  await commit(pair.source, { t: 1, u: 1 });
  await pair.create({ ...FAST, ...settings });
  await pair.catchUp('t');
  await pair.catchUp('u');
  return pair;
}

export function withGroups<T>(cluster: VirtualBrokers, action: (groups: GroupAdmin) => Promise<T>) {
  const groups = new GroupAdmin(cluster.clientPorts, cluster.clientOptions);
  return cluster.wait(action(groups).finally(() => groups.close()));
}

export async function commit(cluster: VirtualBrokers, byTopic: Record<string, number>, groupId = 'g') {
  const offsets = Object.entries(byTopic).map(([topic, offset]) => ({ topic, partition: 0, offset }));
  for (const { error } of await withGroups(cluster, (groups) => groups.commitOffsets(groupId, offsets)))
    assert.equal(error, null);
}

export async function committed(cluster: VirtualBrokers, groupId = 'g') {
  const offsets = await withGroups(cluster, (groups) => groups.committedOffsets(groupId, true));
  return Object.fromEntries(offsets.map(({ topic, offset }) => [topic, offset]));
}

export async function join(cluster: VirtualBrokers, topic: string) {
  const member = new GroupMember(cluster.clientPorts, {
    ...cluster.clientOptions,
    groupId: 'g',
    topics: [topic],
  });
  await cluster.wait(member.join());
  return member;
}

export async function setConfig(cluster: VirtualBrokers, topic: string, name: string, value: string) {
  const change = { name, value, operation: ConfigOperation.SET };
  const [result] = await cluster.wait(
    alterConfigs(cluster.admin, [{ type: ResourceType.TOPIC, name: topic }], [change]),
  );
  assert.equal(result?.error, null);
}

export function configsOf(cluster: VirtualBrokers, topic: string) {
  return Object.fromEntries(cluster.image.configs.of(ResourceType.TOPIC, topic));
}

/** Formats blockers as `code topic`, and warnings in parentheses. */
export function codesOf({ problems }: { readonly problems: readonly MirrorProblem[] }) {
  return problems
    .map(({ code, topic, severity }) => {
      const text = topic === null ? code : `${code} ${topic}`;
      return severity === 'blocker' ? text : `(${text})`;
    })
    .sort();
}

/** Waits for a complete synchronization that begins after the call, and returns its problems. */
export async function synchronize(pair: MirrorFixture) {
  const nowMs = pair.source.clock.wallMs();
  const mirror = await pair.waitUntil(
    'the mirror is synchronized',
    ({ sync }) => Math.min(sync?.topicsSyncedMs ?? 0, sync?.groupsSyncedMs ?? 0) > nowMs,
  );
  return codesOf(mirror.sync ?? assert.fail());
}
