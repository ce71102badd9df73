// Kills the broker during a rebalance. No committed offset may be lost, and the group must stabilize within
// one session timeout.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupMonitor } from '../../harness/clients/group-monitor.ts';
import { MemberProcess } from '../../harness/clients/member-process.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';
import { eventually } from '../../harness/wait.ts';

const SESSION_TIMEOUT_MS = 30_000;
const STEP_TIMEOUT_MS = 60_000;
const PARTITIONS = 6;
const ROUNDS = 3;

test('a broker crash during a rebalance loses no committed offsets and the group stabilizes', async (t) => {
  const target = await startTarget(t, { 'group.initial.rebalance.delay.ms': '0' });
  const { process: broker } = target;
  const monitor = await GroupMonitor.start(t, broker.bootstrap, {
    groupId: 'g',
    topic: 't',
    partitions: PARTITIONS,
  });
  const args = ['consume', 't', '-g', 'g', '--follow', '--session-timeout', `${SESSION_TIMEOUT_MS}ms`];
  const startMember = () => MemberProcess.odradek(t, broker.bootstrap, args);
  const members = [startMember(), startMember()];
  const consumedValues = () => members.flatMap((member) => member.numbers());
  await monitor.waitUntilStable(members.length, STEP_TIMEOUT_MS);

  for (let round = 0; round < ROUNDS; round++) {
    await monitor.write(60);
    await monitor.waitUntilAllRead(consumedValues, STEP_TIMEOUT_MS);
    await monitor.waitUntilAllCommitted(STEP_TIMEOUT_MS);
    await monitor.write(60);
    // A paused member cannot rejoin, which keeps open the rebalance that the new member triggers.
    const paused = members[round % members.length];
    assert.ok(paused !== undefined);
    paused.signal('SIGSTOP');
    members.push(startMember());
    await eventually(
      'a rebalance is in progress',
      async () => (await monitor.describe()).state.endsWith('Rebalance'),
      { timeoutMs: STEP_TIMEOUT_MS, intervalMs: 10 },
    );
    const before = await monitor.committed();
    await broker.kill();
    paused.signal('SIGCONT');
    await broker.start();
    const after = new Map((await monitor.committed()).map(({ partition, offset }) => [partition, offset]));
    for (const { partition, offset } of before)
      assert.ok(
        (after.get(partition) ?? -1) >= offset,
        `partition ${partition} lost committed offset ${offset}`,
      );
    const startedMs = performance.now();
    await monitor.waitUntilStable(members.length, STEP_TIMEOUT_MS);
    const elapsedMs = performance.now() - startedMs;
    assert.ok(elapsedMs < SESSION_TIMEOUT_MS, `the group took ${elapsedMs} ms to stabilize`);
    assert.ok(
      members.every(({ running }) => running),
      'every member must still be running',
    );
  }
  await monitor.waitUntilAllRead(consumedValues, STEP_TIMEOUT_MS);
  await monitor.waitUntilAllCommitted(STEP_TIMEOUT_MS);
});
