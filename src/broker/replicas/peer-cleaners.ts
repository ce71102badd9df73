import { OFFSET_FOR_LEADER_EPOCH } from '../../client/apis.ts';
import { ClientError } from '../../client/client-error.ts';
import type { PeerAddress, PeerConnections } from '../../client/connection/peer-connections.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { NO_CLEANED_OFFSET } from '../../protocol/extensions/cleaned-offset.ts';

/** The cleaner waits for the responses, and a repair for the cleaner. */
const REQUEST_OPTIONS = { timeoutMs: 5000 };

export interface PeerCleanersOptions {
  readonly brokerId: number;
  readonly image: () => MetadataImage;
  /** Returns a broker's inter-broker address, or null if the metadata has none. */
  readonly addressOf: (brokerId: number) => PeerAddress | null;
  /** Closed by `close`. */
  readonly connections: PeerConnections;
}

type Replica = Pick<PartitionLog, 'topicId' | 'partition'>;

/** Asks the other replicas of a partition how far they are compacted (ADR 74). */
export class PeerCleaners {
  readonly #options: PeerCleanersOptions;
  /** The brokers whose last request failed, and whether another is in flight. No pass waits for them. */
  readonly #silent = new Map<number, boolean>();

  constructor(options: PeerCleanersOptions) {
    this.#options = options;
  }

  /**
   * A replica that does not respond counts as 0. One on Kafka or an earlier release is left out, and the
   * result is Infinity if none is left.
   */
  lowestCleanedOffset(replica: Replica, done: (offset: number) => void): void {
    const { brokerId, image } = this.#options;
    const registration = image().topics.byId(replica.topicId)?.partition(replica.partition);
    if (registration === undefined) return done(0);
    const peerIds = registration.replicas.filter((id) => id !== brokerId);
    if (peerIds.length === 0) return done(Infinity);
    const offsets: number[] = [];
    for (const id of peerIds)
      this.#ask(id, replica, (offset) => {
        if (offsets.push(offset) === peerIds.length) done(Math.min(...offsets));
      });
  }

  #ask(peerId: number, replica: Replica, done: (offset: number) => void): void {
    const isProbing = this.#silent.get(peerId);
    if (isProbing === undefined) return this.#request(peerId, replica, done);
    this.#silent.set(peerId, true);
    if (!isProbing) this.#request(peerId, replica, () => {});
    return done(0);
  }

  #request(peerId: number, { topicId, partition }: Replica, done: (offset: number) => void): void {
    const { brokerId, addressOf, connections } = this.#options;
    const address = addressOf(peerId);
    const fail = (): void => {
      this.#silent.set(peerId, false);
      done(0);
    };
    if (address === null) return fail();
    const request = { replicaId: brokerId, topics: [], cleanedTopicId: topicId, cleanedPartition: partition };
    return connections.send(address, OFFSET_FOR_LEADER_EPOCH, request, REQUEST_OPTIONS, (outcome) => {
      if (outcome instanceof ClientError) return fail();
      this.#silent.delete(peerId);
      return done(outcome.cleanedOffset === NO_CLEANED_OFFSET ? Infinity : outcome.cleanedOffset);
    });
  }

  close(): void {
    this.#options.connections.close();
  }
}
