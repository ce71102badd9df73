import { printable } from '../../base/printable.ts';
import { isBlocker } from '../../mirroring/catalog/problems.ts';
import type { OffsetRange } from '../../protocol/mirrors/mirror-state.ts';
import type { MirrorProblem } from '../../protocol/mirrors/mirror-status.ts';
import { formatDuration } from '../transactions/time-format.ts';

const MAX_LINE_LENGTH = 2000;

/** Truncates the lines, which may quote the source. */
export function printLines(write: (line: string) => void, lines: Iterable<string>): void {
  for (const line of lines) write(printable(line, MAX_LINE_LENGTH));
}

/** Lists the blockers first. */
export function problemLines(problems: readonly MirrorProblem[]): string[] {
  return problems
    .toSorted((a, b) => Number(isBlocker(b)) - Number(isBlocker(a)))
    .map(({ severity, code, topic, message }) => {
      const subject = topic === null || message.includes(topic) ? '' : `${topic}: `;
      return `${severity} (${code}): ${subject}${message}`;
    });
}

export function formatAge(timeMs: number | null | undefined, nowMs: number): string {
  return timeMs === null || timeMs === undefined || timeMs < 0
    ? 'unknown'
    : `${formatDuration(nowMs - timeMs)} ago`;
}

export function formatRange({ startOffset, endOffset }: OffsetRange): string {
  return endOffset === startOffset + 1
    ? `offset ${startOffset}`
    : `offsets ${startOffset} to ${endOffset - 1}`;
}

/** A sum that would be partial is null. */
export function sumOf(values: readonly (number | null)[]): number | null {
  return values.includes(null) ? null : values.reduce((sum: number, value) => sum + (value ?? 0), 0);
}
