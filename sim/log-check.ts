import type { LogEvent } from '../src/base/log-events.ts';
import { createLogger, type Logger } from '../src/base/logger.ts';
import { describeError, isOperatingError } from '../src/base/printable.ts';
import { Violation } from './checkers/checker.ts';
import { NO_BUG, type World } from './world.ts';

const NO_UNEXPLAINED_ERROR = 'a node logs no error that no injected fault explains';

/** Injected faults that give a node a reason to log an error. */
export type ErrorCause = 'storage' | 'corruption' | 'lost-writes' | 'no-quorum';

/** The error events that a fault explains, whatever their fields say. */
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
  ],
  'lost-writes': [
    'log.records_missing_in_segment',
    'log.records_missing_at_end',
    'log.records_missing_between_segments',
  ],
  'no-quorum': ['quorum.unavailable'],
};

/** What the fields of any other error line, or the error that ends the process, must mention. */
const EXPLAINED_DETAILS: Readonly<Record<ErrorCause, RegExp>> = {
  storage: /\b(EIO|ENOSPC|EDQUOT|ENOENT|disk)\b|offline|log director|cannot be written/i,
  corruption: /damaged|corrupt/i,
  'lost-writes': /records are missing|missing records/i,
  'no-quorum': /quorum is unavailable|register this broker: (NOT_CONTROLLER|REQUEST_TIMED_OUT)/,
};

/** How the logger prints an exception that is a programming error. */
const BUG = /\b(AssertionFailure|TypeError|RangeError|ReferenceError): /;

/** The message, the event code and stack traces in a JSON line: their words say nothing about the cause. */
const IGNORED_FIELD = /"(?:message|event|\w+Stack)":"(?:[^"\\]|\\.)*"/g;

/**
 * Fails the run when a node logs a programming error, at any level, or an error that no fault injected on
 * that node explains. Request handlers catch what is thrown in them, so only the log shows it.
 */
export class LogCheck {
  readonly #world: World;
  readonly #host: string;
  readonly #causes = new Set<ErrorCause>();

  constructor(world: World, host: string) {
    this.#world = world;
    this.#host = host;
  }

  /** True if the disk has been faulty at some time since the process started. */
  get hasStorageFault(): boolean {
    return this.#causes.has('storage');
  }

  /** A storage fault explains errors until the process restarts, the others for the rest of the run. */
  injected(cause: ErrorCause): void {
    this.#causes.add(cause);
  }

  /** A new process starts. */
  restart(isDiskFaulty: boolean): void {
    if (isDiskFaulty) this.#causes.add('storage');
    else this.#causes.delete('storage');
  }

  /** Checks one line of the log, in JSON format. */
  check(line: string): void {
    // A summary of repeats of a line that has been checked.
    if (line.includes('"suppressed":')) return;
    if (BUG.test(line)) this.#fail(NO_BUG, line);
    else if (line.includes('"level":"error"') && !this.#isExplained(line))
      this.#fail(NO_UNEXPLAINED_ERROR, line);
  }

  /** Checks the error that the process would print on its way out. */
  exited(error: Error): void {
    const text = describeError(error);
    if (BUG.test(text)) this.#fail(NO_BUG, error.stack ?? text);
    else if (!isOperatingError(error) || !this.#isExplained(text)) this.#fail(NO_UNEXPLAINED_ERROR, text);
  }

  /** For components that are simulated without a node. @param isAlive false while lines do not count */
  logger(isAlive: () => boolean = () => true): Logger {
    const sink = (line: string): void => {
      if (isAlive()) this.check(line);
    };
    return createLogger({ sink, wallMs: () => this.#world.clock.wallMs(), format: 'json', level: 'warn' });
  }

  #isExplained(text: string): boolean {
    const details = text.replaceAll(IGNORED_FIELD, '');
    return [...this.#causes].some(
      (cause) => hasEvent(text, ...EXPLAINED_EVENTS[cause]) || EXPLAINED_DETAILS[cause].test(details),
    );
  }

  #fail(invariant: string, text: string): void {
    this.#world.failInside(new Violation(invariant, `${this.#host}: ${text}`));
  }
}

/** True if a log line in JSON format has one of these event codes. */
export function hasEvent(line: string, ...events: readonly LogEvent[]): boolean {
  return events.some((event) => line.includes(`"event":"${event}"`));
}
