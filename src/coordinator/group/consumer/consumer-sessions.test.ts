import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConsumerScript } from '../testing/consumer-script.ts';

/** Creates a group in which A has 10 s to revoke a partition. Returns a function that runs commands on it. */
function revokingGroup(): (...commands: string[]) => string {
  const script = new ConsumerScript({});
  const run = (...commands: string[]): string =>
    commands.flatMap((command) => script.run(command)).join('\n');
  run('topics t=2', 'join A rebalance=10000', 'join B', 'heartbeat A');
  return run;
}

test('a member that misses its rebalance timeout is fenced even if the first write fails', () => {
  const run = revokingGroup();
  run('append fail', 'advance 12000', 'append commit', 'advance 1000');
  assert.match(run('heartbeat A'), /UNKNOWN_MEMBER_ID/);
});

test('a rebalance timeout that expires during a leave that is rolled back still fences the member', () => {
  const run = revokingGroup();
  run(
    'append hold',
    'advance 9000',
    'leave A',
    'advance 2000',
    'append fail',
    'append commit',
    'advance 1000',
  );
  assert.match(run('heartbeat A epoch=1'), /UNKNOWN_MEMBER_ID/);
});

test('a member stays in the group if it revokes its partitions before a failed fencing is retried', () => {
  const run = revokingGroup();
  run('append fail', 'advance 10100', 'append commit', 'heartbeat A owns=nothing', 'advance 1000');
  assert.doesNotMatch(run('heartbeat A'), /UNKNOWN_MEMBER_ID/);
});
