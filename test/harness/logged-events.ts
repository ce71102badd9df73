/** Finds log lines by event code, so that tests do not depend on the wording of messages. */
import type { LogEvent } from '../../src/base/log-events.ts';
import type { LogFields } from '../../src/base/logger.ts';

/** An output line in JSON or human format, or a recorded logger call. */
export type AnyLogLine = string | { readonly fields: LogFields };

// The logger writes the event code last. In the human format, color codes may surround the field name.
const JSON_EVENT = /"event":"([a-z_.]+)"\}\s*$/;
const HUMAN_EVENT = /[ m]event=(?:\W\[0m)?([a-z_.]+)\s*$/;

/** Returns the line's event code, or undefined for other output and for releases without event codes. */
export function eventOf(line: AnyLogLine): unknown {
  return typeof line === 'string'
    ? (JSON_EVENT.exec(line) ?? HUMAN_EVENT.exec(line))?.[1]
    : line.fields['event'];
}

/** Returns a predicate that matches lines with any of the given codes. */
export function isEvent(...events: readonly LogEvent[]): (line: AnyLogLine) => boolean {
  return (line) => events.some((event) => event === eventOf(line));
}
