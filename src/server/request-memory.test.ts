import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Network } from '../io/network.ts';
import type { Connection } from './connections/connection.ts';
import { RequestMemory } from './request-memory.ts';

test('queued frames stop the large frames of clients, but not those of followers', () => {
  const memory = new RequestMemory({
    maxRetainedBytes: 1_000,
    network: {} as Network,
    budget: { usedBytes: 0, maxBytes: 2_000 },
    onAvailable: () => undefined,
  });
  memory.retainQueued(1_001);
  assert.equal(memory.admitLargeFrames({ isReplica: false } as Connection), false);
  assert.equal(memory.admitLargeFrames({ isReplica: true } as Connection), true);
});
