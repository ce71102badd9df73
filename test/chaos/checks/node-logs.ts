/** Finds failed assertions, and errors that no injected fault explains, in the output of Odradek's nodes. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { eventOf, isEvent } from '../../harness/logged-events.ts';
import type { Arena } from '../arena.ts';
import type { History } from '../history.ts';

/** The logger adds a stack to errors that are bugs; Node prints one when the process crashes. */
const BUG = /AssertionFailure|"\w+Stack":|^\s+at /;
const ERROR = /"level":"error"/;
/** What a node reports when it has lost contact with the quorum or has no in-sync replica to turn to. */
const isOutageEvent = isEvent('quorum.unavailable', 'controller.activation_failed', 'controller.offline');
/** The same for released versions without event codes, which run during a rolling upgrade. */
const OUTAGE_MESSAGE = /"message":"[^"]*(quorum|controller)/i;
/** Counts repeats of a line that has been checked. It may be written long after the fault. */
const REPEAT_SUMMARY = /"suppressed":\d/;
const MAX_SHOWN_CHARACTERS = 1_500;

/** What has happened to a node. */
export interface Circumstances {
  readonly hasBrokenStorage: boolean;
  /** It was faulty itself, or the quorum may have been lost. */
  readonly mayHaveLostQuorum: boolean;
}

/** A node without faults in a healthy cluster. */
export const HEALTHY: Circumstances = { hasBrokenStorage: false, mayHaveLostQuorum: false };

/** True if a log line is an anomaly. */
export function isUnexplained(line: string, { hasBrokenStorage, mayHaveLostQuorum }: Circumstances): boolean {
  if (BUG.test(line)) return true;
  if (!ERROR.test(line) || REPEAT_SUMMARY.test(line) || hasBrokenStorage) return false;
  const isOutage = eventOf(line) === undefined ? OUTAGE_MESSAGE.test(line) : isOutageEvent(line);
  return !(mayHaveLostQuorum && isOutage);
}

/** Follows the log files of all nodes. */
export class NodeLogs {
  readonly #arena: Arena;
  readonly #history: History;
  readonly #positions = new Map<number, number>();

  constructor(arena: Arena, history: History) {
    this.#arena = arena;
    this.#history = history;
  }

  /** Reports the first anomaly that each node has logged since the last call. */
  check(circumstancesOf: (id: number) => Circumstances = () => HEALTHY): void {
    if (this.#arena.plan.target === 'kafka') return;
    for (const id of this.#arena.ids) {
      const lines = this.#newLines(id).filter((line) => isUnexplained(line, circumstancesOf(id)));
      if (lines.length === 0) continue;
      const first = lines[0]?.slice(0, MAX_SHOWN_CHARACTERS);
      this.#history.report('every logged error has a cause', `node ${id}, ${lines.length} lines: ${first}`);
    }
  }

  #newLines(id: number): string[] {
    const position = this.#positions.get(id) ?? 0;
    const file = openSync(this.#arena.logFileOf(id), 'r');
    try {
      const bytes = Buffer.alloc(fstatSync(file).size - position);
      const end = bytes.subarray(0, readSync(file, bytes, { position })).lastIndexOf('\n') + 1;
      this.#positions.set(id, position + end);
      return bytes.toString('utf8', 0, end).split('\n');
    } finally {
      closeSync(file);
    }
  }
}
