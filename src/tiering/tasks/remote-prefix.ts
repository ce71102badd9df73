import type { Steps } from '../../base/steps.ts';
import { parseEpochCheckpoint } from '../../log/directory/checkpoint-file.ts';
import { decodeInSteps } from '../../log/producer/producer-snapshot.ts';
import type { LogPrefix } from '../../log/tier/log-prefix.ts';
import { fetchVerified } from '../layout/index-checksums.ts';
import { segmentKeys } from '../layout/object-keys.ts';
import type { RemoteSegment, TopicIdPartition } from '../metadata/remote-segment.ts';
import type { TieringContext } from './tiering-context.ts';

/** Downloads and validates the state of a log at the end of `segment`. */
export function* fetchPrefix(
  { store, keyPrefix, compute, pools }: TieringContext,
  partition: TopicIdPartition,
  segment: RemoteSegment,
  logStartOffset: number,
): Steps<LogPrefix> {
  const { leaderEpoch, producerSnapshot } = yield* pools.follower.run(
    fetchVerified(
      { store, compute, segment, keys: segmentKeys(keyPrefix, partition, segment) },
      'endStateCrc',
    ),
  );
  yield* decodeInSteps(producerSnapshot, compute, () => null);
  const epochs = parseEpochCheckpoint(leaderEpoch.toString());
  const { endOffset } = segment;
  return { startOffset: Math.min(logStartOffset, endOffset), endOffset, epochs, producerSnapshot };
}
