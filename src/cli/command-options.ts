import type { Command } from 'commander';
import { BrokerError } from '../base/broker-error.ts';

/** Options shared by all commands that connect to a cluster. */
export interface ConnectionFlags {
  readonly bootstrapServer?: readonly string[];
  /** Connects to controllers instead of brokers. Available only on commands that controllers support. */
  readonly bootstrapController?: readonly string[];
  readonly profile?: string;
  /** Path of a Kafka client properties file. */
  readonly commandConfig?: string;
  /** Unparsed duration, such as `30s`. */
  readonly timeout: string;
  readonly json?: boolean;
}

/** Options of destructive commands. */
export interface ConfirmationFlags {
  readonly yes?: boolean;
}

const DEFAULT_PORT = 9092;
const DEFAULT_CONTROLLER_PORT = 9093;
/** Address of a broker started with the default settings. */
export const DEFAULT_ADDRESS = `127.0.0.1:${DEFAULT_PORT}`;
/** The protocol encodes timeouts as int32, which allows about 24 days. */
const MAX_TIMEOUT_MS = 2_147_483_647;

/** Adds the options in `ConnectionFlags`, except `--bootstrap-controller`. */
export function withConnectionOptions(command: Command, jsonHelp = 'print output as JSON'): Command {
  return command
    .option(
      '-b, --bootstrap-server <host:port>',
      'brokers to connect to, comma-separated or repeated (default: from the profile, or ' +
        `${DEFAULT_ADDRESS})`,
      collectValues,
    )
    .option(
      '--profile <name>',
      'connection profile to use instead of the current one (see "odradek profile")',
    )
    .option('--command-config <file>', 'Kafka client properties file to use instead of a profile')
    .option(
      '--timeout <duration>',
      'maximum time to wait for an operation, including retries, e.g. 500ms, 30s or 2m',
      '30s',
    )
    .option('--json', jsonHelp);
}

/** Adds all options in `ConnectionFlags`, including `--bootstrap-controller`. */
export function withControllerOptions(command: Command): Command {
  return withConnectionOptions(command).option(
    '--bootstrap-controller <host:port>',
    'controllers to connect to instead of brokers, comma-separated or repeated',
    collectValues,
  );
}

export function withConfirmationOption(command: Command): Command {
  return command.option('-y, --yes', 'skip the confirmation prompt');
}

/** Option parser that collects the values of a repeatable option. */
export function collectValues(value: string, previous: readonly string[] | undefined): readonly string[] {
  return [...(previous ?? []), value];
}

/** Option parser that joins the values of a repeatable option with commas. */
export function joinValues(value: string, previous: string | undefined): string {
  return previous === undefined ? value : `${previous},${value}`;
}

/** A command-line error that Commander cannot detect itself. The process exits with `EXIT_USAGE`. */
export class UsageError extends BrokerError {
  override readonly name = 'UsageError';

  /** @param message states what is wrong and what is expected */
  constructor(message: string) {
    super('USAGE', message);
  }
}

/**
 * Parses the values of `--bootstrap-controller`.
 * @throws UsageError
 */
export function parseControllerAddresses(values: readonly string[]): string[] {
  return parseAddresses('--bootstrap-controller', values, DEFAULT_CONTROLLER_PORT);
}

/**
 * Parses addresses. Each value may be a comma-separated list, and the port is optional.
 * @param origin the option or file that the values came from, for error messages
 * @throws UsageError
 */
export function parseAddresses(
  origin: string,
  values: readonly string[],
  defaultPort = DEFAULT_PORT,
): string[] {
  const entries = values.flatMap((text) => text.split(',')).map((text) => text.trim());
  return entries
    .filter((text) => text !== '')
    .map((text) => {
      // The host is either a bracketed IPv6 address or a name without colons.
      const address = /^(\[[^\]]+\]|[^:[\]]+)$/.test(text) ? `${text}:${defaultPort}` : text;
      const port = Number(/^(?:\[[^\]]+\]|[^:[\]]+):(\d{1,5})$/.exec(address)?.[1]);
      if (port >= 1 && port <= 65_535) return address;
      throw new UsageError(`invalid address "${text}" in ${origin}: expected host:port`);
    });
}

const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/**
 * Parses a duration such as `500ms`, `30s`, `2m`, `1h` or `7d` into milliseconds.
 * @throws UsageError
 */
export function parseDurationMs(option: string, text: string): number {
  const match = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(text);
  const value = Math.round(Number(match?.[1]) * (UNITS_MS[match?.[2] ?? ''] ?? Number.NaN));
  if (Number.isSafeInteger(value)) return value;
  throw new UsageError(`invalid ${option} "${text}": expected a duration such as 500ms, 30s, 2m, 1h or 7d`);
}

/**
 * Parses `--timeout` into milliseconds.
 * @throws UsageError
 */
export function parseTimeoutMs(flags: ConnectionFlags): number {
  const timeoutMs = parseDurationMs('--timeout', flags.timeout);
  if (timeoutMs >= 1 && timeoutMs <= MAX_TIMEOUT_MS) return timeoutMs;
  throw new UsageError(`invalid --timeout "${flags.timeout}": must be between 1ms and 24d`);
}

/**
 * Parses an integer in the inclusive range `[min, max]`.
 * @throws UsageError
 */
export function parseInteger(option: string, text: string, min = 0, max = 2_147_483_647): number {
  const value = Number(text);
  if (/^-?\d+$/.test(text) && Number.isSafeInteger(value) && value >= min && value <= max) return value;
  throw new UsageError(`invalid ${option} "${text}": expected an integer from ${min} to ${max}`);
}

/**
 * Parses the `name=value` pairs of a repeatable option.
 * @throws UsageError
 */
export function parseKeyValuePairs(option: string, values: readonly string[]): Record<string, string> {
  const settings: Record<string, string> = {};
  for (const text of values) {
    const separator = text.indexOf('=');
    if (separator < 1) throw new UsageError(`invalid ${option} "${text}": expected name=value`);
    settings[text.slice(0, separator).trim()] = text.slice(separator + 1).trim();
  }
  return settings;
}
