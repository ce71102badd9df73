import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GROUP_LIMITS } from '../group-config.ts';
import { ClassicScript } from '../testing/classic-script.ts';

const OVERSIZED = `padding=${GROUP_LIMITS.memberMetadataBytes}`;

/** Runs the commands in a new shard and returns the output of the last one. */
function outputOf(...commands: readonly string[]): string[] {
  const script = new ClassicScript({ initialRebalanceDelayMs: 0 });
  return (commands.map((command) => script.run(command)).at(-1) ?? []).map((line) => line.trim());
}

const ONE_MEMBER = ['join A', 'join A', 'sync A gen=1 A=all'];
const B_IS_WAITING = [...ONE_MEMBER, 'join B', 'join B'];
const TWO_MEMBERS = [...B_IS_WAITING, 'join A', 'sync A gen=2 A=one B=two', 'sync B gen=2'];

test('evicting a member with oversized metadata starts a rebalance that reassigns its partitions', () => {
  assert.deepEqual(outputOf(...TWO_MEMBERS, `join B ${OVERSIZED}`, 'heartbeat A gen=2'), [
    'A heartbeat REBALANCE_IN_PROGRESS',
  ]);
});

test('evicting the last member empties the group', () => {
  assert.deepEqual(outputOf(...ONE_MEMBER, `join A ${OVERSIZED}`), [
    'A joined GROUP_MAX_SIZE_REACHED as ""',
    'record group g gen=2 consumer/- leader=- []',
    'g is Empty gen=2',
  ]);
});

test('evicting the only member that a rebalance is waiting for completes the rebalance', () => {
  assert.deepEqual(outputOf(...B_IS_WAITING, `join A ${OVERSIZED}`), [
    'A joined GROUP_MAX_SIZE_REACHED as ""',
    'B joined gen=2 range as B leader=B members=[B]',
    'g is CompletingRebalance gen=2',
  ]);
});

test('rejecting a new member does not disturb a stable group', () => {
  assert.deepEqual(outputOf(...TWO_MEMBERS, `join C ${OVERSIZED}`, 'heartbeat A gen=2'), [
    'A heartbeat NONE',
  ]);
});
