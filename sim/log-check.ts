import { createLogger, type Logger } from '../src/base/logger.ts';
import { describeError, isOperatingError } from '../src/base/printable.ts';
import { Violation } from './checkers/checker.ts';
import { NO_BUG, type World } from './world.ts';

const NO_UNEXPLAINED_ERROR = 'a node logs no error that no injected fault explains';

/** Injected faults that give a node a reason to log an error. */
export type ErrorCause = 'storage' | 'corruption' | 'lost-writes' | 'no-quorum';

/** What an error line must mention for a fault to explain it. */
const EXPLAINED: Readonly<Record<ErrorCause, RegExp>> = {
  storage: /\b(EIO|ENOSPC|EDQUOT|ENOENT|disk)\b|offline|log director|cannot be written/i,
  corruption: /damaged|corrupt/i,
  'lost-writes': /records are missing|missing records/i,
  'no-quorum': /quorum is unavailable|register this broker: (NOT_CONTROLLER|REQUEST_TIMED_OUT)/,
};

/** How the logger prints an exception that is a programming error. */
const BUG = /\b(AssertionFailure|TypeError|RangeError|ReferenceError): /;

/** A stack trace in a JSON line. Its file names say nothing about the cause. */
const STACK_FIELD = /"\w+Stack":"(?:[^"\\]|\\.)*"/g;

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
    const withoutStacks = text.replaceAll(STACK_FIELD, '');
    return [...this.#causes].some((cause) => EXPLAINED[cause].test(withoutStacks));
  }

  #fail(invariant: string, text: string): void {
    this.#world.failInside(new Violation(invariant, `${this.#host}: ${text}`));
  }
}
