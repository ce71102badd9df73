import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../base/random.ts';
import { MAX_EPOCH_HISTORY } from '../../coordinator/share/share-state.ts';
import { LeaderEpochCache } from '../../log/index/leader-epoch-cache.ts';
import { divergenceOffset, epochHistoryOf } from './epoch-history.ts';

/** @param records the epoch of each record */
function leaderLog(records: readonly number[], leaderEpoch: number, logStartOffset = 0) {
  const cache = new LeaderEpochCache();
  for (const [offset, epoch] of [...records, leaderEpoch].entries()) cache.assign(epoch, offset);
  cache.truncateFromStart(logStartOffset);
  return { logStartOffset, endOffsetForEpoch: (epoch: number) => cache.endOffsetFor(epoch, records.length) };
}

test('after any elections, the divergence offset is never too high, and is exact within the history', () => {
  const random = new Random(1);
  for (let run = 0; run < 100; run++) {
    const logs: number[][] = [[], [], []];
    for (let writerEpoch = 0; writerEpoch < 50; writerEpoch++) {
      const writer = random.pick(logs);
      writer.push(...Array<number>(random.below(4)).fill(writerEpoch));
      if (random.chance(0.2)) logs[random.below(3)] = writer.slice(0, random.below(writer.length + 1));
      const epochHistory = epochHistoryOf(leaderLog(writer, writerEpoch), writerEpoch);
      for (const next of logs) {
        const common = [...writer, -1].findIndex((epoch, offset) => next[offset] !== epoch);
        const isCovered =
          new Set([...writer.slice(Math.max(common - 1, 0)), writerEpoch]).size <= MAX_EPOCH_HISTORY;
        const found = divergenceOffset(leaderLog(next, writerEpoch + 1), { writerEpoch, epochHistory });
        assert.equal(found, isCovered ? common : 0);
      }
    }
  }
});

test('records that only the previous leader has deleted are not delivered again', () => {
  const epochHistory = epochHistoryOf(leaderLog([0, 0], 1, 2), 1);
  assert.equal(divergenceOffset(leaderLog([0, 0], 2), { writerEpoch: 1, epochHistory }), 2);
});
