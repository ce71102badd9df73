import type { LogEvent } from '../../src/base/log-events.ts';
import { createLogger, type Logger } from '../../src/base/logger.ts';
import { describeError, isOperationalError } from '../../src/base/printable.ts';
import { Violation } from '../checkers/checker.ts';
import { NO_ASSERTION_FAILS, type World } from './world.ts';

const NO_UNEXPLAINED_ERROR = 'every logged error is explained by an injected fault';

/** Kinds of injected faults that may cause a node to log an error. */
export type ErrorCause = 'storage' | 'corruption' | 'lost-writes' | 'no-quorum' | 'any-file';

/** Error events that each kind of fault explains, regardless of their fields. */
const EXPLAINED_EVENTS: Readonly<Record<ErrorCause, readonly LogEvent[]>> = {
  storage: [
    'log_dir.failed',
    'log_dir.open_failed',
    'broker.log_dir_offline',
    'log.offline',
    'replica.offline',
    'controller.offline',
  ],
  corruption: [
    'replica.corrupt',
    'replica.unrepairable',
    'index.rebuild_failed',
    'log.transactional_batch_corrupt',
    'log.records_missing_in_segment',
  ],
  'lost-writes': [
    'log.records_missing_in_segment',
    'log.records_missing_at_end',
    'log.records_missing_between_segments',
  ],
  'no-quorum': ['quorum.unavailable'],
  'any-file': [],
};

/**
 * An error without one of the events above, including a fatal error, is explained only if its details match
 * one of these patterns.
 */
const EXPLAINED_DETAILS: Readonly<Record<ErrorCause, readonly RegExp[]>> = {
  storage: [
    /\b(EIO|ENOSPC|EDQUOT|ENOENT|disk)\b|offline/i,
    // "Move it out of the log directory" is advice about leftover records, not a storage failure.
    /(?<!move it out of the )log director/i,
    /cannot be written|cannot write the metadata log|failed to write the topic ID/i,
    /cannot read the source log/,
  ],
  // A fault in an arbitrary file explains every operational error, but no programming error.
  'any-file': [/./],
  corruption: [/damaged|corrupt/i],
  'lost-writes': [/records are missing|missing records/i],
  'no-quorum': [
    /no contact with the metadata quorum leader/,
    /rejected this broker's registration: (NOT_CONTROLLER|REQUEST_TIMED_OUT)/,
  ],
};

/** Matches a logged exception that indicates a programming error. */
const PROGRAMMING_ERROR = /\b(AssertionFailure|TypeError|RangeError|ReferenceError): /;

/**
 * Matches the message, event code and stack traces of a JSON log line, which are excluded from pattern
 * matching.
 */
const IGNORED_FIELD = /"(?:message|event|\w+Stack)":"(?:[^"\\]|\\.)*"/g;

/**
 * Fails the run when a node logs a programming error at any level, or an error that is not explained by a
 * fault injected on that node. Request handlers catch exceptions, so such errors are only visible in the log.
 */
export class LogCheck {
  /** Observes every checked line. */
  onLine: ((line: string) => void) | null = null;
  readonly #world: World;
  readonly #host: string;
  readonly #causes = new Set<ErrorCause>();
  readonly #strayPaths = new Set<string>();
  /** The logs that an explained read error has marked as corrupt. */
  readonly #unreadablePaths = new Set<string>();

  constructor(world: World, host: string) {
    this.#world = world;
    this.#host = host;
  }

  /** Whether the disk has been faulty at any time since the process started. */
  get hasStorageFault(): boolean {
    return this.#causes.has('storage') || this.#causes.has('any-file');
  }

  /**
   * Records an injected fault. A storage fault explains errors until the process restarts on a healthy disk;
   * other faults do so for the rest of the run.
   */
  recordFault(cause: ErrorCause): void {
    this.#causes.add(cause);
  }

  /** Called when a new process starts. */
  onProcessStart(isDiskFaulty: boolean): void {
    if (isDiskFaulty) this.#causes.add('storage');
    else this.#causes.delete('storage');
  }

  /** Checks one JSON log line. */
  check(line: string): void {
    // Skip summaries of repeated lines; the original has already been checked.
    if (line.includes('"suppressed":')) return;
    this.onLine?.(line);
    if (hasEvent(line, 'log.stray_renamed')) this.#strayPaths.add(pathOf(line));
    if (hasEvent(line, 'replica.corrupt') && line.includes('"what":"read error'))
      this.#unreadablePaths.add(pathOf(line));
    if (PROGRAMMING_ERROR.test(line)) this.#fail(NO_ASSERTION_FAILS, line);
    else if (line.includes('"level":"error"') && !this.#isExplained(line) && !this.#replacesStray(line))
      this.#fail(NO_UNEXPLAINED_ERROR, line);
  }

  /** Checks the fatal error that the process would print on exit. */
  checkFatalError(error: Error): void {
    const text = describeError(error);
    if (PROGRAMMING_ERROR.test(text)) this.#fail(NO_ASSERTION_FAILS, error.stack ?? text);
    else if (!isOperationalError(error) || !this.#isExplained(text)) this.#fail(NO_UNEXPLAINED_ERROR, text);
  }

  /**
   * Returns a checked logger for components that are simulated without a node.
   * @param isAlive lines are ignored while this returns false
   */
  logger(isAlive: () => boolean = () => true): Logger {
    const sink = (line: string): void => {
      if (isAlive()) this.check(line);
    };
    return createLogger({ sink, wallMs: () => this.#world.clock.wallMs(), format: 'json', level: 'warn' });
  }

  /** An eligible replica that missed its topic's re-creation cannot rule out a corrupt topic ID. */
  #replacesStray(line: string): boolean {
    const isAtStart =
      hasEvent(line, 'replica.corrupt', 'replica.unrepairable') && line.includes('"offset":0,');
    return isAtStart && this.#strayPaths.has(pathOf(line));
  }

  #isExplained(text: string): boolean {
    if (hasEvent(text, 'replica.unrepairable') && this.#unreadablePaths.has(pathOf(text))) return true;
    const details = text.replaceAll(IGNORED_FIELD, '');
    return [...this.#causes].some(
      (cause) =>
        hasEvent(text, ...EXPLAINED_EVENTS[cause]) ||
        EXPLAINED_DETAILS[cause].some((pattern) => pattern.test(details)),
    );
  }

  #fail(invariant: string, text: string): void {
    this.#world.failInternal(new Violation(invariant, `${this.#host}: ${text}`));
  }
}

/** Whether a JSON log line has one of the given event codes. */
export function hasEvent(line: string, ...events: readonly LogEvent[]): boolean {
  return events.some((event) => line.includes(`"event":"${event}"`));
}

function pathOf(line: string): string {
  return /"path":"([^"]*)"/.exec(line)?.[1] ?? '';
}
