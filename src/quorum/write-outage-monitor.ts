import { BrokerError } from '../base/broker-error.ts';
import type { QuorumOptions } from './raft-startup.ts';

/** The files that a quorum member must write to follow the leader. `log` includes fetched snapshots. */
export type QuorumFile = 'log' | 'quorum-state';

/**
 * Fails the node if its metadata files stay unwritable, typically because the disk is full. The node's
 * metadata is frozen during the outage, so it would otherwise keep acting as leader of partitions that have
 * moved. The limit is the broker session timeout, which is also how long the cluster tolerates an
 * unresponsive broker.
 */
export class WriteOutageMonitor {
  readonly #options: QuorumOptions;
  readonly #failingSinceMs = new Map<QuorumFile, number>();

  constructor(options: QuorumOptions) {
    this.#options = options;
  }

  /** Whether the last write to one of the files failed. */
  get isFailing(): boolean {
    return this.#failingSinceMs.size > 0;
  }

  recordSuccess(file: QuorumFile): void {
    this.#failingSinceMs.delete(file);
  }

  recordFailure(file: QuorumFile, reason: string): void {
    const { environment, config, directory, onFailed } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    const sinceMs = this.#failingSinceMs.get(file) ?? nowMs;
    this.#failingSinceMs.set(file, sinceMs);
    const limitMs = config.get('broker.session.timeout.ms');
    if (nowMs - sinceMs < limitMs) return;
    const message = `The metadata log in ${directory.path} has not been writable for ${limitMs} ms (${reason}). Free disk space, then restart the node`;
    onFailed?.(new BrokerError('STORAGE_LOST', message));
  }
}
