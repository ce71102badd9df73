import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchField } from '../../records/batch.ts';
import { ScriptedFollower } from '../testing/scripted-follower.ts';
import { DEFAULT_CLEANER_SETTINGS } from './log-cleaner.ts';

test('a copied marker is kept until the other replicas have compacted the whole log', () => {
  const follower = new ScriptedFollower();
  const { harness } = follower;
  let peerOffset = 4;
  harness.close();
  Object.assign(harness.config, { deleteRetentionMs: 500, minCleanableDirtyRatio: 0.001 });
  harness.managerOptions = {
    cleaner: { ...DEFAULT_CLEANER_SETTINGS, backoffMs: 100, dedupeBufferBytes: 1 << 20 },
    lowestPeerCleanedOffset: (_log, done) => harness.clock.defer(() => done(peerOffset)),
  };
  harness.open();
  const compact = (...offsets: number[]): void => {
    follower.run(...offsets, 'roll');
    harness.log().highWatermark = harness.log().logEndOffset;
    harness.clock.runFor(2000);
  };
  // The batch itself stays until its producer expires.
  const markerCount = () => follower.fetch(1)?.batch.readInt32BE(BatchField.recordCount);
  // The leader has removed the committed record at offset 0, which any later one may have superseded.
  follower.replicate(1, follower.marker('COMMIT'));
  compact(2, 3);
  compact(4, 5);
  assert.equal(markerCount(), 1);
  peerOffset = 6;
  compact(6);
  assert.equal(markerCount(), 0);
});
