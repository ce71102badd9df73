/** Finds log lines by event code, so that tests do not depend on the wording of messages. */
import type { LogEvent } from '../../src/base/log-events.ts';
import type { LogFields } from '../../src/base/logger.ts';

/** A line of output in JSON or human format, or a recorded call of a logger. */
export type AnyLogLine = string | { readonly fields: LogFields };

/** The logger writes `event` last. The human format may dim the name of the field. */
const EVENT_FIELD = /(?:"event":"|[ m]event=(?:\W\[0m)?)([a-z_]+\.[a-z_]+)(?:"\})?\s*$/;

/** The event code of a line; undefined for other output and for lines of versions that had no codes. */
export function eventOf(line: AnyLogLine): unknown {
  return typeof line === 'string' ? EVENT_FIELD.exec(line)?.[1] : line.fields['event'];
}

/** A predicate for lines that have one of the given codes. */
export function isEvent(...events: readonly LogEvent[]): (line: AnyLogLine) => boolean {
  return (line) => events.some((event) => event === eventOf(line));
}
