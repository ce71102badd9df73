import { uptimeMs } from '../../io/process/process.ts';
import { canShowStatus, showStatus } from '../../io/process/status-line.ts';

/** Commands that finish within this time show no progress. */
const INITIAL_DELAY_MS = 1000;
const UPDATE_INTERVAL_MS = 200;

let nextUpdateMs = INITIAL_DELAY_MS;

/**
 * Shows a status line such as `12000 records written`, replacing the previous one. Updates are rate-limited,
 * so this is cheap to call often. Does nothing if stderr is not a terminal or stdout is a pipe. The line is
 * cleared by any other output and on exit.
 * @param line printable text without a line terminator
 * @param options set `printing` if the command is writing records to stdout; progress is then shown only if
 * stdout is a file
 */
export function showProgress(line: string, options: { readonly printing?: boolean } = {}): void {
  const nowMs = uptimeMs();
  if (nowMs < nextUpdateMs) return;
  nextUpdateMs = nowMs + UPDATE_INTERVAL_MS;
  if (canShowStatus(options.printing ?? false)) showStatus(line);
}
