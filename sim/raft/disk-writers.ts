import type { Random } from '../../src/base/random.ts';
import type { ElectionState } from '../../src/raft/election-state.ts';
import type { Batch, Snapshot } from './batch.ts';
import type { RaftMachine } from '../../src/raft/raft-machine.ts';
import type { Disk } from './disk.ts';

/** Upper bound on a log flush or snapshot operation, so that even a slow disk eventually completes it. */
const MAX_FLUSH_MS = 8_000;

/** The latency and failure rate of a disk. */
export class DiskSpeed {
  /** Latency multiplier. */
  slowdown = 1;
  /** Additional flush latency multiplier for the log. It does not affect `quorum-state`. */
  logSlowdown = 1;
  /** Probability that an append fails. It also makes a fetched snapshot more likely to be unusable. */
  failureProbability = 0;
  /**
   * Minimum time to freeze a fetched snapshot. This models snapshot size rather than a fault, so `reset`
   * keeps it.
   */
  readonly freezeMs: number;

  constructor(freezeMs = 0) {
    this.freezeMs = freezeMs;
  }

  reset(): void {
    this.slowdown = 1;
    this.logSlowdown = 1;
    this.failureProbability = 0;
  }

  writeMs(random: Random): number {
    return random.chance(0.7) ? 0 : random.below(3) * this.slowdown;
  }

  flushMs(random: Random): number {
    return random.between(1, 10) * this.slowdown;
  }
}

type Scheduler = (delayMs: number, run: () => void) => void;

/** The process on whose behalf a writer does disk work. */
export interface WriterOwner {
  readonly node: { readonly speed: DiskSpeed };
  readonly disk: Disk;
  drive(event: (machine: RaftMachine, localMs: number) => void): void;
  writeFailed(): void;
  load(snapshot: Snapshot): void;
  publish(offset: number): void;
}

type LogOperation =
  | { readonly kind: 'append'; readonly batch: Batch }
  | { readonly kind: 'truncate'; readonly endOffset: number }
  | { readonly kind: 'install'; readonly snapshot: Snapshot }
  | { readonly kind: 'flush'; readonly ticket: number }
  | { readonly kind: 'freeze'; readonly done: (isUsable: boolean) => void }
  | { readonly kind: 'publish'; readonly offset: number };

/** Runs log and snapshot operations sequentially, each with a simulated latency. */
export class LogWriter {
  readonly #owner: WriterOwner;
  readonly #random: Random;
  readonly #schedule: Scheduler;
  readonly #queue: LogOperation[] = [];
  #isBusy = false;

  constructor(owner: WriterOwner, random: Random, schedule: Scheduler) {
    this.#owner = owner;
    this.#random = random;
    this.#schedule = schedule;
  }

  get hasPendingInstall(): boolean {
    return this.#queue.some(({ kind }) => kind === 'install');
  }

  push(operation: LogOperation): void {
    this.#queue.push(operation);
    if (!this.#isBusy) this.#startNext();
  }

  /** Simulates a crash. The operation in progress may or may not take effect. */
  crash(): void {
    const [operation] = this.#queue;
    if (operation === undefined || this.#random.chance(0.5)) return;
    if (operation.kind === 'append' || operation.kind === 'truncate') this.#owner.disk.apply(operation);
    else if (operation.kind === 'flush') this.#owner.disk.sync();
    else if (operation.kind === 'install') this.#owner.disk.install(operation.snapshot);
  }

  #startNext(): void {
    const [operation] = this.#queue;
    if (operation === undefined) return;
    const { speed } = this.#owner.node;
    const random = this.#random;
    const latencyMs =
      operation.kind === 'publish'
        ? 0
        : operation.kind === 'append' || operation.kind === 'truncate'
          ? speed.writeMs(random)
          : Math.min(speed.flushMs(random) * speed.logSlowdown, MAX_FLUSH_MS);
    const minLatencyMs = operation.kind === 'freeze' ? speed.freezeMs : 0;
    this.#isBusy = true;
    this.#schedule(Math.max(latencyMs, minLatencyMs), () => this.#complete());
  }

  #complete(): void {
    // Also complete the following operations that take no time or are batched with this one.
    do {
      const operation = this.#queue.shift();
      if (operation === undefined) break;
      this.#execute(operation);
    } while (
      this.#queue[0]?.kind === 'publish' ||
      (this.#queue[0]?.kind === 'append' && this.#random.chance(0.7))
    );
    this.#isBusy = false;
    this.#startNext();
  }

  #execute(operation: LogOperation): void {
    const { disk, node } = this.#owner;
    switch (operation.kind) {
      case 'append':
        if (node.speed.failureProbability > 0 && this.#random.chance(node.speed.failureProbability)) {
          this.#owner.writeFailed();
        } else disk.apply(operation);
        return;
      case 'truncate':
        disk.apply(operation);
        return;
      case 'install':
        disk.install(operation.snapshot);
        return this.#owner.load(operation.snapshot);
      case 'flush':
        disk.sync();
        return this.#owner.drive((machine, nowMs) => machine.onFlushed(operation.ticket, nowMs));
      case 'freeze':
        // One in ten snapshots is unusable even on a healthy disk, so that the download is retried.
        return operation.done(!this.#random.chance(0.1 + node.speed.failureProbability));
      case 'publish':
        return this.#owner.publish(operation.offset);
    }
  }
}

/**
 * Writes `quorum-state` atomically and durably, one write at a time. Queued writes may be coalesced into the
 * latest one.
 */
export class ElectionWriter {
  readonly #owner: WriterOwner;
  readonly #random: Random;
  readonly #schedule: Scheduler;
  #pending: { readonly ticket: number; readonly state: ElectionState }[] = [];

  constructor(owner: WriterOwner, random: Random, schedule: Scheduler) {
    this.#owner = owner;
    this.#random = random;
    this.#schedule = schedule;
  }

  push(ticket: number, state: ElectionState): void {
    this.#pending.push({ ticket, state });
    if (this.#pending.length === 1) this.#startNext();
  }

  crash(): void {
    const [write] = this.#pending;
    if (write !== undefined && this.#random.chance(0.5)) this.#owner.disk.election = write.state;
  }

  #startNext(): void {
    const random = this.#random;
    this.#schedule(this.#owner.node.speed.flushMs(random), () => this.#complete());
  }

  #complete(): void {
    const write = this.#pending.shift();
    if (write === undefined) return;
    this.#owner.disk.election = write.state;
    const last = this.#pending.at(-1);
    if (last !== undefined && this.#random.chance(0.5)) this.#pending = [last];
    if (this.#pending.length > 0) this.#startNext();
    this.#owner.drive((machine, nowMs) => machine.onElectionPersisted(write.ticket, nowMs));
  }
}
