/** Scans the output of Odradek nodes for failed assertions and for errors that no injected fault explains. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { eventOf, isEvent } from '../../harness/logged-events.ts';
import type { Testbed } from '../testbed.ts';
import type { History } from '../history.ts';

/**
 * Matches a failed assertion or a stack trace. The logger adds a stack only to errors that are bugs, and Node
 * prints one when the process crashes.
 */
const BUG = /AssertionFailure|"\w+Stack":|^\s+at /;
const ERROR = /"level":"error"/;
/** Events logged when a node loses contact with the quorum or a partition has no in-sync replica to elect. */
const isOutageEvent = isEvent('quorum.unavailable', 'controller.load_failed', 'controller.offline');
/** Matches the same errors in releases that predate event codes, which run during a rolling upgrade. */
const OUTAGE_MESSAGE = /"message":"[^"]*(quorum|controller)/i;
/**
 * Matches the logger's summary of suppressed repeats. Their first occurrence was already checked, and the
 * summary may be logged long after the fault.
 */
const REPEAT_SUMMARY = /"suppressed":\d/;
const MAX_SHOWN_CHARACTERS = 1_500;

/** The faults that may explain a node's errors. */
export interface FaultContext {
  readonly hasBrokenStorage: boolean;
  readonly hasKilledWorker?: boolean;
  /** The node itself was faulty, or the quorum may have been lost. */
  readonly mayHaveLostQuorum: boolean;
}

/** A node without faults in a healthy cluster. */
export const HEALTHY: FaultContext = { hasBrokenStorage: false, mayHaveLostQuorum: false };

/** Whether a log line shows a bug, or an error that the injected faults do not explain. */
export function isUnexplained(
  line: string,
  { hasBrokenStorage, hasKilledWorker, mayHaveLostQuorum }: FaultContext,
): boolean {
  if (BUG.test(line)) return true;
  if (!ERROR.test(line) || REPEAT_SUMMARY.test(line) || hasBrokenStorage) return false;
  if (eventOf(line) === 'worker.exited') return !(hasKilledWorker && line.includes('killed by SIGKILL'));
  const isOutage = eventOf(line) === undefined ? OUTAGE_MESSAGE.test(line) : isOutageEvent(line);
  return !(mayHaveLostQuorum && isOutage);
}

/** Tails the log files of all nodes. */
export class NodeLogs {
  readonly #testbed: Testbed;
  readonly #history: History;
  readonly #positions = new Map<number, number>();

  constructor(testbed: Testbed, history: History) {
    this.#testbed = testbed;
    this.#history = history;
  }

  /**
   * For each node that has logged unexplained lines since the last call, reports their number and the first
   * one.
   */
  check(contextOf: (id: number) => FaultContext = () => HEALTHY): void {
    // The patterns match only Odradek's log format.
    if (this.#testbed.plan.target === 'kafka') return;
    for (const id of this.#testbed.ids) {
      const lines = this.#newLines(id).filter((line) => isUnexplained(line, contextOf(id)));
      if (lines.length === 0) continue;
      const first = lines[0]?.slice(0, MAX_SHOWN_CHARACTERS);
      this.#history.report('every logged error has a cause', `node ${id}, ${lines.length} lines: ${first}`);
    }
  }

  #newLines(id: number): string[] {
    const position = this.#positions.get(id) ?? 0;
    const file = openSync(this.#testbed.logFileOf(id), 'r');
    try {
      const bytes = Buffer.alloc(fstatSync(file).size - position);
      // Leave an incomplete last line for the next call.
      const completeBytes = bytes.subarray(0, readSync(file, bytes, { position })).lastIndexOf('\n') + 1;
      this.#positions.set(id, position + completeBytes);
      return bytes.toString('utf8', 0, completeBytes).split('\n');
    } finally {
      closeSync(file);
    }
  }
}
