import { ErrorCode } from '../base/errors.ts';
import type { Clock } from '../io/clock.ts';
import type {
  ClientQuorumApiKey,
  ClientQuorumApis,
  QuorumCallback,
  QuorumChannel,
} from '../metadata/channel/quorum-channel.ts';
import type { UpgradeOutcome } from '../raft/raft-api.ts';
import type { Voter } from '../raft/voter-set.ts';
import type { RaftClient } from './raft-client.ts';

/** A point-in-time view of this node's Raft state. */
export interface RaftState {
  /** The Raft role, or `observer` for a follower that is not a voter. */
  readonly role: string;
  readonly epoch: number;
  /** -1 if unknown. */
  readonly highWatermark: number;
  readonly logEndOffset: number;
  /** -1 if this node has not voted in the current epoch. */
  readonly votedId: number;
  readonly appendedRecords: number;
  readonly fetchedRecords: number;
}

/** A `QuorumChannel` backed by the Raft client in this process. */
export class QuorumAccess implements QuorumChannel {
  readonly #clock: Clock;
  readonly #raftClient: () => RaftClient | null;

  /** @param raftClient returns null before the node has joined the quorum and after it has stopped */
  constructor(clock: Clock, raftClient: () => RaftClient | null) {
    this.#clock = clock;
    this.#raftClient = raftClient;
  }

  /** The current kraft.version. */
  get level(): number {
    return this.#raftClient()?.machine.kraftVersion ?? 0;
  }

  get leaderId(): number {
    return this.#raftClient()?.machine.leaderId ?? -1;
  }

  /** Null if this node is not participating in the quorum. */
  get state(): RaftState | null {
    const client = this.#raftClient();
    if (client === null) return null;
    const { appendedRecords, fetchedRecords } = client;
    const { role, isVoter, epoch, highWatermark, logEndOffset, votedId } = client.machine;
    const name = role === 'follower' && !isVoter ? 'observer' : role;
    return { role: name, epoch, highWatermark, logEndOffset, votedId, appendedRecords, fetchedRecords };
  }

  /** Whether this node is the leader, or has fetched from the leader within the fetch timeout. */
  get hasLeaderContact(): boolean {
    return this.#raftClient()?.machine.hasLeaderContact(this.#clock.monotonicMs()) === true;
  }

  /** Whether this node has contact with the leader and can store what it fetches. */
  get isReceivingMetadata(): boolean {
    return this.hasLeaderContact && this.#raftClient()?.outageMonitor.isFailing === false;
  }

  /** The latest voter set known to this node, which may be uncommitted. */
  get voters(): readonly Voter[] {
    return this.#raftClient()?.machine.voters.voters ?? [];
  }

  /** The leader's controller listener, or null if unknown. */
  get leaderAddress(): { readonly host: string; readonly port: number } | null {
    return this.#raftClient()?.leaderAddress ?? null;
  }

  /** Returns the error that an upgrade to this kraft.version would fail with, or null if it would succeed. */
  validateUpgrade(level: number): UpgradeOutcome | null {
    const outcome = this.#raftClient()?.upgradeKraftVersion(level, true);
    if (outcome === undefined) return { errorCode: ErrorCode.NOT_CONTROLLER, errorMessage: null };
    return outcome.errorCode === ErrorCode.NONE ? null : outcome;
  }

  send<K extends ClientQuorumApiKey>(
    apiKey: K,
    apiVersion: number,
    body: ClientQuorumApis[K]['request'],
    done: QuorumCallback<K>,
  ): void {
    const raftClient = this.#raftClient();
    if (raftClient === null) return this.#clock.defer(() => done(ErrorCode.NOT_CONTROLLER, null));
    raftClient.handle({ apiKey, apiVersion, body }, (response) =>
      done(
        response === null ? ErrorCode.NOT_CONTROLLER : ErrorCode.NONE,
        response as ClientQuorumApis[K]['response'] | null,
      ),
    );
  }
}
