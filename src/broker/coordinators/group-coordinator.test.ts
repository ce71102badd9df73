import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../base/errors.ts';
import { BrokerConfig } from '../../config/broker-config.ts';
import { developmentSettings } from '../../config/development.ts';
import { GroupCoordinator } from './group-coordinator.ts';
import { InternalPartition } from './internal-partition.test.ts';

test('without a recent heartbeat, a coordinator confirms its leadership by replicating a record', () => {
  const bench = new InternalPartition();
  const { clock, compute, random } = bench.harness;
  let isInTouch = true;
  const groups = new GroupCoordinator(bench.services, {
    config: new BrokerConfig(developmentSettings(new Map()), { hostName: 'h', workingDirectory: '/' }),
    compute,
    random,
    isInTouch: () => isInTouch,
    assignmentWork: undefined,
  });
  bench.publish();
  bench.lead(1);
  clock.runFor(100);
  const outcomes: string[] = [];
  const confirm = () => groups.confirm('g', (errorCode) => outcomes.push(errorName(errorCode)));

  confirm();
  assert.deepEqual(outcomes.splice(0), ['NONE'], 'confirmed synchronously');
  assert.equal(bench.partition.log?.logEndOffset, 0);

  isInTouch = false;
  confirm();
  clock.runFor(100);
  assert.deepEqual(outcomes, []);
  bench.copied();
  clock.runFor(100);
  assert.deepEqual(outcomes.splice(0), ['NONE']);

  // The follower has become the leader and no longer fetches.
  confirm();
  clock.runFor(6000);
  assert.equal(outcomes.length, 1);
  assert.notDeepEqual(outcomes, ['NONE']);
  groups.close();
});
