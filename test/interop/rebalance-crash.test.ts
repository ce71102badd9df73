// Kills the broker during a rebalance. No committed offset may be lost, and the group must stabilize within
// one session timeout.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupWatch } from '../harness/group-watch.ts';
import { MemberProcess } from '../harness/member-process.ts';
import { startTarget } from '../harness/target.ts';
import { eventually } from '../harness/wait.ts';

const SESSION_TIMEOUT_MS = 30_000;
const STEP_TIMEOUT_MS = 60_000;
const PARTITIONS = 6;
const ROUNDS = 3;

test('a broker crash during a rebalance loses no committed offsets and the group stabilizes', async (t) => {
  const target = await startTarget(t, { 'group.initial.rebalance.delay.ms': '0' });
  const { process: broker } = target;
  const watch = await GroupWatch.begin(t, broker.bootstrap, {
    groupId: 'g',
    topic: 't',
    partitions: PARTITIONS,
  });
  const words = ['consume', 't', '-g', 'g', '--follow', '--session-timeout', `${SESSION_TIMEOUT_MS}ms`];
  const begin = () => MemberProcess.odradek(t, broker.bootstrap, words);
  const members = [begin(), begin()];
  const all = () => members.flatMap((member) => member.numbers());
  await watch.settled(members.length, STEP_TIMEOUT_MS);

  for (let round = 0; round < ROUNDS; round++) {
    await watch.write(60);
    await watch.allRead(all, STEP_TIMEOUT_MS);
    await watch.allCommitted(STEP_TIMEOUT_MS);
    await watch.write(60);
    // A paused member cannot rejoin, which keeps open the rebalance that the new member triggers.
    const silent = members[round % members.length];
    assert.ok(silent !== undefined);
    silent.signal('SIGSTOP');
    members.push(begin());
    await eventually(
      'a rebalance is in progress',
      async () => (await watch.describe()).state.endsWith('Rebalance'),
      { timeoutMs: STEP_TIMEOUT_MS, intervalMs: 10 },
    );
    const before = await watch.committed();
    await broker.kill();
    silent.signal('SIGCONT');
    await broker.start();
    const after = new Map((await watch.committed()).map(({ partition, offset }) => [partition, offset]));
    for (const { partition, offset } of before)
      assert.ok(
        (after.get(partition) ?? -1) >= offset,
        `partition ${partition} lost committed offset ${offset}`,
      );
    const startedMs = performance.now();
    await watch.settled(members.length, STEP_TIMEOUT_MS);
    const tookMs = performance.now() - startedMs;
    assert.ok(tookMs < SESSION_TIMEOUT_MS, `the group took ${tookMs} ms to stabilize`);
    assert.ok(
      members.every(({ running }) => running),
      'every member must still be running',
    );
  }
  await watch.allRead(all, STEP_TIMEOUT_MS);
  await watch.allCommitted(STEP_TIMEOUT_MS);
});
