import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tieredReplica } from '../testing/tiered-replica.ts';
import { tieringFindings } from './tiering-findings.ts';

test('each kind of problem is one finding, which becomes an error after a minute', () => {
  const replicas = [
    tieredReplica({ partition: 0, problem: { kind: 'store', message: 'timeout', sinceMs: 50_000 } }),
    tieredReplica({ partition: 1, problem: { kind: 'store', message: 'AccessDenied', sinceMs: 0 } }),
    tieredReplica({ partition: 2, problem: { kind: 'read', message: 'invalid CRC', sinceMs: 1 } }),
    tieredReplica({ partition: 3 }),
  ];
  assert.deepEqual(
    tieringFindings(replicas, 7, 60_000).map(({ severity, code, message }) => [severity, code, message]),
    [
      ['error', 'remote_store_failing', 'Broker 7 cannot use the remote store for a:0,1 (AccessDenied).'],
      ['warning', 'remote_read_failing', 'Broker 7 cannot read remote segments of a:2 (invalid CRC).'],
    ],
  );
});

test('upload lag is a finding only once it is more than 15 minutes overdue', () => {
  const replicas = [0, 15, 16, 40].map((minutes, partition) =>
    tieredReplica({ partition, copyOverdueMs: minutes * 60_000 }),
  );
  assert.deepEqual(
    tieringFindings(replicas, 7, 0).map(({ message }) => message),
    ['Broker 7 has 40 B of a:2,3 to upload, overdue by up to 40 minutes.'],
  );
});
