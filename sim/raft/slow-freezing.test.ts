import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Trace } from '../trace.ts';
import { Cluster } from './cluster.ts';
import { mustComeToRest } from './liveness.ts';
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
  const leader = elected(cluster);
  const [late, other] = cluster.processes.filter((one) => one !== leader);
  assert.ok(late !== undefined && other !== undefined);
  cluster.crash(late.id, false);
  cluster.act(leader, () => leader.append(5));
  run(cluster, 1000);
  assert.ok(leader.beginSnapshot());
  run(cluster, 1000);
  cluster.act(leader, () => assert.ok(leader.dropStart()));
  cluster.start(late.id);
  cluster.crash(other.id, false);
  lines.length = 0;
  assert.ok(mustComeToRest(cluster));
  assert.equal(
    lines.filter((line) => line.includes('installs snapshot')).length,
    1,
    'the snapshot must be fetched only once',
  );
  assert.ok(!lines.some((line) => line.includes('stops leading')), 'the leader must not resign');
});

function elected(cluster: Cluster): SimProcess {
  while (cluster.leader === null || cluster.leader.machine.highWatermark <= 0) assert.ok(cluster.step());
  return cluster.leader;
}

function run(cluster: Cluster, forMs: number): void {
  const untilMs = cluster.nowMs + forMs;
  while (cluster.nowMs < untilMs) assert.ok(cluster.step());
}
