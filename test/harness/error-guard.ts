/**
 * Fails a test during which a broker logs an unexpected error, logs a programming error at any level, or
 * fails an assertion, even if something catches it. The test runner installs the guard in every test process.
 */
import assert from 'node:assert/strict';
import { afterEach, before, beforeEach, type TestContext } from 'node:test';
import { AssertionFailure } from '../../src/base/assert.ts';
import type { LogEvent } from '../../src/base/log-events.ts';
import { type LogFields, nullLogger } from '../../src/base/logger.ts';
import { describeError } from '../../src/base/printable.ts';
import { eventOf } from './logged-events.ts';

/** A summary of suppressed log lines is treated as the event that it summarizes. */
const SUPPRESSED_EVENT = /"suppressedEvent":"([^"]+)"/;
/** Matches exceptions that indicate a programming error, as printed by the logger or by Node. */
const PROGRAMMING_ERROR = /\b(TypeError|RangeError|ReferenceError)( \[\w+\])?: /;

/**
 * An event code, an event code with a pattern that the line must match, or a pattern alone. A bare pattern
 * suits assertion failures and injected faults such as ENOSPC, which many events may report.
 */
export type ExpectedError = LogEvent | RegExp | { readonly event: LogEvent; readonly matching: RegExp };

/** Descriptions of unexpected errors, keyed by the error object or by a unique key per log line. */
const unexpected = new Map<unknown, string>();
const expectedInFile: ExpectedError[] = [];
let expectedInTest: ExpectedError[] | null = null;
let runningTests = 0;
/** Benchmarks and chaos runs use the harness without the guard. */
let isInstalled = false;

/**
 * Declares error logs and assertion failures that a test provokes. Inside a test, the declaration lasts until
 * the next top-level test. At the top of a file, it covers the whole file.
 */
export function expectErrors(...expected: ExpectedError[]): void {
  (expectedInTest ?? expectedInFile).push(...expected);
}

/** Discards the declarations of the previous test file in this process. */
export function resetExpectedErrors(): void {
  expectedInFile.length = 0;
  expectedInTest = null;
  runningTests = 0;
}

/** Declares that the test itself provoked and caught this assertion failure. */
export function markExpected(error: unknown): void {
  unexpected.delete(error);
}

/** Every test logger must call this for every line. */
export function reportLog(level: string, message: string, fields: LogFields = {}): void {
  if (level !== 'error' && ![message, ...Object.values(fields)].some(isProgrammingError)) return;
  const details = Object.entries(fields).map(([name, value]) =>
    value instanceof Error ? `${name}=${value.stack}` : `${name}=${String(value)}`,
  );
  report({}, [`Error log: ${message}`, ...details].join(' '), fields['suppressedEvent'] ?? fields['event']);
}

/** Must be called for every output line of a broker process. */
export function reportOutputLine(processName: string, line: string): void {
  if (line.includes('"level":"error"') || line.includes('AssertionFailure') || PROGRAMMING_ERROR.test(line))
    report({}, `Error log of ${processName}: ${line}`, SUPPRESSED_EVENT.exec(line)?.[1] ?? eventOf(line));
}

export function installErrorGuard(): void {
  isInstalled = true;
  for (const level of ['debug', 'info', 'warn', 'error'] as const)
    nullLogger[level] = (message, fields) => reportLog(level, message, fields);
  observeAssertionFailures();
  let fileContext: TestContext | null = null;
  before((context) => {
    if ('after' in context) fileContext = context;
  });
  beforeEach(() => {
    // `after` hooks run in registration order. Register this check at the first test, so that it runs after
    // the file's own `after` hooks, which may stop brokers.
    fileContext?.after(checkErrors);
    fileContext = null;
    // Subtests share the declarations of their top-level test.
    if (runningTests++ === 0) expectedInTest = [];
  });
  afterEach(() => {
    runningTests--;
    checkErrors();
  });
}

function isProgrammingError(value: unknown): boolean {
  const text = value instanceof Error ? describeError(value) : value;
  return typeof text === 'string' && PROGRAMMING_ERROR.test(text);
}

function report(key: unknown, description: string, event?: unknown): void {
  const isExpected = [...expectedInFile, ...(expectedInTest ?? [])].some((expected) => {
    if (typeof expected === 'string') return expected === event;
    if (expected instanceof RegExp) return expected.test(description);
    return expected.event === event && expected.matching.test(description);
  });
  if (isInstalled && !isExpected) unexpected.set(key, description);
}

/** Fails if an unexpected error has been reported since the last check. */
export function checkErrors(): void {
  const descriptions = [...new Set(unexpected.values())];
  unexpected.clear();
  if (descriptions.length > 0)
    assert.fail(
      `Unexpected errors (declare provoked ones with expectErrors):\n${descriptions.slice(0, 10).join('\n')}`,
    );
}

/** Reports every `AssertionFailure` as it is constructed, unless `assert.throws` or `rejects` receives it. */
function observeAssertionFailures(): void {
  Object.setPrototypeOf(
    AssertionFailure,
    class extends Error {
      constructor(message: string) {
        super(message);
        report(this, `Assertion failure: ${this.stack}`);
      }
    },
  );
  const markAndRethrow = (error: unknown): never => {
    markExpected(error);
    throw error;
  };
  const { throws, rejects } = assert;
  assert.throws = (run: () => unknown, ...rest: unknown[]): void => {
    const wrapped = (): unknown => {
      try {
        return run();
      } catch (error) {
        return markAndRethrow(error);
      }
    };
    Reflect.apply(throws, assert, [wrapped, ...rest]);
  };
  assert.rejects = (run: Promise<unknown> | (() => Promise<unknown>), ...rest: unknown[]): Promise<void> => {
    const wrapped = () => (typeof run === 'function' ? run() : run).catch(markAndRethrow);
    return Reflect.apply(rejects, assert, [wrapped, ...rest]);
  };
}
