/** A view that fills the terminal and is redrawn in place. */
import { escapeControls } from '../../base/printable.ts';

/** Switch to the alternate screen, hide the cursor and disable line wrapping; and the reverse. */
const ENTER = '\x1b[?1049h\x1b[?25l\x1b[?7l';
const LEAVE = '\x1b[?7h\x1b[?25h\x1b[?1049l';
const HOME = '\x1b[H';
const ERASE_LINE = '\x1b[2K';
const ERASE_BELOW = '\x1b[J';
/** In raw mode, Ctrl+C arrives as this key instead of as a signal. */
export const INTERRUPT_KEY = '\x03';

export interface ScreenSize {
  readonly columns: number;
  readonly rows: number;
}

export interface FullScreen {
  redraw(): void;
  /** Restores the terminal, which also happens when the process exits. */
  close(): void;
}

export function supportsFullScreen(): boolean {
  return process.stdout.isTTY === true && process.env['TERM'] !== 'dumb';
}

/** @param render returns the lines, which are escaped and clipped to the screen */
export function openFullScreen(
  render: (size: ScreenSize) => string[],
  onKey: (key: string) => void,
): FullScreen {
  const { stdin, stdout } = process;
  const redraw = (): void => {
    // The last row stays empty, so that the final newline does not scroll.
    const size = { columns: stdout.columns || 80, rows: (stdout.rows || 24) - 1 };
    const lines = render(size)
      .slice(0, size.rows)
      .map((line) => escapeControls(line.replaceAll('\n', ' ')));
    stdout.write(
      HOME + lines.map((line) => `${ERASE_LINE}${line.slice(0, size.columns)}\n`).join('') + ERASE_BELOW,
    );
  };
  const onData = (data: Buffer): void => {
    for (const key of data.toString()) onKey(key);
  };
  const close = (): void => {
    process.off('exit', close);
    stdout.off('resize', redraw).write(LEAVE);
    if (stdin.isTTY) stdin.off('data', onData).setRawMode(false).pause();
  };
  const onHangUp = (): void => onKey(INTERRUPT_KEY);
  process.on('exit', close);
  stdout.on('error', onHangUp).on('resize', redraw).write(ENTER);
  if (stdin.isTTY) stdin.on('error', onHangUp).setRawMode(true).on('data', onData);
  return { redraw, close };
}
