import { ErrorCode, errorName } from '../../base/errors.ts';
import { awaitResult, type Steps } from '../../base/steps.ts';
import { UUID_BYTES, writeUuid } from '../../base/uuid.ts';
import { LIST_OFFSETS } from '../../client/apis.ts';
import type { Call } from '../../client/call.ts';
import { ClientError } from '../../client/client-error.ts';
import type { PeerAddress, PeerConnections } from '../../client/connection/peer-connections.ts';
import { partitionForKey } from '../../client/producer/partitioner.ts';
import type { Clock } from '../../io/clock.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import type { TopicIdPartition } from '../../tiering/metadata/remote-segment.ts';
import { TieringError } from '../../tiering/tasks/tiering-error.ts';
import type { LeaderHint, MetadataCache } from '../cluster/metadata-cache.ts';

export const REQUEST_TIMEOUT_MS = 10_000;
const RETRY_BACKOFF_MS = 200;

/** Kafka's `RemoteLogMetadataTopicPartitioner`, which hashes Java's `Objects.hash` of the three numbers. */
export function metadataPartitionFor(
  { topicId, partition }: Omit<TopicIdPartition, 'topic'>,
  count: number,
): number {
  const bytes = Buffer.alloc(UUID_BYTES);
  writeUuid(bytes, 0, topicId);
  const hashLong = (position: number): number =>
    bytes.readInt32BE(position) ^ bytes.readInt32BE(position + 4);
  const hash = [hashLong(8), hashLong(0), partition].reduce(
    (sum, value) => (Math.imul(31, sum) + value) | 0,
    1,
  );
  return partitionForKey(bytes.subarray(0, bytes.writeInt32BE(hash)), count);
}

export function metadataError(reason: string | ErrorCode): TieringError {
  const text = typeof reason === 'string' ? reason : errorName(reason);
  return new TieringError('metadata', `${REMOTE_LOG_METADATA_TOPIC}: ${text}`);
}

export interface MetadataPartitionsOptions {
  readonly clock: Clock;
  readonly metadataCache: MetadataCache;
  readonly listener: string;
  readonly connections: PeerConnections;
  /** Returns null for every broker but this one. */
  readonly boundAddressOf: (brokerId: number) => PeerAddress | null;
}

/** Sends requests to the leaders of `__remote_log_metadata`. A failure throws a `TieringError`. */
export class MetadataPartitions {
  isClosed = false;
  readonly #options: MetadataPartitionsOptions;
  /** The registration that each broker had when it was last contacted. */
  readonly #contacted = new Map<
    number,
    { readonly address: PeerAddress; readonly epoch: number | undefined }
  >();
  #usesBoundAddress = false;

  constructor(options: MetadataPartitionsOptions) {
    this.#options = options;
  }

  get topic(): TopicImage | undefined {
    return this.#options.metadataCache.image.topics.byName(REMOTE_LOG_METADATA_TOPIC);
  }

  leader(partition: number): LeaderHint {
    return this.#options.metadataCache.leader(REMOTE_LOG_METADATA_TOPIC, partition);
  }

  *send<Request, Response>(
    brokerId: number,
    call: Call<Request, Response>,
    request: Request,
  ): Steps<Response> {
    const { metadataCache, listener, boundAddressOf } = this.#options;
    const bound = boundAddressOf(brokerId);
    const address = this.#usesBoundAddress && bound !== null ? bound : metadataCache.node(brokerId, listener);
    if (address === null) throw metadataError(ErrorCode.LEADER_NOT_AVAILABLE);
    this.#contacted.set(brokerId, { address, epoch: metadataCache.image.cluster.broker(brokerId)?.epoch });
    const outcome = yield* awaitResult<Response | ClientError>((done) =>
      this.#options.connections.send(address, call, request, { timeoutMs: REQUEST_TIMEOUT_MS }, done),
    );
    if (!(outcome instanceof ClientError)) return outcome;
    // Behind a port mapping, a broker cannot reach its own advertised address.
    if (bound !== null && outcome.reason === 'CONNECT_FAILED') this.#usesBoundAddress = address !== bound;
    throw metadataError(outcome.message);
  }

  /** A new leader rejects the lookup of the latest offset until its high watermark is current (KIP-207). */
  *listOffset(partitionIndex: number, timestamp: number): Steps<number> {
    const { leaderId, leaderEpoch: currentLeaderEpoch } = this.leader(partitionIndex);
    const { topics } = yield* this.send(leaderId, LIST_OFFSETS, {
      replicaId: -1,
      topics: [
        { name: REMOTE_LOG_METADATA_TOPIC, partitions: [{ partitionIndex, currentLeaderEpoch, timestamp }] },
      ],
    });
    const result = topics[0]?.partitions[0];
    if (result?.errorCode !== ErrorCode.NONE) throw metadataError(result?.errorCode ?? 'empty response');
    return result.offset;
  }

  /** After a broker's power loss, a request on its old connection would fail only by timing out. */
  disconnectStale(): void {
    for (const [brokerId, { address, epoch }] of this.#contacted) {
      const broker = this.#options.metadataCache.image.cluster.broker(brokerId);
      if (broker?.fenced === false && broker.epoch === epoch) continue;
      this.#contacted.delete(brokerId);
      this.#options.connections.disconnect(address);
    }
  }

  *backOff(): Steps<void> {
    const { clock } = this.#options;
    if (!this.isClosed) yield (resume) => void clock.schedule(clock.monotonicMs() + RETRY_BACKOFF_MS, resume);
  }

  close(): void {
    this.isClosed = true;
    this.#options.connections.close();
  }
}
