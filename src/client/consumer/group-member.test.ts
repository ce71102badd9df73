import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BROKER_ADDRESS, SimulatedNode } from '../../../sim/core/simulated-node.ts';
import { VirtualCompute } from '../../../sim/virtual/compute.ts';
import { VirtualInternet } from '../../../sim/virtual/network.ts';
import { World } from '../../../sim/core/world.ts';
import { Random } from '../../base/random.ts';
import { Admin } from '../admin/admin.ts';
import { ClientError } from '../client-error.ts';
import { GroupMember } from './group-member.ts';

const MAINTENANCE_INTERVALS = { checkpointMs: 60_000, highWatermarkMs: 60_000, retentionMs: 60_000 };
const OPTIONS = { bootstrap: [`${BROKER_ADDRESS.host}:${BROKER_ADDRESS.port}`], requestTimeoutMs: 500 };

async function startMember() {
  const world = new World(new Random(1), {
    print: null,
    isIdempotent: () => false,
    hasRetention: () => false,
    checkInternals: true,
    checkers: [],
  });
  const { clock, random } = world;
  const internet = new VirtualInternet({ clock, random });
  const plan = { faults: { disk: 'fast', shortWrites: 0 }, taskIntervals: MAINTENANCE_INTERVALS } as const;
  const node = new SimulatedNode(world, internet, plan, random);
  node.start((error) => assert.equal(error, null));
  await clock.driveUntilTrue(() => node.state === 'up');
  const ports = { clock, network: internet.host('client'), compute: new VirtualCompute(clock), random };
  const admin = new Admin(ports, OPTIONS);
  await clock.drive(admin.createTopics([{ name: 't', numPartitions: 1, replicationFactor: 1 }]));
  const member = new GroupMember(ports, {
    ...OPTIONS,
    groupId: 'g',
    topics: ['t'],
    timeoutMs: 1_000,
    sessionTimeoutMs: 6_000,
    heartbeatIntervalMs: 200,
  });
  return { clock, node, admin, member };
}

test('a member whose heartbeats failed can commit again after rejoining', async () => {
  const { clock, node, admin, member } = await startMember();
  const commit = (offset: number): Promise<boolean> =>
    clock.drive(member.commit([{ topic: 't', partition: 0, offset }]));
  assert.deepEqual(await clock.drive(member.join()), [{ topic: 't', partition: 0 }]);
  assert.equal(await commit(1), true);

  node.freeze();
  // Let three seconds pass, so that the heartbeats to the frozen broker time out.
  await clock.driveUntilTrue(() => false, 3_000);
  node.thaw();
  await assert.rejects(commit(2), ClientError);

  await clock.drive(member.join());
  assert.equal(await commit(3), true);
  member.close();
  admin.close();
});

test('a re-created topic rejects the offsets of its predecessor', async () => {
  const { clock, admin, member } = await startMember();
  const [original] = await clock.drive(admin.describeTopics(['t']));
  const commit = () =>
    clock.drive(member.commit([{ topic: 't', partition: 0, offset: 7 }], () => original?.topicId));
  await clock.drive(member.join());
  assert.equal(await commit(), true);
  await clock.drive(admin.deleteTopics(['t']));
  await clock.drive(admin.createTopics([{ name: 't', numPartitions: 1, replicationFactor: 1 }]));
  await assert.rejects(commit(), /commit offset of t-0 .*UNKNOWN_TOPIC_ID/);
  member.close();
  admin.close();
});
