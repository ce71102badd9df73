/**
 * Confines an unexpected exception in a background task to the log that caused it (ADR 52). All replicas hold
 * the same data, so an exception that ended the process would end it on every replica, after every restart.
 */
import { AssertionFailure } from '../base/assert.ts';
import type { Logger } from '../base/logger.ts';
import type { Steps } from '../base/steps.ts';
import { DiskError } from '../io/disk.ts';

/**
 * What each task's failure quarantines: only the `task` if the log is consistent without it, or the `replica`
 * if the task may have left the log partly updated.
 */
const QUARANTINE_SCOPES = {
  compaction: 'task',
  retention: 'task',
  scrub: 'task',
  tiering: 'task',
  verification: 'task',
  'producer-expiration': 'task',
  'producer-snapshot': 'task',
  'directory-check': 'task',
  'timestamp-lookup': 'task',
  'dead-letter': 'task',
  'share-verification': 'task',
  load: 'replica',
  // The owner is the future log.
  move: 'replica',
  repair: 'replica',
  'index-rebuild': 'replica',
  'producer-replay': 'replica',
  'segment-deletion': 'replica',
  'segment-swap': 'replica',
  'topic-id-write': 'replica',
} as const;

export type LogTask = keyof typeof QUARANTINE_SCOPES;

/** The log that a task works on. */
export interface TaskOwner {
  readonly topic: string;
  readonly partition: number;
  readonly logger: Logger;
  readonly closed: boolean;
  takeOffline(cause: Error): void;
}

export interface QuarantinedTask {
  readonly topic: string;
  readonly partition: number;
  readonly task: LogTask;
  readonly scope: 'task' | 'replica';
  readonly reason: string;
}

/** The quarantined tasks of all logs. A quarantine ends when its log is repaired, truncated or closed. */
export class TaskQuarantine {
  readonly #byOwner = new Map<TaskOwner, Map<LogTask, string>>();

  add(owner: TaskOwner, task: LogTask, reason: string): void {
    const reasons = this.#reasonsOf(owner) ?? new Map<LogTask, string>();
    this.#byOwner.set(owner, reasons.set(task, reason));
  }

  release(owner: TaskOwner): void {
    this.#byOwner.delete(owner);
  }

  has(owner: TaskOwner, task: LogTask): boolean {
    return this.#reasonsOf(owner)?.has(task) === true;
  }

  list(): QuarantinedTask[] {
    return [...this.#byOwner.keys()].flatMap((owner) =>
      Array.from(this.#reasonsOf(owner) ?? [], ([task, reason]) => {
        const { topic, partition } = owner;
        return { topic, partition, task, scope: QUARANTINE_SCOPES[task], reason };
      }),
    );
  }

  #reasonsOf(owner: TaskOwner): Map<LogTask, string> | null {
    if (owner.closed) this.release(owner);
    return this.#byOwner.get(owner) ?? null;
  }
}

/** Handles the failures of one log's background tasks. */
export class LogTasks {
  readonly #owner: TaskOwner;
  readonly #quarantine: TaskQuarantine;

  constructor(owner: TaskOwner, quarantine: TaskQuarantine) {
    this.#owner = owner;
    this.#quarantine = quarantine;
  }

  isQuarantined(task: LogTask): boolean {
    return this.#quarantine.has(this.#owner, task);
  }

  /**
   * Runs `steps` unless the task is quarantined. Returns undefined if they were skipped or failed.
   * @throws DiskError, which each task handles in its own way, and AssertionFailure
   */
  *guard<T>(task: LogTask, steps: Steps<T>): Steps<T | undefined> {
    if (this.isQuarantined(task)) return undefined;
    try {
      return yield* steps;
    } catch (error) {
      if (error instanceof DiskError) throw error;
      this.contain(task, error);
      return undefined;
    }
  }

  /**
   * Logs an exception that the task did not expect, and quarantines the task or the replica.
   * @throws AssertionFailure, because a violated invariant may affect state that all logs share
   */
  contain(task: LogTask, thrown: unknown): Error {
    if (thrown instanceof AssertionFailure) throw thrown;
    const error = thrown instanceof Error ? thrown : new Error(String(thrown));
    this.#owner.logger.error('Background task failed and is quarantined; other logs are not affected', {
      event: 'log.task_failed',
      task,
      scope: QUARANTINE_SCOPES[task],
      error,
    });
    this.quarantine(task, error);
    return error;
  }

  /** Like `contain`, for an expected error that the caller has logged. */
  quarantine(task: LogTask, error: Error): void {
    this.#quarantine.add(this.#owner, task, error.message);
    if (QUARANTINE_SCOPES[task] === 'replica') this.#owner.takeOffline(error);
  }
}
