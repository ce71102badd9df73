/**
 * A progress line at the bottom of stderr that is updated in place. It is erased before any other output is
 * written.
 */
import { fstatSync } from 'node:fs';
import { escapeControls } from '../../base/printable.ts';

/** Moves the cursor to the start of the line and erases it. */
const ERASE = '\r\x1b[K';
const STDOUT = 1;

let shown = false;

/**
 * Replaces the status line, truncated to the terminal width. Only call this if `canShowStatus` returns true.
 */
export function showStatus(line: string): void {
  const columns = process.stderr.columns || 80;
  shown = true;
  process.stderr.write(ERASE + escapeControls(line).slice(0, columns - 1));
}

/** Erases the status line, if any. */
export function clearStatus(): void {
  if (!shown) return;
  shown = false;
  process.stderr.write(ERASE);
}

/**
 * Whether a status line can be shown without garbling other output: stderr is a capable terminal, and stdout
 * is not piped to another program that might write to the same terminal.
 * @param writesToStdout whether the command also writes to stdout, which then must not be a terminal
 */
export function canShowStatus(writesToStdout: boolean): boolean {
  const { stdout, stderr, env } = process;
  if (stderr.isTTY !== true || env['TERM'] === 'dumb') return false;
  if (stdout.isTTY === true) return !writesToStdout;
  const output = fstatSync(STDOUT, { throwIfNoEntry: false });
  return output !== undefined && !output.isFIFO() && !output.isSocket();
}
