import { BrokerError } from '../base/broker-error.ts';
import type { QuorumOptions } from './raft-start.ts';

/** What a quorum member must write to follow the leader; `log` includes fetched snapshots. */
export type QuorumFile = 'log' | 'quorum-state';

/**
 * Fails a node whose metadata disk stays full. Its metadata is frozen meanwhile, so it would go on acting as
 * the leader of partitions that have moved. The limit is the time for which the cluster also tolerates a
 * silent broker.
 */
export class WriteOutage {
  readonly #options: QuorumOptions;
  readonly #failingSinceMs = new Map<QuorumFile, number>();

  constructor(options: QuorumOptions) {
    this.#options = options;
  }

  written(file: QuorumFile): void {
    this.#failingSinceMs.delete(file);
  }

  failed(file: QuorumFile, why: string): void {
    const { environment, config, directory, onFailed } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    const sinceMs = this.#failingSinceMs.get(file) ?? nowMs;
    this.#failingSinceMs.set(file, sinceMs);
    const limitMs = config.get('broker.session.timeout.ms');
    if (nowMs - sinceMs < limitMs) return;
    const message = `The metadata log in ${directory.path} has not been writable for ${limitMs} ms (${why}). Free disk space, then restart the node`;
    onFailed?.(new BrokerError('STORAGE_LOST', message));
  }
}
