import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetadataCache } from '../metadata-cache.ts';
import { ReadSource } from './read-source.ts';

function metadataWith(nodeIds: readonly number[]): MetadataCache {
  const metadata = new MetadataCache();
  const brokers = nodeIds.map((nodeId) => ({ nodeId, host: 'h', port: 1, rack: null }));
  metadata.applyNodes({ clusterId: 'c', controllerId: 1, brokers });
  return metadata;
}

test('uses a preferred replica until it expires, fails or leaves the cluster', () => {
  const metadata = metadataWith([1, 2]);
  const source = new ReadSource(6_000);
  const nodeAt = (nowMs: number) => source.selectNode('t', 0, metadata, nowMs);
  assert.equal(nodeAt(0), -1, 'the topic has no leader');
  source.setPreferredReplica(2);
  assert.equal(nodeAt(99_999), 2, 'the replica does not expire before the first fetch');
  // Only the first fetch starts the 6 s lifetime, so the replica expires at time 100.
  source.onFetch(-5_900);
  source.onFetch(50);
  assert.deepEqual([nodeAt(99), nodeAt(100)], [2, -1]);
  assert.equal(source.canUsePreferredReplica(100), true);

  source.setPreferredReplica(2);
  assert.equal(source.fallBackToLeader(150), true);
  assert.equal(nodeAt(150), -1);
  assert.equal(source.fallBackToLeader(150), false, 'the source has already fallen back to the leader');
  assert.deepEqual(
    [source.canUsePreferredReplica(5_149), source.canUsePreferredReplica(5_150)],
    [false, true],
  );

  source.setPreferredReplica(3);
  assert.equal(nodeAt(6_000), -1);
});
