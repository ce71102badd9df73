import { ErrorCode } from '../../base/errors.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { Partition } from '../../replication/partition.ts';

const UNIT_MS = { D: 86_400_000, H: 3_600_000, M: 60_000, S: 1000 } as const;

/**
 * Finds the first offset of a new share partition. Calls `done` once, possibly synchronously.
 * @param strategy a valid `share.auto.offset.reset`
 */
export function findStartOffset(
  replica: Partition,
  { strategy, wallMs }: { readonly strategy: string; readonly wallMs: number },
  done: (errorCode: ErrorCode, offset: number) => void,
): void {
  const { highWatermark, logStartOffset } = replica.log as PartitionLog;
  if (strategy === 'latest') return done(ErrorCode.NONE, highWatermark);
  if (strategy === 'earliest') return done(ErrorCode.NONE, logStartOffset);
  let durationMs = 0;
  for (const [, amount, unit = ''] of strategy.toUpperCase().matchAll(/([\d.]+)([DHMS])/g))
    durationMs += Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS];
  const timestampMs = Math.max(Math.floor(wallMs - durationMs), 0);
  return replica.findTimestamp({ timestampMs }, (errorCode, found) => {
    // If no record is recent enough, the next one will be.
    const offset = Math.min(found?.offset ?? highWatermark, highWatermark);
    // The Java share consumer throws on a timeout.
    const isUnavailable =
      errorCode === ErrorCode.REQUEST_TIMED_OUT || errorCode === ErrorCode.OFFSET_NOT_AVAILABLE;
    done(isUnavailable ? ErrorCode.KAFKA_STORAGE_ERROR : errorCode, offset);
  });
}
