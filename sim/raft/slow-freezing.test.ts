import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Trace } from '../core/trace.ts';
import { Cluster } from './cluster.ts';
import { checkLiveness } from './liveness.ts';
import type { SimProcess } from './node.ts';

const PLAN = {
  voters: 3,
  spares: 0,
  observers: 0,
  kraftVersion: 0,
  autoJoin: false,
  retryBackoffMs: 100,
} as const;

test('two of three voters keep a quorum while one takes longer than the check-quorum timeout to freeze a snapshot', () => {
  const lines: string[] = [];
  const trace = new Trace((line) => lines.push(line));
  const cluster = new Cluster(1, { ...PLAN, freezeMs: 10_000 }, trace);
  const leader = awaitLeader(cluster);
  const [lagging, other] = cluster.processes.filter((simProcess) => simProcess !== leader);
  assert.ok(lagging !== undefined && other !== undefined);
  // Move the log start past the lagging voter, so that it has to fetch a snapshot.
  cluster.crash(lagging.id, false);
  cluster.runOn(leader, () => leader.append(5));
  runFor(cluster, 1000);
  assert.ok(leader.beginSnapshot());
  runFor(cluster, 1000);
  cluster.runOn(leader, () => assert.ok(leader.deleteLogBeforeSnapshot()));
  cluster.start(lagging.id);
  // The leader now depends on the lagging voter for its quorum.
  cluster.crash(other.id, false);
  lines.length = 0;
  assert.ok(checkLiveness(cluster));
  assert.equal(
    lines.filter((line) => line.includes('installs snapshot')).length,
    1,
    'the snapshot must be fetched only once',
  );
  assert.ok(!lines.some((line) => line.includes('stops leading')), 'the leader must not resign');
});

function awaitLeader(cluster: Cluster): SimProcess {
  while (cluster.leader === null || cluster.leader.machine.highWatermark <= 0) assert.ok(cluster.step());
  return cluster.leader;
}

function runFor(cluster: Cluster, durationMs: number): void {
  const endMs = cluster.nowMs + durationMs;
  while (cluster.nowMs < endMs) assert.ok(cluster.step());
}
