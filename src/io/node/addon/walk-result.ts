/** Decodes the results that the addon's record walk and batch validator write to shared memory. */
import type { RecordWalk } from '../../compute.ts';

/** Values of `enum verdict` in native/records/validator.h. */
export const Verdict = { DECLINED: 0, VALID: 1, UNFINISHED: 2 } as const;

/** Result fields, in the order used by native/records/records.c. */
const WalkField = {
  STATUS: 0,
  COUNT: 1,
  MAX_TIMESTAMP: 2,
  OFFSET_OF_MAX: 3,
  MIN_TIMESTAMP: 4,
  SEQUENTIAL: 5,
  FIRST_NULL_KEY: 6,
} as const;
export const WALK_FIELDS = 7;
const STATUSES = ['ok', 'corrupt', 'overflow'] as const;

/** Fills `walk` from the fields at `offset` and returns it. */
export function readWalk(fields: Float64Array, offset: number, walk: RecordWalk): RecordWalk {
  walk.status = STATUSES[fields[offset + WalkField.STATUS] as number] as RecordWalk['status'];
  walk.count = fields[offset + WalkField.COUNT] as number;
  walk.maxTimestampDelta = fields[offset + WalkField.MAX_TIMESTAMP] as number;
  walk.offsetDeltaOfMaxTimestamp = fields[offset + WalkField.OFFSET_OF_MAX] as number;
  walk.minTimestampDelta = fields[offset + WalkField.MIN_TIMESTAMP] as number;
  walk.sequentialOffsets = fields[offset + WalkField.SEQUENTIAL] === 1;
  walk.firstNullKeyIndex = fields[offset + WalkField.FIRST_NULL_KEY] as number;
  walk.hasNullKey = walk.firstNullKeyIndex >= 0;
  return walk;
}
