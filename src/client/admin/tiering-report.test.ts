import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TieringReport } from './tiering-report.ts';

const SIZES = { localBytes: 3, remoteBytes: 10, uploadLagBytes: 2, hasProblem: false };
const LEADER = { topic: 'a', partition: 0, isLeader: true, localStartOffset: 5, ...SIZES };

test("a partition has its leader's sizes and the problems of all replicas, in any order", () => {
  const replicas = [LEADER, { ...LEADER, isLeader: false, localBytes: 9, hasProblem: true }];
  for (const ordered of [replicas, replicas.toReversed()]) {
    const report = new TieringReport();
    report.add(ordered);
    assert.deepEqual(report.topic('a', [LEADER]), { ...SIZES, hasProblem: true });
    assert.equal(report.topic('b', [LEADER]), undefined);
  }
});

test("a topic's size is unknown unless every partition reports it", () => {
  const loading = { ...LEADER, partition: 1, remoteBytes: -1, uploadLagBytes: -1 };
  const unknown = { remoteBytes: null, uploadLagBytes: null, hasProblem: false };
  const report = new TieringReport();
  report.add([LEADER]);
  assert.deepEqual(report.topic('a', [LEADER, loading]), { ...unknown, localBytes: null });
  report.add([loading]);
  assert.deepEqual(report.topic('a', [LEADER, loading]), { ...unknown, localBytes: 6 });
});
