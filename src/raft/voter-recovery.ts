import type { EventFields } from '../base/logger.ts';
import { compareSnapshots, type EpochEndOffset, type LogState } from './log-state.ts';
import type { VoterSet } from './voter-set.ts';

/** The parts of `Quorum` that recovery uses. */
interface LocalVoter {
  readonly options: { readonly nodeId: number };
  readonly voters: VoterSet;
  readonly log: LogState;
  readonly highWatermark: number;
  readonly leaderHighWatermark: number;
  warn(message: string, fields: EventFields): void;
}

/**
 * Restricts the vote of a voter that started with an empty disk, until it has caught up (ADR 58). It may have
 * acknowledged committed records before, so its log no longer proves that a candidate has them.
 */
export class VoterRecovery {
  /** By voter ID, from the latest vote request. Every voter without a leader keeps sending those. */
  readonly #logEnds = new Map<number, EpochEndOffset>();
  /** The first high watermark that a leader reported. It covers what was committed with the lost disk. */
  #targetOffset = -1;
  #warnedIds = '';
  readonly #hadRecords: boolean;

  /** @param hadRecords whether the disk proves that the cluster is not new */
  constructor(hadRecords: boolean) {
    this.#hadRecords = hadRecords;
  }

  hasCaughtUp({ leaderHighWatermark, highWatermark, log }: LocalVoter): boolean {
    if (this.#targetOffset <= 0) this.#targetOffset = leaderHighWatermark;
    return this.#targetOffset > 0 && Math.min(highWatermark, log.flushedOffset) >= this.#targetOffset;
  }

  onVoteRequest(quorum: LocalVoter, voterId: number, logEnd: EpochEndOffset): void {
    if (quorum.voters.get(voterId) !== null) this.#logEnds.set(voterId, logEnd);
  }

  maySupportSelf(quorum: LocalVoter): boolean {
    return this.maySupport(quorum, { epoch: quorum.log.lastEpoch, endOffset: quorum.log.endOffset });
  }

  /** Whether this voter may support a candidate, possibly itself, whose log ends at `logEnd`. */
  maySupport(quorum: LocalVoter, logEnd: EpochEndOffset): boolean {
    const others = quorum.voters.ids.filter((id) => id !== quorum.options.nodeId);
    if (others.some((id) => compareSnapshots(this.#logEnds.get(id) ?? logEnd, logEnd) > 0)) return false;
    // As far as this voter can tell, the cluster is new.
    if (logEnd.endOffset === 0 && !this.#hadRecords) return true;
    const missingVoters =
      quorum.voters.get(quorum.options.nodeId) === null
        ? 'unknown'
        : others.filter((id) => !this.#logEnds.has(id)).join();
    if (missingVoters === '') return true;
    if (missingVoters !== this.#warnedIds)
      quorum.warn(
        'Withholding the vote because this voter started with an empty or incomplete log and others may ' +
          'have newer metadata; start the missing voters',
        { event: 'raft.vote_withheld', missingVoters },
      );
    this.#warnedIds = missingVoters;
    return false;
  }
}
