import { ErrorCode, errorName } from '../../../src/base/errors.ts';
import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

const PARTITION_ERRORS = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
];

const TOLERATED_ERRORS: Readonly<Record<string, readonly number[]>> = {
  heartbeat: [
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.FENCED_MEMBER_EPOCH,
    ErrorCode.UNKNOWN_MEMBER_ID,
  ],
  session: [ErrorCode.SHARE_SESSION_NOT_FOUND, ErrorCode.INVALID_SHARE_SESSION_EPOCH],
  fetch: [...PARTITION_ERRORS, ErrorCode.REPLICA_NOT_AVAILABLE, ErrorCode.OFFSET_NOT_AVAILABLE],
  // These reach the application's commit callback. INVALID_REQUEST is Kafka's response to offsets that were
  // acquired from an earlier leader and are past the records in flight.
  acknowledgement: [
    ...PARTITION_ERRORS,
    ErrorCode.INVALID_RECORD_STATE,
    ErrorCode.INVALID_REQUEST,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ],
};

/**
 * The Java consumer would also survive UNKNOWN_SERVER_ERROR in a fetch, but no simulated fault justifies it.
 */
export class ShareErrorsChecker implements Checker {
  readonly invariant = 'a share consumer receives only errors that it can recover from';

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'share-error' || TOLERATED_ERRORS[event.source]?.includes(event.errorCode)) return;
    throw new Violation(
      this.invariant,
      `${event.member} got ${event.source} error ${errorName(event.errorCode)}`,
    );
  }
}
