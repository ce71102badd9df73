import { isRegistryError, registryError } from '../errors.ts';
import { MAX_PENDING_WRITES } from '../store/store-writer.ts';

/**
 * Runs one registration at a time for each subject. Correctness does not depend on this, but every new
 * version would send all concurrent registrations back to the workers.
 */
export class SubjectQueue {
  readonly #tails = new Map<string, Promise<unknown>>();
  #size = 0;

  /** If a registration times out, so do those that wait for it, instead of each taking the time again. */
  async run<T>(subject: string, action: () => Promise<T>): Promise<T> {
    if (this.#size >= MAX_PENDING_WRITES)
      throw registryError('TOO_MANY_REQUESTS', `More than ${MAX_PENDING_WRITES} changes are pending`);
    const tail = (this.#tails.get(subject) ?? Promise.resolve()).then(action, (error: unknown) => {
      if (isRegistryError(error, 'OPERATION_TIMEOUT')) throw error;
      return action();
    });
    this.#tails.set(subject, tail);
    this.#size++;
    try {
      return await tail;
    } finally {
      this.#size--;
      if (this.#tails.get(subject) === tail) this.#tails.delete(subject);
    }
  }
}
