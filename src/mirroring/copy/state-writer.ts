import type { Clock, TimerHandle } from '../../io/clock.ts';
import type { PartitionUpdate } from '../../protocol/mirrors/mirror-commands.ts';
import type { MirrorReplica } from './mirror-replica.ts';

/** Keeps a metadata batch small, even if every update lists the maximum of open transactions. */
const MAX_UPDATES = 256;
const RESEND_MS = 1000;

/**
 * Sends the partitions' proposals to the controller in batches. Only the metadata decides a proposal, so it
 * is sent again whatever the response was.
 */
export class StateWriter {
  readonly #clock: Clock;
  readonly #submit: (updates: PartitionUpdate[], done: () => void) => void;
  readonly #unsent = new Set<MirrorReplica>();
  readonly #sent: MirrorReplica[] = [];
  #isSending = false;
  #isClosed = false;
  #timer: TimerHandle | null = null;

  constructor(clock: Clock, submit: (updates: PartitionUpdate[], done: () => void) => void) {
    this.#clock = clock;
    this.#submit = submit;
  }

  add(replica: MirrorReplica): void {
    this.#unsent.add(replica);
    if (this.#isSending) return;
    this.#isSending = true;
    this.#clock.defer(() => this.#send());
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
  }

  #send(): void {
    if (this.#isClosed) return;
    const updates: PartitionUpdate[] = [];
    for (const replica of this.#unsent) {
      this.#unsent.delete(replica);
      if (replica.proposal === null) continue;
      this.#sent.push(replica);
      if (updates.push(replica.proposal) === MAX_UPDATES) break;
    }
    this.#isSending = updates.length > 0;
    if (!this.#isSending) return;
    this.#submit(updates, () => this.#send());
    this.#timer ??= this.#clock.schedule(this.#clock.monotonicMs() + RESEND_MS, () => {
      this.#timer = null;
      for (const replica of this.#sent.splice(0)) if (replica.proposal !== null) this.add(replica);
    });
  }
}
