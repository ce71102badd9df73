import { sleep } from '../harness/wait.ts';

const POLL_MS = 20;

/** Limits how many transactions may begin while an earlier one is still open. */
export class TransactionWindow {
  size = Number.POSITIVE_INFINITY;
  readonly #open = new Set<number>();
  #next = 0;

  async run(transaction: () => Promise<void>): Promise<void> {
    while (this.#next - Math.min(...this.#open) >= this.size) await sleep(POLL_MS);
    const number = this.#next++;
    this.#open.add(number);
    await transaction().finally(() => this.#open.delete(number));
  }
}
