import { ZERO_UUID, type Uuid } from '../base/uuid.ts';

/** Sentinel for an unknown leader or no vote, in messages and in `quorum-state`. */
export const NO_NODE = -1;

/**
 * The state that a voter must persist: its current epoch, that epoch's leader, and its vote. The driver
 * writes it to `quorum-state`, using data version 0 or 1 depending on `kraftVersion`. See
 * formats.md §12.
 */
export interface ElectionState {
  readonly epoch: number;
  /** -1 if unknown. */
  readonly leaderId: number;
  /** -1 if this node has not voted. */
  readonly votedId: number;
  /** `ZERO_UUID` if the candidate's directory ID is unknown. */
  readonly votedDirectoryId: Uuid;
  readonly kraftVersion: number;
  /** Written only in data version 0. */
  readonly voterIds: readonly number[];
  /** See `VoterRecovery`. */
  readonly isRecovering?: true;
}

/** The state of a node that has never joined a quorum. */
export const INITIAL_ELECTION_STATE: ElectionState = {
  epoch: 0,
  leaderId: NO_NODE,
  votedId: NO_NODE,
  votedDirectoryId: ZERO_UUID,
  kraftVersion: 0,
  voterIds: [],
};

/** Compares all fields except `voterIds`, a change of which does not require a write. */
export function isSameElectionState(a: ElectionState, b: ElectionState): boolean {
  return (
    a.epoch === b.epoch &&
    a.leaderId === b.leaderId &&
    a.votedId === b.votedId &&
    a.votedDirectoryId === b.votedDirectoryId &&
    a.kraftVersion === b.kraftVersion &&
    a.isRecovering === b.isRecovering
  );
}
