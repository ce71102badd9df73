import { ErrorCode } from '../../base/errors.ts';
import { ClientError, type Done } from '../../client/client-error.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { IsolationLevel, listOffsets, OffsetSpec } from '../../client/list-offsets.ts';
import type { AbortedTransaction } from '../../client/reader/aborted-transaction-filter.ts';
import { Fetch } from '../../client/reader/fetch.ts';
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
  const { maxBytes } = state;
  const isStable = offset < state.lastStableOffset;
  const isolationLevel = isStable ? IsolationLevel.READ_COMMITTED : IsolationLevel.READ_UNCOMMITTED;
  const target = { topic, partition, fetchOffset: offset, maxBytes };
  const query = new Fetch([target], { isolationLevel, maxWaitMs: FETCH_WAIT_MS, maxBytes });
  query.send(cluster, cluster.metadata.leader(topic, partition), (results) => {
    const data = results.get(target);
    if (data instanceof ClientError) {
      if (data.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) return done(data);
      return listOffsets(cluster, [{ topic, partition, timestampMs: OffsetSpec.EARLIEST }], ([start]) => {
        if (start !== undefined && start.offset > offset) done({ missingEndOffset: start.offset });
        else done(start?.error ?? data);
      });
    }
    state.lastStableOffset = data?.lastStableOffset ?? state.lastStableOffset;
    if (isStable && offset >= state.lastStableOffset)
      return fetchChunk(cluster, { topic, partition, offset }, state, done);
    // A quota, a remote read or a new leader's high watermark can leave a response empty.
    if (!data?.bytes.length)
      return done(
        new ClientError('REQUEST_TIMEOUT', `fetch offset ${offset} of ${topic}-${partition}: timed out`),
      );
    const { bytes: records, highWatermark, aborted } = data;
    return done({ records, highWatermark, ...(isStable && { aborted: aborted ?? [] }) });
  });
}
