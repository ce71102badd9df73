import { ErrorCode } from '../base/errors.ts';
import type { Clock } from '../io/clock.ts';
import type {
  ClientQuorumApiKey,
  ClientQuorumApis,
  QuorumAnswer,
  QuorumChannel,
} from '../metadata/channel/quorum-channel.ts';
import type { UpgradeOutcome } from '../raft/raft-api.ts';
import type { Voter } from '../raft/voter-set.ts';
import type { RaftClient } from './raft-client.ts';

/** A member of the quorum at one moment. */
export interface RaftState {
  /** A role of the Raft machine, or `observer`. */
  readonly role: string;
  readonly epoch: number;
  /** -1 while it is not known. */
  readonly highWatermark: number;
  readonly logEndOffset: number;
}

/** The quorum of this very process. */
export class QuorumAccess implements QuorumChannel {
  readonly #clock: Clock;
  readonly #node: () => RaftClient | null;

  /** @param node the member of the quorum; null before it takes part and after it has stopped */
  constructor(clock: Clock, node: () => RaftClient | null) {
    this.#clock = clock;
    this.#node = node;
  }

  /** See `QuorumChannel`. */
  get level(): number {
    return this.#node()?.machine.kraftVersion ?? 0;
  }

  /** See `QuorumChannel`. */
  get leaderId(): number {
    return this.#node()?.machine.leaderId ?? -1;
  }

  /** What the Raft machine says of itself; null while this node takes no part. */
  get state(): RaftState | null {
    const machine = this.#node()?.machine;
    if (machine === undefined) return null;
    const { role, isVoter, epoch, highWatermark, logEndOffset } = machine;
    const name = role === 'follower' && !isVoter ? 'observer' : role;
    return { role: name, epoch, highWatermark, logEndOffset };
  }

  /** See `RaftMachine.hasLeaderContact`. */
  get hasLeaderContact(): boolean {
    return this.#node()?.machine.hasLeaderContact(this.#clock.monotonicMs()) === true;
  }

  /** The voters as this node knows them, committed or not. */
  get voters(): readonly Voter[] {
    return this.#node()?.machine.voters.voters ?? [];
  }

  /** Where the leader listens for other members; null while that is not known. */
  get leaderAddress(): { readonly host: string; readonly port: number } | null {
    return this.#node()?.machine.leaderAddress ?? null;
  }

  /** Why the quorum cannot go up to this kraft.version now; null when it can. */
  refusal(level: number): UpgradeOutcome | null {
    const outcome = this.#node()?.upgradeKraftVersion(level, true);
    if (outcome === undefined) return { errorCode: ErrorCode.NOT_CONTROLLER, errorMessage: null };
    return outcome.errorCode === ErrorCode.NONE ? null : outcome;
  }

  /** See `QuorumChannel`. */
  ask<K extends ClientQuorumApiKey>(
    apiKey: K,
    apiVersion: number,
    body: ClientQuorumApis[K]['request'],
    done: QuorumAnswer<K>,
  ): void {
    const node = this.#node();
    if (node === null) return this.#clock.defer(() => done(ErrorCode.NOT_CONTROLLER, null));
    node.handle({ apiKey, apiVersion, body }, (response) =>
      done(
        response === null ? ErrorCode.NOT_CONTROLLER : ErrorCode.NONE,
        response as ClientQuorumApis[K]['response'] | null,
      ),
    );
  }
}
