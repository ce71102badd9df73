/**
 * WriteTxnMarkers, versions 1–2: writes COMMIT or ABORT markers on behalf of a transaction coordinator.
 * Responds once all in-sync replicas have them.
 */
import { ErrorCode } from '../../../base/errors.ts';
import type { TransactionMarker } from '../../../coordinator/runtime/shard-batch.ts';
import type { Compute } from '../../../io/compute.ts';
import { GROUP_METADATA_TOPIC } from '../../../metadata/topics/internal-topics.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from '../../../protocol/messages/write-txn-markers.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { buildControlBatch } from '../../../records/control-records.ts';
import { CallbackWaiter } from '../../../replication/acknowledgement.ts';
import type { Partition } from '../../../replication/partition.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import type { Services } from '../services.ts';

const ACKS_ALL = -1;
/**
 * Group coordinator errors that are returned as NOT_LEADER_OR_FOLLOWER, because Apache Kafka's transaction
 * coordinator retries only partition leader errors.
 */
const COORDINATOR_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
]);

type Marker = WriteTxnMarkersRequest['markers'][number];
type PartitionResponse = InputOf<
  typeof WriteTxnMarkersResponse
>['markers'][number]['topics'][number]['partitions'][number];
type Result = { -readonly [K in keyof PartitionResponse]: PartitionResponse[K] };

export function writeTxnMarkersApi(
  services: Services,
  compute: Compute,
  groups: GroupCoordinator,
): ApiHandler {
  return api({
    apiKey: ApiKey.WRITE_TXN_MARKERS,
    minVersion: 1,
    maxVersion: 2,
    request: WriteTxnMarkersRequest,
    response: WriteTxnMarkersResponse,
    handle(context, { markers }) {
      const { authorizer, clock, partitions } = services;
      const { CLUSTER } = ResourceType;
      // ALTER lets an administrator abort a hanging transaction (KIP-664); coordinators have CLUSTER_ACTION.
      const isAllowed =
        authorizer.permits(context, AclOperation.ALTER, CLUSTER, CLUSTER_RESOURCE) ||
        authorizer.authorize(context, AclOperation.CLUSTER_ACTION, CLUSTER, CLUSTER_RESOURCE);
      // Starts at 1 so that synchronous completions cannot send the response before all markers have been
      // submitted.
      let pending = 1;
      const decrementPending = (): void => {
        if (--pending === 0 && !context.cancelled) context.respond({ markers: results });
      };
      const nowMs = clock.wallMs();
      const results = markers.map((marker) => ({
        producerId: marker.producerId,
        topics: marker.topics.map(({ name, partitionIndexes }) => ({
          name,
          partitions: partitionIndexes.map((partitionIndex): Result => {
            const result: Result = { partitionIndex, errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED };
            if (!isAllowed) return result;
            if (marker.producerId < 0 || marker.producerEpoch < 0)
              return { partitionIndex, errorCode: ErrorCode.INVALID_REQUEST };
            const partition = partitions.find(name, partitionIndex);
            if (partition === null) {
              result.errorCode = partitions.missingPartitionError(name, partitionIndex);
              return result;
            }
            pending++;
            const done = (errorCode: ErrorCode): void => {
              result.errorCode = COORDINATOR_ERRORS.has(errorCode)
                ? ErrorCode.NOT_LEADER_OR_FOLLOWER
                : errorCode;
              context.guard(decrementPending);
            };
            // The group coordinator writes the markers of `__consumer_offsets` itself, because it must commit
            // or discard the pending offsets.
            if (name === GROUP_METADATA_TOPIC)
              groups.endTransaction(partitionIndex, toTransactionMarker(marker), done);
            else appendMarker(partition, marker, { compute, nowMs }, done);
            return result;
          }),
        })),
      }));
      decrementPending();
    },
  });
}

function toTransactionMarker(marker: Marker): TransactionMarker {
  const { transactionResult: isCommitted, transactionVersion: version } = marker;
  return { ...marker, isCommitted, version };
}

/** Appends a marker and calls `done` once all in-sync replicas have it or the write has failed. */
function appendMarker(
  partition: Partition,
  marker: Marker,
  { compute, nowMs }: { readonly compute: Compute; readonly nowMs: number },
  done: (errorCode: ErrorCode) => void,
): void {
  const { producerId, producerEpoch, coordinatorEpoch, transactionVersion } = marker;
  // A transaction may include a mirror topic although its writes were rejected, and must still end.
  if (partition.mirror !== null && partition.log?.producer(producerId)?.hasOpenTransaction !== true)
    return done(partition.checkLeader(-1));
  const type = marker.transactionResult ? 'COMMIT' : 'ABORT';
  const buffer = buildControlBatch(
    { records: [{ type, coordinatorEpoch }], timestampMs: nowMs, producerId, producerEpoch },
    compute,
  );
  const { leaderEpoch } = partition;
  const appendError = partition.append(
    {
      buffer,
      start: 0,
      end: buffer.length,
      origin: 'coordinator',
      produceVersion: 0,
      nowMs,
      transactionVersion,
      acks: ACKS_ALL,
    },
    ({ errorCode, endOffset }) => {
      if (errorCode !== ErrorCode.NONE) return done(errorCode);
      const waiter = new CallbackWaiter(endOffset, done);
      const immediateResult = partition.awaitAcknowledgement(waiter, leaderEpoch);
      return immediateResult === null ? undefined : done(immediateResult);
    },
  );
  if (appendError !== ErrorCode.NONE) done(appendError);
}
