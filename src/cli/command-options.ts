import type { Command } from 'commander';
import { parseAddress } from '../base/address.ts';
import { BrokerError } from '../base/broker-error.ts';
import { describeRefusal } from '../base/refusal.ts';
import { parseDurationMs } from '../base/time.ts';
import { formatAddress } from '../config/endpoints.ts';

/** Options shared by all commands that connect to a cluster. */
export interface ConnectionFlags {
  readonly bootstrapServer?: readonly string[];
  /** Connects to controllers instead of brokers. Available only on commands that controllers support. */
  readonly bootstrapController?: readonly string[];
  readonly profile?: string;
  /** Path of a Kafka client properties file. */
  readonly commandConfig?: string;
  /** The `name=value` pairs of `-X`. */
  readonly property?: readonly string[];
  /** Unparsed duration, such as `30s`. */
  readonly timeout: string;
  readonly json?: boolean;
  /** Retries the initial connection until the timeout. Set by the command, not by an option. */
  readonly waitsForBroker?: boolean;
  /** Set by Kafka's console clients from `client.id`. */
  readonly clientId?: string | undefined;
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
      '-X, --property <name=value>',
      'set a client property, e.g. security.protocol=SSL (repeatable)',
      collectValues,
    )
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

export interface ForceFlags {
  readonly force?: boolean;
}

/** Unlike `--yes`, which only answers a prompt, this option overrides a refusal. */
export function withForceOption(command: Command): Command {
  return command.option('--force', 'apply a change that is refused as unsafe');
}

/**
 * @param reasons sentences that predict harm
 * @throws BrokerError `UNSAFE_CHANGE` if there is a reason, unless `--force` is set
 */
export function refuseUnlessForced(reasons: readonly string[], { force }: ForceFlags): void {
  if (reasons.length > 0 && force !== true)
    throw new BrokerError('UNSAFE_CHANGE', describeRefusal(reasons, '--force'));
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
      const address = parseAddress(text, defaultPort);
      if (address !== null) return formatAddress(address);
      throw new UsageError(`invalid address "${text}" in ${origin}: expected host:port`);
    });
}

/**
 * Converts a size such as `10MB` (powers of 1000) or `1.5GiB` (powers of 1024) to bytes.
 * @returns null if `text` is not a number followed by a unit
 */
function sizeToBytes(text: string): number | null {
  const match = /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i?)b?|b)$/i.exec(text);
  if (match === null) return null;
  const [, number, prefix = ' ', binary] = match;
  const bytes = Math.round(Number(number) * (binary ? 1024 : 1000) ** ' kmgt'.indexOf(prefix.toLowerCase()));
  return Number.isSafeInteger(bytes) ? bytes : null;
}

/**
 * Parses a number of bytes, with an optional unit.
 * @throws UsageError
 */
export function parseBytes(option: string, text: string, min: number): number {
  const bytes = /^\d+$/.test(text) ? Number(text) : sizeToBytes(text);
  if (bytes !== null && Number.isSafeInteger(bytes) && bytes >= min) return bytes;
  throw new UsageError(
    `invalid ${option} "${text}": expected an integer from ${min}, or a size such as 10MB or 1GiB`,
  );
}

/**
 * Converts a config value with a unit, such as `retention.ms=7d` or `segment.bytes=10MB`, to a plain number.
 * Returns any other value unchanged.
 */
export function expandUnits(name: string, value: string): string {
  if (name.endsWith('.ms') && /^[\d.]+(ms|s|m|h|d)$/.test(value)) return String(parseDurationMs(name, value));
  const isSize = /\.bytes$|_byte_rate$|\.throttled\.rate$|\.bytes\.per\.second$/.test(name);
  return isSize ? String(sizeToBytes(value) ?? value) : value;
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
    // The text may be a password.
    if (separator < 1) throw new UsageError(`invalid ${option}: expected name=value`);
    settings[text.slice(0, separator).trim()] = text.slice(separator + 1).trim();
  }
  return settings;
}

/** @throws UsageError */
export function parseChoice<T>(option: string, text: string, choices: Readonly<Record<string, T>>): T {
  const value = Object.hasOwn(choices, text) ? choices[text] : undefined;
  if (value !== undefined) return value;
  throw new UsageError(`invalid ${option} "${text}": expected one of ${Object.keys(choices).join(', ')}`);
}
