import type { RecordView } from '../../../src/records/reader.ts';
import { parseRecordKey } from '../../core/events.ts';
import type { Checker } from '../checker.ts';
import { AcknowledgedRecordsChecker } from '../records/acknowledged-records.ts';
import { IdempotenceChecker } from '../records/idempotence.ts';
import { ReadCommittedChecker } from '../transactions/read-committed.ts';

/** The destination's applications are numbered from here, starting with the transactional one. */
export const FIRST_LOCAL_PRODUCER = 100;

export function isLocalRecord({ key }: RecordView): boolean {
  return (parseRecordKey(String(key))?.producer ?? 0) >= FIRST_LOCAL_PRODUCER;
}

/** Returns the checkers for the destination's own producers. `MirrorMonitor` runs the others. */
export function localWriteCheckers(): Checker[] {
  return [
    new AcknowledgedRecordsChecker(),
    new IdempotenceChecker(() => true),
    new ReadCommittedChecker((producer) => producer === FIRST_LOCAL_PRODUCER),
  ].map((checker) => ({
    invariant: checker.invariant,
    onEvent(event) {
      if (event.kind !== 'acknowledged' || event.record.producer >= FIRST_LOCAL_PRODUCER)
        checker.onEvent(event);
    },
  }));
}
