import type { Command } from 'commander';
import { BrokerError } from '../base/broker-error.ts';

/** Options that every command towards a cluster has. */
export interface ConnectionFlags {
  readonly bootstrapServer?: readonly string[];
  /** Controllers, instead of brokers; only of commands that they answer. */
  readonly bootstrapController?: readonly string[];
  /** Name of a profile. */
  readonly profile?: string;
  /** File with properties of Apache Kafka's clients. */
  readonly commandConfig?: string;
  /** As typed. */
  readonly timeout: string;
  readonly json?: boolean;
}

/** Option of commands that destroy something. */
export interface ConfirmationFlags {
  readonly yes?: boolean;
}

const DEFAULT_PORT = 9092;
const DEFAULT_CONTROLLER_PORT = 9093;
/** Where a broker without settings is. */
export const DEFAULT_ADDRESS = `127.0.0.1:${DEFAULT_PORT}`;
const MAX_TIMEOUT_MS = 2_147_483_647;

/** Adds the options of `ConnectionFlags`. */
export function withConnection(command: Command): Command {
  return command
    .option(
      '-b, --bootstrap-server <host:port>',
      `brokers to ask first, with commas or repeated (default: the profile's, or ${DEFAULT_ADDRESS})`,
      collected,
    )
    .option('--profile <name>', 'a profile other than the one in use; see odradek profile')
    .option('--command-config <file>', "properties of Apache Kafka's clients, instead of a profile")
    .option('--timeout <duration>', 'how long something is tried, such as 500ms, 30s or 2m', '30s')
    .option('--json', 'print JSON, for programs');
}

/** Adds the options of `ConnectionFlags` with that for controllers. */
export function withControllers(command: Command): Command {
  return withConnection(command).option(
    '--bootstrap-controller <host:port>',
    'controllers to ask, instead of brokers; with commas or repeated',
    collected,
  );
}

/** Adds the option of `ConfirmationFlags`. */
export function withConfirmation(command: Command): Command {
  return command.option('-y, --yes', 'do not ask');
}

/** For options that may be repeated. */
export function collected(value: string, former: readonly string[] | undefined): readonly string[] {
  return [...(former ?? []), value];
}

/** For comma-separated options that may be repeated. */
export function joined(value: string, former: string | undefined): string {
  return former === undefined ? value : `${former},${value}`;
}

/** The command line was wrong, in a way that the parser of options does not know. Exits with `EXIT_USAGE`. */
export class UsageError extends BrokerError {
  override readonly name = 'UsageError';

  /** @param message what is wrong and what would be right. */
  constructor(message: string) {
    super('USAGE', message);
  }
}

/** Addresses of `--bootstrap-controller`. @throws UsageError */
export function parseControllers(texts: readonly string[]): string[] {
  return parseAddresses('--bootstrap-controller', texts, DEFAULT_CONTROLLER_PORT);
}

/**
 * Addresses, with commas or each in a text of its own; a missing port is Kafka's own.
 * @param origin where they stand, for messages.
 * @throws UsageError
 */
export function parseAddresses(
  origin: string,
  texts: readonly string[],
  defaultPort = DEFAULT_PORT,
): string[] {
  const given = texts.flatMap((text) => text.split(',')).map((text) => text.trim());
  return given
    .filter((text) => text !== '')
    .map((text) => {
      const address = /^(\[[^\]]+\]|[^:[\]]+)$/.test(text) ? `${text}:${defaultPort}` : text;
      const port = Number(/^(?:\[[^\]]+\]|[^:[\]]+):(\d{1,5})$/.exec(address)?.[1]);
      if (port >= 1 && port <= 65_535) return address;
      throw new UsageError(`${origin} ${text} is not an address: write host:port`);
    });
}

const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** A duration such as `500ms`, `30s`, `2m`, `1h`, `7d` in ms. @throws UsageError */
export function durationMs(option: string, text: string): number {
  const match = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(text);
  const value = Math.round(Number(match?.[1]) * (UNITS_MS[match?.[2] ?? ''] ?? Number.NaN));
  if (Number.isSafeInteger(value)) return value;
  throw new UsageError(`${option} ${text} is not a duration: write 500ms, 30s, 2m, 1h or 7d`);
}

/** The deadline of `--timeout` in ms. @throws UsageError */
export function timeoutMsOf(flags: ConnectionFlags): number {
  const timeoutMs = durationMs('--timeout', flags.timeout);
  if (timeoutMs >= 1 && timeoutMs <= MAX_TIMEOUT_MS) return timeoutMs;
  throw new UsageError(`--timeout ${flags.timeout} is not between 1ms and 24d`);
}

/** A whole number in `[least, most]`. @throws UsageError */
export function wholeNumber(option: string, text: string, least = 0, most = 2_147_483_647): number {
  const value = Number(text);
  if (/^-?\d+$/.test(text) && Number.isSafeInteger(value) && value >= least && value <= most) return value;
  throw new UsageError(`${option} ${text} is not a whole number from ${least} to ${most}`);
}

/** `name=value` of a repeated option as a record. @throws UsageError */
export function settingsOf(option: string, texts: readonly string[]): Record<string, string> {
  const settings: Record<string, string> = {};
  for (const text of texts) {
    const at = text.indexOf('=');
    if (at < 1) throw new UsageError(`${option} ${text} has no value: write ${option} name=value`);
    settings[text.slice(0, at).trim()] = text.slice(at + 1).trim();
  }
  return settings;
}
