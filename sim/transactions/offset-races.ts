import { ErrorCode } from '../../src/base/errors.ts';
import { OFFSET_COMMIT } from '../groups/calls.ts';
import type { ClientHost } from '../replication/client-host.ts';
import type { VirtualInternet } from '../virtual/network.ts';
import type { GroupTopicPartition } from './producer-session.ts';
import { RequestFailedError, RetryingClient } from './retrying-client.ts';

const VERIFIER_CLIENT_ID_PREFIX = 'transaction-verification-';
const STALL_MS = [20, 200] as const;
/** Mean pause between the consumer's commits. */
const COMMIT_PAUSE_MS = 2;
const LAST_COMMIT_VERSION_WITH_TOPIC_NAMES = 9;

/**
 * Lets an abort marker overtake the verification of a TxnOffsetCommit. Meanwhile, a consumer commits to the
 * same partition of `__consumer_offsets`, and must not receive the producer's error.
 */
export class OffsetRaces {
  readonly #host: ClientHost;
  readonly #internet: VirtualInternet;
  readonly #client: RetryingClient;
  /** Null unless verifications are stalled. */
  #resume: (() => void) | null = null;
  #isStopped = false;

  constructor(host: ClientHost, internet: VirtualInternet) {
    this.#host = host;
    this.#internet = internet;
    this.#client = new RetryingClient(host);
  }

  start(input: GroupTopicPartition): void {
    this.#commitOffsets(input).catch((error: Error) => this.#host.world.fail(error));
  }

  /** Delays the transaction coordinators' responses to verifications, unless they are delayed already. */
  stallVerifications(): void {
    if (this.#resume !== null || this.#isStopped) return;
    const { world, random } = this.#host;
    this.#resume = this.#internet.stallResponses((id) => id.startsWith(VERIFIER_CLIENT_ID_PREFIX));
    world.clock.schedule(world.clock.monotonicMs() + random.between(...STALL_MS), () => {
      this.#resume?.();
      this.#resume = null;
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#client.close();
  }

  async #commitOffsets({ group, topic, partition }: GroupTopicPartition): Promise<void> {
    for (let offset = 0; !this.#isStopped; offset++) {
      const partitions = [{ partitionIndex: partition, committedOffset: offset, committedMetadata: '' }];
      try {
        await this.#client.send({
          destination: { kind: 'group', key: group },
          call: OFFSET_COMMIT,
          request: { groupId: group, memberId: '', topics: [{ name: topic, partitions }] },
          maxVersion: LAST_COMMIT_VERSION_WITH_TOPIC_NAMES,
          errorCodeOf: ({ topics }) => topics[0]?.partitions[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
        });
      } catch (error) {
        if (!(error instanceof RequestFailedError)) throw error;
      }
      await this.#client.sleep(COMMIT_PAUSE_MS);
    }
  }
}
