import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import type { ControllerContext } from '../controller-context.ts';
import { isExpired } from './delegation-tokens.ts';

const SWEEP_INTERVAL_MS = 60_000;
const MAX_REMOVALS_PER_BATCH = 1000;

/**
 * Removes expired delegation tokens. The controller has no wall clock, so it uses the timestamp of the latest
 * metadata record. If the log has followers, no-op records keep that timestamp current (see `IdleRecords`).
 * Otherwise an expired token is removed only after the next metadata change.
 */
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
  run(nowMs: number): MetadataRecord[] | null {
    if (this.nextDeadlineMs() > nowMs) return null;
    const { delegationTokens, provenance } = this.#context.state.image;
    const removals: MetadataRecord[] = [];
    for (const { value } of delegationTokens.records.values())
      if (isExpired(value, provenance.timestampMs) && removals.length < MAX_REMOVALS_PER_BATCH)
        removals.push(metadataRecord('RemoveDelegationTokenRecord', { tokenId: value.tokenId }));
    // After a full batch, more expired tokens may remain, so the sweep stays due.
    this.#nextSweepMs = removals.length < MAX_REMOVALS_PER_BATCH ? nowMs + SWEEP_INTERVAL_MS : nowMs;
    return removals;
  }
}
