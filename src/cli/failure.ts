import { describeError, isOperatingError, printable } from '../base/printable.ts';

/** CLI-specific hints appended to error messages, by error code. */
const ADVICE: Readonly<Record<string, string>> = {
  LISTEN_FAILED: 'use --port to choose a different port',
  DIRECTORY_NOT_FORMATTED: 'run "odradek format", or start a standalone node with --format',
  DIRECTORY_FORMATTED: 'use --ignore-formatted to skip directories that are already formatted',
  CONNECT_FAILED: 'use --bootstrap-server to connect to a different broker',
  DIRECTORY_LOCKED: 'use --data-dir to choose a different directory',
};

const MAX_LINE_LENGTH = 1000;

/**
 * Formats a fatal error for the user as one line, or one line per problem for an invalid configuration.
 * Unexpected errors also include the top stack frame.
 */
export function failureLines(error: unknown): string[] {
  if (!(error instanceof Error)) return [line(`unexpected error: ${String(error)}`)];
  if (!isOperatingError(error)) {
    const place = error.stack?.split('\n').find((frame) => frame.startsWith('    at ')) ?? '';
    return [line(`unexpected error, please report this as a bug: ${describeError(error)} ${place.trim()}`)];
  }
  const { code } = error as Error & { code: string };
  if (code === 'CONFIG_INVALID') return error.message.split('\n').map(line);
  const advice = ADVICE[code];
  return [line(describeError(error) + (advice === undefined ? '' : `; ${advice}`))];
}

function line(text: string): string {
  return `odradek: ${printable(text, MAX_LINE_LENGTH)}`;
}
