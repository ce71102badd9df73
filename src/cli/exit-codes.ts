import { BrokerError } from '../base/broker-error.ts';

/** The command failed because of a runtime error or a bug. Details are written to standard error. */
export const EXIT_FAILURE = 1;
/** The command line or configuration is invalid. */
export const EXIT_USAGE = 2;
/**
 * A process terminated by a signal exits with this value plus the signal number, following the shell
 * convention.
 */
export const EXIT_SIGNAL_BASE = 128;

/** Error codes that indicate invalid user input. */
const USAGE_ERROR_CODES: ReadonlySet<string> = new Set(['USAGE', 'CONFIG_INVALID', 'CONFIG_UNREADABLE']);

export function exitCodeFor(error: unknown): number {
  return error instanceof BrokerError && USAGE_ERROR_CODES.has(error.code) ? EXIT_USAGE : EXIT_FAILURE;
}
