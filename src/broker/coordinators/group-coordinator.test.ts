import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../base/errors.ts';
import { BrokerConfig } from '../../config/broker-config.ts';
import { developmentSettings } from '../../config/sources/development-profile.ts';
import { GroupCoordinator } from './group-coordinator.ts';
import { InternalPartition } from './testing/internal-partition.ts';

test('without a recent heartbeat, a coordinator confirms its leadership by replicating a record', () => {
  const fixture = new InternalPartition();
  const { clock, compute, random } = fixture.harness;
  let hasRecentHeartbeat = true;
  const groups = new GroupCoordinator(fixture.services, {
    config: new BrokerConfig(developmentSettings(new Map()), { hostName: 'h', workingDirectory: '/' }),
    compute,
    random,
    hasRecentHeartbeat: () => hasRecentHeartbeat,
    assignmentStepSize: undefined,
  });
  fixture.publishTopic();
  fixture.electLeader(1);
  clock.runFor(100);
  const outcomes: string[] = [];
  const confirm = () => groups.confirmLeadership('g', (errorCode) => outcomes.push(errorName(errorCode)));

  confirm();
  assert.deepEqual(outcomes.splice(0), ['NONE'], 'confirmed synchronously');
  assert.equal(fixture.partition.log?.logEndOffset, 0);

  hasRecentHeartbeat = false;
  confirm();
  clock.runFor(100);
  assert.deepEqual(outcomes, []);
  fixture.catchUpFollower();
  clock.runFor(100);
  assert.deepEqual(outcomes.splice(0), ['NONE']);

  // Simulate a deposed leader, whose follower no longer fetches.
  confirm();
  clock.runFor(6000);
  assert.equal(outcomes.length, 1);
  assert.notDeepEqual(outcomes, ['NONE']);
  groups.close();
});
