import type { Logger } from '../base/logger.ts';
import { CallbackTimer, type TimerWheel } from '../base/timer-wheel.ts';
import type { MetadataCache } from '../broker/cluster/metadata-cache.ts';
import type { Clock } from '../io/clock.ts';
import type { NodeParts } from './node-parts.ts';
import { machineCount } from '../metadata/cluster/machines.ts';

/** How long shutdown waits for pending requests before it closes their connections. */
const DRAIN_TIMEOUT_MS = 10_000;
/**
 * The drain timeout if this broker may still lead partitions. It is short because pending writes would wait
 * in vain for the disconnected followers.
 */
const LEADER_DRAIN_TIMEOUT_MS = 1000;

export interface NodeShutdownOptions {
  readonly clock: Clock;
  readonly timerWheel: TimerWheel;
  readonly logger: Logger;
  readonly metadataCache: MetadataCache;
  /** `controlled.shutdown.enable`. */
  readonly controlledShutdownEnabled: boolean;
}

/** Closes the components of a node in order. */
export class NodeShutdown {
  readonly #parts: NodeParts;
  readonly #options: NodeShutdownOptions;
  #preparing: Promise<void> | null = null;
  #closing: Promise<void> | null = null;
  #isClusterStopping = false;

  constructor(parts: NodeParts, options: NodeShutdownOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  /** Moves partition leadership away and drains the broker listeners. Runs only once. */
  prepare(isClusterStopping = false): Promise<void> {
    this.#isClusterStopping ||= isClusterStopping;
    this.#preparing ??= this.#prepare();
    return this.#preparing;
  }

  /** Runs `prepare`, leaves the quorum and closes the logs. Runs only once. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #prepare(): Promise<void> {
    this.#parts.state = 'stopping';
    this.#parts.storageWatch?.close();
    if (machineCount(this.#options.metadataCache.image.cluster) <= 1) {
      // No other machine can take over, so pending requests are completed first.
      await this.#drain(DRAIN_TIMEOUT_MS);
      await this.#controlledShutdown();
      return;
    }
    // Clients and followers are served until the partitions have new leaders.
    const isComplete = await this.#controlledShutdown();
    await this.#drain(isComplete ? DRAIN_TIMEOUT_MS : LEADER_DRAIN_TIMEOUT_MS);
  }

  /** Resolves to true if the controller approved the shutdown, or if this node has no broker lifecycle. */
  #controlledShutdown(): Promise<boolean> {
    const { lifecycle } = this.#parts;
    if (lifecycle === null) return Promise.resolve(true);
    if (this.#options.controlledShutdownEnabled)
      return new Promise((resolve) => lifecycle.beginControlledShutdown(resolve));
    lifecycle.stop();
    return Promise.resolve(false);
  }

  async #close(): Promise<void> {
    // No voter could take over.
    if (this.#isClusterStopping) this.#parts.quorumMember?.disableHandover();
    await this.prepare();
    await this.#drainQuorumMember();
    await this.#closeStorage(true);
    await this.#closeAdmin();
    this.#options.timerWheel.close();
    this.#parts.state = 'stopped';
  }

  /** Immediately stops heartbeats and closes all connections. The logs stay open until `close`. */
  halt(): void {
    if (this.#parts.state !== 'stopped') this.#parts.state = 'stopping';
    this.#parts.lifecycle?.stop();
    this.#parts.quorumMember?.abort();
    this.#abortServer();
  }

  /** Cleans up after a failed startup. */
  async abortStartup(): Promise<void> {
    this.#parts.storageWatch?.close();
    this.halt();
    await this.#closeStorage(false);
    await this.#closeAdmin();
    this.#options.timerWheel.close();
    this.#parts.state = 'stopped';
  }

  async #drain(timeoutMs: number): Promise<void> {
    this.#stopCopying();
    const server = this.#parts.server;
    if (server === null) return;
    await this.#drainWithTimeout(
      (done) => server.drain(() => this.#parts.apis?.stopWaiting(), done),
      () => this.#abortServer(),
      timeoutMs,
    );
  }

  async #drainQuorumMember(): Promise<void> {
    const quorumMember = this.#parts.quorumMember;
    if (quorumMember === null) return;
    await this.#drainWithTimeout(
      (done) => quorumMember.drain(done),
      () => quorumMember.abort(),
      DRAIN_TIMEOUT_MS,
    );
    await this.#unlessStuck(new Promise((resolve) => quorumMember.writeFinalSnapshot(resolve)));
  }

  /** Runs `drain`, and calls `abort` if it takes longer than `timeoutMs`. */
  async #drainWithTimeout(
    drain: (done: () => void) => void,
    abort: () => void,
    timeoutMs: number,
  ): Promise<void> {
    const timer = new CallbackTimer(() => {
      this.#options.logger.warn(
        'Timed out waiting for in-flight requests during shutdown; closing their connections',
        {
          event: 'node.drain_timed_out',
          timeoutMs,
        },
      );
      abort();
    });
    this.#options.timerWheel.schedule(timer, this.#options.clock.monotonicMs() + timeoutMs);
    await this.#unlessStuck(new Promise(drain));
    this.#options.timerWheel.cancel(timer);
  }

  #stopCopying(): void {
    this.#parts.mirrors?.close();
    this.#parts.backup?.close();
    this.#parts.tiering?.close();
  }

  #abortServer(): void {
    this.#stopCopying();
    this.#parts.apis?.stopWaiting();
    this.#parts.server?.abort();
  }

  async #closeStorage(clean: boolean): Promise<void> {
    await this.#unlessStuck(this.#closeLogs(clean));
    this.#parts.storage?.close();
  }

  /** Gives up if a write hangs. The directories then stay locked, because that write may still complete. */
  async #unlessStuck(work: Promise<void>): Promise<void> {
    await Promise.race([work, this.#parts.storage?.stuck ?? work]);
  }

  async #closeLogs(clean: boolean): Promise<void> {
    const brokerEpoch = this.#parts.lifecycle?.brokerEpoch ?? -1;
    // Stopping a follower waits for its truncation or repair, which may be waiting for a retry.
    this.#parts.logs?.beginShutdown();
    this.#parts.moves?.close();
    this.#parts.replication?.close();
    await new Promise<void>((resolve) =>
      this.#parts.partitions ? this.#parts.partitions.stopAll(resolve) : resolve(),
    );
    this.#parts.replication?.assignments.close();
    // Close the metadata log first: the clean shutdown marker, which the log manager writes last, covers it
    // too.
    const quorumMember = this.#parts.quorumMember;
    if (quorumMember !== null) await new Promise<void>((resolve) => quorumMember.close(resolve));
    const logs = this.#parts.logs;
    if (logs !== null) await new Promise<void>((resolve) => logs.close({ clean, brokerEpoch }, resolve));
    for (const directory of this.#parts.directories) directory.release();
  }

  async #closeAdmin(): Promise<void> {
    const admin = this.#parts.admin;
    if (admin !== null) await new Promise<void>((resolve) => admin.close(resolve));
  }
}
