import type { QuorumInfo } from '../../src/raft/voter-history.ts';
import { VoterSet } from '../../src/raft/voter-set.ts';
import { type Batch, EMPTY_IMAGE, applyBatch } from './batch.ts';
import { MemoryLog } from './memory-log.ts';

/** The state at the end offset of a committed batch. */
export interface CommittedState {
  /** Epoch of the batch. */
  readonly epoch: number;
  /** Epoch of the leader that committed the batch. */
  readonly commitEpoch: number;
  readonly image: number;
  readonly quorumInfo: QuorumInfo;
}

/**
 * Every batch that any node has ever considered committed. This is the reference log that all nodes must
 * match.
 */
export class CommittedLog {
  readonly log = new MemoryLog();
  readonly #states = new Map<number, CommittedState>();

  /** @param initial the quorum state that the nodes are formatted with */
  constructor(initial: QuorumInfo) {
    this.#states.set(0, { epoch: 0, commitEpoch: 0, image: EMPTY_IMAGE, quorumInfo: initial });
  }

  get endOffset(): number {
    return this.log.endOffset;
  }

  /** Returns the state at `offset`, or null if no committed batch ends there. */
  stateAt(offset: number): CommittedState | null {
    return this.#states.get(offset) ?? null;
  }

  add(batch: Batch, commitEpoch: number): void {
    const previous = this.#states.get(this.endOffset) as CommittedState;
    let { quorumInfo } = previous;
    for (const { record } of batch.controlRecords) {
      quorumInfo =
        record.type === 'KRAFT_VERSION'
          ? { ...quorumInfo, kraftVersion: record.kraftVersion }
          : { ...quorumInfo, voters: new VoterSet(record.voters) };
    }
    this.log.batches.push(batch);
    const image = applyBatch(previous.image, batch);
    this.#states.set(batch.endOffset, { epoch: batch.epoch, commitEpoch, image, quorumInfo });
  }
}
