import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReplicationQuota, throttledPartitions } from './replication-quota.ts';

const MB = 1 << 20;

test('the throttled replicas config is parsed into the partitions of one broker', () => {
  assert.deepEqual(throttledPartitions('0:1,1:2, 12:1,3:11', 1), new Set([0, 12]));
  assert.deepEqual(throttledPartitions('0:1', 2), new Set());
  assert.deepEqual(throttledPartitions('', 0), new Set());
  assert.deepEqual(throttledPartitions(undefined, 0), new Set());
  assert.equal(throttledPartitions(' * ', 7), 'all');
});

test("setting a topic's throttled partitions replaces the previous set", () => {
  const quota = new ReplicationQuota(11, 1000);
  const throttled = (): number[] => [0, 1, 2].filter((partition) => quota.isThrottled('orders', partition));
  assert.deepEqual(throttled(), []);
  quota.setThrottledPartitions('orders', new Set([0, 2]));
  quota.setThrottledPartitions('bills', 'all');
  assert.deepEqual(throttled(), [0, 2]);
  quota.setThrottledPartitions('orders', 'all');
  assert.deepEqual(throttled(), [0, 1, 2]);
  const { version } = quota;
  quota.setThrottledPartitions('orders', new Set());
  assert.deepEqual(throttled(), []);
  assert.notEqual(quota.version, version);
  assert.ok(quota.isThrottled('bills', 3));
});

test('the average rate over a minute matches the limit', () => {
  for (const bytesPerSecond of [100_000, MB, 8 * MB]) {
    const quota = new ReplicationQuota(11, 1000);
    quota.setLimit(bytesPerSecond);
    let bytes = 0;
    let nowMs = 0;
    let waits = 0;
    while (nowMs < 60_000) {
      const waitMs = quota.waitMs(nowMs);
      if (waitMs === 0) {
        quota.record(MB, nowMs);
        bytes += MB;
      } else waits++;
      nowMs += Math.max(waitMs, 1);
    }
    const fractionOfLimit = bytes / (bytesPerSecond * 60);
    assert.ok(fractionOfLimit > 0.9 && fractionOfLimit < 1.25, `${bytesPerSecond} B/s: ${fractionOfLimit}`);
    assert.ok(waits <= 120 + bytes / MB, 'at most two waits per second plus one per fetch');
  }
});

test('without a limit nothing is throttled, and a limit of 0 throttles until a full window is idle', () => {
  const quota = new ReplicationQuota(11, 1000);
  quota.record(1e12, 0);
  assert.equal(quota.waitMs(0), 0);
  assert.equal(quota.byteRate(0), 1e12);
  quota.setLimit(0);
  // The wait is capped at 500 ms, and the window is 11 samples of 1000 ms.
  assert.equal(quota.waitMs(0), 500);
  assert.equal(quota.waitMs(10_900), 100);
  assert.equal(quota.waitMs(11_000), 0);
});
