import { parseDurationMs, parseTimeMs, type PointInTime } from '../../base/time.ts';
import { UsageError, parseInteger } from '../command-options.ts';

/** Mutually exclusive options that select the reset target. Exactly one is required. */
export interface ResetFlags {
  readonly toEarliest?: boolean;
  readonly toLatest?: boolean;
  readonly toCurrent?: boolean;
  readonly toOffset?: string;
  readonly shiftBy?: string;
  readonly toDatetime?: string;
  readonly byDuration?: string;
  readonly fromFile?: string;
}

export type ResetTarget =
  | { readonly kind: 'earliest' | 'latest' | 'current' }
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'shift'; readonly count: number }
  | PointInTime
  | { readonly kind: 'file'; readonly path: string };

const TARGET_OPTIONS =
  '--to-earliest, --to-latest, --to-current, --to-offset, --shift-by, --to-datetime, --by-duration or --from-file';

/** @throws UsageError unless exactly one target option is set and its value is valid */
export function parseResetTarget(flags: ResetFlags): ResetTarget {
  const targets: ResetTarget[] = [];
  if (flags.toEarliest === true) targets.push({ kind: 'earliest' });
  if (flags.toLatest === true) targets.push({ kind: 'latest' });
  if (flags.toCurrent === true) targets.push({ kind: 'current' });
  const { toOffset, shiftBy, toDatetime, byDuration, fromFile } = flags;
  const max = Number.MAX_SAFE_INTEGER;
  if (toOffset !== undefined)
    targets.push({ kind: 'offset', offset: parseInteger('--to-offset', toOffset, -max, max) });
  if (shiftBy !== undefined)
    targets.push({ kind: 'shift', count: parseInteger('--shift-by', shiftBy, -max, max) });
  if (toDatetime !== undefined)
    targets.push({ kind: 'time', timeMs: parseTimeMs('--to-datetime', toDatetime) });
  if (byDuration !== undefined)
    targets.push({ kind: 'relative', ms: parseDurationMs('--by-duration', byDuration) });
  if (fromFile !== undefined) targets.push({ kind: 'file', path: fromFile });
  const [target] = targets;
  if (target === undefined || targets.length > 1)
    throw new UsageError(`specify exactly one of ${TARGET_OPTIONS}`);
  return target;
}
