import { ErrorCode } from '../../base/errors.ts';
import type { PartitionLog } from '../../log/partition-log.ts';

const UNIT_MS = { D: 86_400_000, H: 3_600_000, M: 60_000, S: 1000 } as const;

/**
 * Finds the first offset of a new share partition. Calls `done` once, possibly synchronously.
 * @param strategy a valid `share.auto.offset.reset`
 */
export function findStartOffset(
  log: PartitionLog,
  { strategy, wallMs }: { readonly strategy: string; readonly wallMs: number },
  done: (errorCode: ErrorCode, offset: number) => void,
): void {
  const { highWatermark, logStartOffset } = log;
  if (strategy === 'latest') return done(ErrorCode.NONE, highWatermark);
  if (strategy === 'earliest') return done(ErrorCode.NONE, logStartOffset);
  let durationMs = 0;
  for (const [, amount, unit = ''] of strategy.toUpperCase().matchAll(/([\d.]+)([DHMS])/g))
    durationMs += Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS];
  // If no record is recent enough, the next one will be.
  return log.offsetForTimestamp(Math.max(Math.floor(wallMs - durationMs), 0), (errorCode, found) =>
    done(errorCode, Math.min(found?.offset ?? highWatermark, highWatermark)),
  );
}
