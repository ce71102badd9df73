/** AssignReplicasToDirs with tagged fields through which a broker describes its logs (ADR 49). */
import {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from '../messages/assign-replicas-to-dirs.ts';
import { bool, int32, int64, message, type MessageOf, structs, uuid } from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka and earlier releases ignore it. */
const REPLICA_LOGS_TAG = 16_000;

export const ReplicaLogsRequest = message(AssignReplicasToDirsRequest, () => ({
  ...AssignReplicasToDirsRequest.fields(),
  /** A request has either directory assignments or log reports. */
  replicaLogs: structs(
    '0+',
    'ReplicaLogReport',
    {
      topicId: uuid('0+'),
      partitionIndex: int32('0+'),
      /** The partition's current leader epoch. A log does not change during an epoch without a leader. */
      leaderEpoch: int32('0+'),
      directoryId: uuid('0+'),
      /** The leader epoch of the last record, or -1 if there is none. */
      lastEpoch: int32('0+'),
      /** -1 if the log is offline. */
      logEndOffset: int64('0+'),
      /**
       * The epoch that an unconfirmed last batch begins, or -1 (ADR 57). The fields above count such a batch
       * as one record of the preceding epoch.
       */
      claimedEpoch: int32('0+'),
      /** The epoch of an unconfirmed batch if its header is corrupt, or -1. */
      expectedEpoch: int32('0+'),
      /** The log end offset including all of an unconfirmed batch. */
      claimedEndOffset: int64('0+'),
      /** Whether the log is known to be corrupt, truncated or recreated. */
      isIncomplete: bool('0+'),
      /** Requests removal from the ISR and the ELR, because the log has lost records. */
      wantIneligible: bool('0+'),
    },
    { tag: REPLICA_LOGS_TAG, ignorable: true },
  ),
}));

export type ReplicaLogReport = MessageOf<typeof ReplicaLogsRequest>['replicaLogs'][number];

export const ReplicaLogsResponse = message(AssignReplicasToDirsResponse, () => ({
  ...AssignReplicasToDirsResponse.fields(),
  /** False if the controller does not support log reports. */
  acceptedLogs: bool('0+', { tag: REPLICA_LOGS_TAG, default: false, ignorable: true }),
}));
