import { HttpListenError } from '../../base/broker-error.ts';
import { describeError, isOperationalError, printable } from '../../base/printable.ts';

/** CLI-specific hints appended to error messages, by error code. */
const HINTS: Readonly<Record<string, string>> = {
  LISTEN_FAILED: 'choose another address with --port, --host or listeners',
  DIRECTORY_NOT_FORMATTED: 'to initialize it, run "odradek format" or start a standalone node with --format',
  DIRECTORY_FORMATTED: 'use --ignore-formatted to skip directories that are already formatted',
  DIRECTORY_LOCKED: 'stop that broker, or use --data-dir to choose a different directory',
};

const MAX_LINE_LENGTH = 1000;

/**
 * Formats a fatal error for the user as one line, or one line per problem for an invalid configuration.
 * Unexpected errors also include the top stack frame.
 */
export function formatError(error: unknown): string[] {
  if (!(error instanceof Error)) return [errorLine(`unexpected error: ${String(error)}`)];
  if (!isOperationalError(error)) {
    const topFrame = error.stack?.split('\n').find((frame) => frame.startsWith('    at ')) ?? '';
    return [
      errorLine(`unexpected error, please report this as a bug: ${describeError(error)} ${topFrame.trim()}`),
    ];
  }
  const { code } = error as Error & { code: string };
  if (code === 'CONFIG_INVALID') return error.message.split('\n').map(errorLine);
  const hint = error instanceof HttpListenError ? error.hint : HINTS[code];
  return [errorLine(describeError(error) + (hint === undefined ? '' : `; ${hint}`))];
}

function errorLine(text: string): string {
  return `odradek: ${printable(text, MAX_LINE_LENGTH)}`;
}
