import { ErrorCode } from '../../base/errors.ts';
import { FETCH } from '../../client/apis.ts';
import { ClientError, type Done, responseError } from '../../client/client-error.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import type { AbortedTransaction } from '../../client/consumer/aborted-transaction-filter.ts';
import { IsolationLevel, listOffsets, OffsetSpec } from '../../client/list-offsets.ts';
import { withRetries } from '../../client/retry.ts';

export type LogChunk =
  /** The first batch is complete and may start below the requested offset. The last may be partial. */
  | {
      readonly records: Buffer;
      readonly highWatermark: number;
      /** The aborted transactions of a `read_committed` fetch, if it can read these records. */
      readonly aborted?: readonly AbortedTransaction[];
    }
  /** The log no longer has the offsets from the requested one up to this one. */
  | { readonly missingEndOffset: number };

/** Reads the batches of one partition at an offset below its high watermark. Completes in bounded time. */
export type LogReader = (offset: number) => Promise<LogChunk>;

export interface ReadLimits {
  readonly timeoutMs: number;
  readonly maxBytes: number;
}

/** Version 12 is the last that identifies topics by name. */
export const FETCH_BY_NAME: typeof FETCH = { ...FETCH, maxVersion: 12 };
const FETCH_WAIT_MS = 500;

interface ReadState {
  readonly maxBytes: number;
  /** As of the last response. Reads below it use `read_committed`. */
  lastStableOffset: number;
}

/** Reads from the partition's leader, including markers and aborted records. Rejects with a `ClientError`. */
export function clusterReader(cluster: Cluster, target: TopicPartition, limits: ReadLimits): LogReader {
  const state = { maxBytes: limits.maxBytes, lastStableOffset: Infinity };
  return (offset) => {
    let mustRefresh = cluster.metadata.leader(target.topic, target.partition) < 0;
    return withRetries(cluster, limits.timeoutMs, (done: Done<LogChunk>) => {
      const send = (): void => fetchChunk(cluster, { ...target, offset }, state, done);
      if (!mustRefresh) send();
      else cluster.refresh([target.topic], false, (error) => (error === null ? send() : done(error)));
      mustRefresh = true;
    });
  };
}

function fetchChunk(
  cluster: Cluster,
  { topic, partition, offset }: TopicPartition & { readonly offset: number },
  state: ReadState,
  done: Done<LogChunk>,
): void {
  const operation = `fetch offset ${offset} of ${topic}-${partition}`;
  const leader = cluster.metadata.leader(topic, partition);
  if (leader < 0) return done(responseError(operation, ErrorCode.LEADER_NOT_AVAILABLE));
  const { maxBytes } = state;
  const isStable = offset < state.lastStableOffset;
  const request = {
    maxWaitMs: FETCH_WAIT_MS,
    minBytes: 1,
    maxBytes,
    isolationLevel: isStable ? IsolationLevel.READ_COMMITTED : IsolationLevel.READ_UNCOMMITTED,
    topics: [{ topic, partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: maxBytes }] }],
    forgottenTopicsData: [],
  };
  return cluster.send(
    leader,
    FETCH_BY_NAME,
    () => request,
    {},
    (response) => {
      if (response instanceof ClientError) return done(response);
      const data = response.responses[0]?.partitions[0];
      const errorCode = data?.errorCode ?? response.errorCode;
      if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE)
        return listOffsets(cluster, [{ topic, partition, timestampMs: OffsetSpec.EARLIEST }], ([start]) => {
          if (start !== undefined && start.offset > offset) done({ missingEndOffset: start.offset });
          else done(start?.error ?? responseError(operation, errorCode));
        });
      if (errorCode !== ErrorCode.NONE) return done(responseError(operation, errorCode));
      state.lastStableOffset = data?.lastStableOffset ?? state.lastStableOffset;
      if (isStable && offset >= state.lastStableOffset)
        return fetchChunk(cluster, { topic, partition, offset }, state, done);
      // A quota, a remote read or a new leader's high watermark can leave a response empty.
      if (!data?.records?.length) return done(new ClientError('REQUEST_TIMEOUT', `${operation}: timed out`));
      return done({
        records: data.records,
        highWatermark: data.highWatermark,
        ...(isStable && { aborted: data.abortedTransactions ?? [] }),
      });
    },
  );
}
