import { ErrorCode } from '../../../base/errors.ts';
import { randomUuid, type Uuid } from '../../../base/uuid.ts';
import type { TimerHandle } from '../../../io/clock.ts';
import type { ShareGroupHeartbeatResponse } from '../../../protocol/messages/share-group-heartbeat.ts';
import { ClientError, responseError } from '../../client-error.ts';
import { type ClientOptions, type ClientPorts, Cluster } from '../../cluster.ts';
import { CoordinatorClient } from '../../coordinator-client.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../share-apis.ts';

export interface ShareMemberOptions extends ClientOptions {
  readonly groupId: string;
  readonly topics: readonly string[];
  readonly rack?: string;
  /** How long a heartbeat is retried. Defaults to 30 s. */
  readonly timeoutMs?: number;
}

export interface ShareMemberListener {
  onAssignment(): void;
  /** Heartbeats stop until the next call to `start`. */
  onError(error: ClientError): void;
}

const JOIN_EPOCH = 0;
const LEAVE_EPOCH = -1;
/**
 * A partition is assigned only once its state is initialized, which is after the join. The first heartbeats
 * therefore start at this interval and back off to the coordinator's.
 */
const INITIAL_INTERVAL_MS = 50;
const INTERVAL_GROWTH = 1.5;

/** The membership of a share consumer. It has its own connections, so fetches cannot delay its heartbeats. */
export class ShareMember {
  readonly memberId: string;
  assignment: readonly { readonly topicId: Uuid; readonly partition: number }[] = [];
  readonly #options: ShareMemberOptions;
  readonly #listener: ShareMemberListener;
  readonly #cluster: Cluster;
  readonly #coordinators: CoordinatorClient;
  #epoch = JOIN_EPOCH;
  #intervalMs = INITIAL_INTERVAL_MS;
  #timer: TimerHandle | null = null;
  #inFlight: Promise<void> | null = null;
  #isStopped = false;

  constructor(ports: ClientPorts, options: ShareMemberOptions, listener: ShareMemberListener) {
    this.memberId = randomUuid(ports.random);
    this.#options = options;
    this.#listener = listener;
    this.#cluster = new Cluster(ports, options);
    this.#coordinators = new CoordinatorClient(this.#cluster, options.timeoutMs ?? 30_000);
  }

  /** Starts the heartbeats unless they are running. */
  start(): void {
    if (this.#timer !== null || this.#inFlight !== null || this.#isStopped) return;
    this.#inFlight = this.#heartbeat().finally(() => {
      this.#inFlight = null;
    });
  }

  /**
   * Leaves the group. Non-retriable error codes are ignored.
   * @throws ClientError if the request fails or its retries time out.
   */
  async leave(): Promise<void> {
    this.#stop();
    // A join in flight would otherwise add the member after it has left.
    await this.#inFlight;
    if (this.#epoch !== JOIN_EPOCH) await this.#send(LEAVE_EPOCH);
  }

  close(): void {
    this.#stop();
    this.#cluster.close();
  }

  async #heartbeat(): Promise<void> {
    try {
      this.#apply(await this.#send(this.#epoch));
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      return this.#listener.onError(error);
    }
    if (this.#isStopped) return;
    const { clock } = this.#cluster.ports;
    this.#timer = clock.schedule(clock.monotonicMs() + this.#intervalMs, () => {
      this.#timer = null;
      this.start();
    });
  }

  #apply(response: ShareGroupHeartbeatResponse): void {
    const { errorCode, errorMessage, assignment } = response;
    if (errorCode === ErrorCode.FENCED_MEMBER_EPOCH || errorCode === ErrorCode.UNKNOWN_MEMBER_ID) {
      this.#epoch = JOIN_EPOCH;
      this.#intervalMs = INITIAL_INTERVAL_MS;
      this.assignment = [];
      return;
    }
    if (errorCode !== ErrorCode.NONE)
      throw responseError(`heartbeat in share group ${this.#options.groupId}`, errorCode, errorMessage);
    this.#epoch = response.memberEpoch;
    this.#intervalMs = Math.min(response.heartbeatIntervalMs, Math.ceil(this.#intervalMs * INTERVAL_GROWTH));
    if (assignment === null) return;
    this.assignment = assignment.topicPartitions.flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => ({ topicId, partition })),
    );
    this.#listener.onAssignment();
  }

  /** Always sends the subscription. The response then has the assignment, even if an earlier one was lost. */
  #send(memberEpoch: number): Promise<ShareGroupHeartbeatResponse> {
    const { groupId, topics, rack = null } = this.#options;
    const subscribedTopicNames = memberEpoch === LEAVE_EPOCH ? null : topics;
    return this.#coordinators.send(groupId, {
      call: SHARE_GROUP_HEARTBEAT,
      buildRequest: () => ({
        groupId,
        memberId: this.memberId,
        memberEpoch,
        rackId: rack,
        subscribedTopicNames,
      }),
      errorCodeOf: ({ errorCode }) => errorCode,
    });
  }

  #stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) this.#cluster.ports.clock.cancel(this.#timer);
    this.#timer = null;
  }
}
