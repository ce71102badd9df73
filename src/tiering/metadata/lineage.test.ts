import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../base/uuid.ts';
import { LeaderEpochCache } from '../../log/index/leader-epoch-cache.ts';
import { findSegment, nextUploadOffset, uploadedEndOffset } from './lineage.ts';
import { RemotePartition } from './remote-partition.ts';

/** Each upload is its start offset, end offset and epoch. */
function uploaded(...uploads: [number, number, number][]) {
  const remote = new RemotePartition({ topic: 't', topicId: ZERO_UUID, partition: 0 });
  const rest = {
    maxTimestampMs: 0,
    sizeBytes: 1,
    mayHaveAbortedTransactions: false,
    txnIndexCrc: 0,
    endStateCrc: 0,
    customMetadata: null,
  };
  for (const [i, [startOffset, endOffset, epochs]] of uploads.entries()) {
    remote.onCopyStarted({ id: String(i), startOffset, endOffset, epochs, ...rest });
    remote.onCopyFinished(String(i), null);
  }
  return remote;
}

function logWithEpochsAt(...startOffsets: number[]) {
  const epochs = new LeaderEpochCache(startOffsets.map((startOffset, epoch) => ({ epoch, startOffset })));
  return {
    localStartOffset: 0,
    logEndOffset: 100,
    epochOfOffset: (offset: number) => epochs.epochOf(offset),
    endOffsetForEpoch: (epoch: number) => epochs.endOffsetFor(epoch, 100),
  };
}

test('a segment is readable up to a divergence, but does not count as uploaded', () => {
  const remote = uploaded([0, 4, 0], [4, 8, 0], [8, 12, 0]);
  const log = logWithEpochsAt(0, 6);
  assert.equal(findSegment(remote, log, 4)?.endOffset, 6);
  assert.equal(findSegment(remote, log, 6), null);
  assert.equal(uploadedEndOffset(remote, log), 4);
});

test("a divergent segment stays divergent when the new leader's uploads have the same boundary", () => {
  const remote = uploaded([4, 8, 0], [6, 8, 1], [8, 12, 1]);
  assert.equal(findSegment(remote, logWithEpochsAt(0, 6), 4)?.endOffset, 6);
  assert.equal(findSegment(remote, logWithEpochsAt(0, 6), 6)?.segment.id, '1');
});

test('the offsets that a shorter segment hides from Kafka are uploaded again', () => {
  const log = logWithEpochsAt(0);
  assert.equal(nextUploadOffset(uploaded([0, 2, 0], [0, 4, 0]), log), 4);
  assert.equal(nextUploadOffset(uploaded([0, 4, 0], [0, 2, 0]), log), 2);
  assert.equal(nextUploadOffset(uploaded([0, 4, 0], [0, 2, 0], [2, 4, 0]), log), 4);
});
