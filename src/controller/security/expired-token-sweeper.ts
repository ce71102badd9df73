import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import type { ControllerContext } from '../controller-context.ts';
import { isExpired } from './delegation-tokens.ts';

const SWEEP_INTERVAL_MS = 60_000;
const MAX_REMOVALS_PER_BATCH = 1000;

/** Periodically removes expired delegation tokens. */
export class ExpiredTokenSweeper {
  readonly #context: ControllerContext;
  #nextSweepMs = 0;

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Restarts the interval. Called on controller activation. */
  restart(nowMs: number): void {
    this.#nextSweepMs = nowMs + SWEEP_INTERVAL_MS;
  }

  /** Monotonic time at which `run` is next due; Infinity if there are no tokens. */
  nextDeadlineMs(): number {
    return this.#context.state.image.delegationTokens.records.size > 0 ? this.#nextSweepMs : Infinity;
  }

  /** Returns the next batch of removal records, which may be empty, or null if no sweep is due. */
  run(nowMs: number, wallMs: number): MetadataRecord[] | null {
    if (this.nextDeadlineMs() > nowMs) return null;
    const { delegationTokens } = this.#context.state.image;
    const removals: MetadataRecord[] = [];
    for (const { value } of delegationTokens.records.values())
      if (isExpired(value, wallMs) && removals.length < MAX_REMOVALS_PER_BATCH)
        removals.push(metadataRecord('RemoveDelegationTokenRecord', { tokenId: value.tokenId }));
    // After a full batch, more expired tokens may remain, so the sweep stays due.
    this.#nextSweepMs = removals.length < MAX_REMOVALS_PER_BATCH ? nowMs + SWEEP_INTERVAL_MS : nowMs;
    return removals;
  }
}
