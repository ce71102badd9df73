import type { LogEvent } from './log-events.ts';
import { type LogLevel, LogLevels } from './log-levels.ts';
import { describeError, isOperationalError, printable } from './printable.ts';

export type { LogLevel };

/**
 * Structured fields of a log line. Values may come from clients, so the logger escapes and truncates them.
 */
export type LogFields = Record<string, unknown>;

/** Log fields that must include an event code. */
export type EventFields = LogFields & { readonly event: LogEvent };

/**
 * Writes one line per call. Messages are constant strings, and variable data is passed in `fields`. The
 * broker sets the `event` field of every line to a stable code (see docs/reference/log-events.md).
 */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /**
   * Returns a logger that adds `fields` to every line. Fields passed to an individual call take precedence.
   */
  child(fields: LogFields): Logger;
}

export interface LoggerOptions {
  /** Receives each formatted line, without a trailing newline. Must not throw. */
  readonly sink: (line: string) => void;
  /** Returns the wall-clock time in milliseconds since the Unix epoch. */
  readonly wallMs: () => number;
  /** `human` prints the time, level, message and key=value pairs; `json` prints one object per line. */
  readonly format: 'human' | 'json';
  /** Minimum level to log. Defaults to `info`. */
  readonly level?: LogLevel;
  /** Enables ANSI colors in the `human` format. Intended for terminals. */
  readonly color?: boolean;
}

/** In UTF-16 code units. Longer messages are truncated. */
const MAX_MESSAGE_LENGTH = 2000;
/**
 * Maximum length of a field value before escaping. Stack traces are limited by `MAX_MESSAGE_LENGTH` instead.
 */
export const MAX_FIELD_LENGTH = 400;
/** Maximum fields per line, not counting `event`; the rest are dropped. */
export const MAX_FIELDS = 32;

export function createLogger(options: LoggerOptions): Logger {
  const levels = new LogLevels(options.level ?? 'info');
  const format = options.format === 'json' ? jsonLine : options.color ? coloredLine : humanLine;
  const write: WriteLine = (level, message, inherited, fields) => {
    if (!levels.isEnabled(level, fields?.['event'])) return;
    options.sink(format(isoTime(options.wallMs()), level, message, flatten({ ...inherited, ...fields })));
  };
  return new LineLogger({}, write, levels);
}

/** Returns the levels of a logger from `createLogger` or one of its children, and null for any other. */
export function levelsOf(logger: Logger): LogLevels | null {
  return logger instanceof LineLogger ? logger.levels : null;
}

/** A logger that discards all messages. */
export const nullLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  child: () => nullLogger,
};

/**
 * Writes a log line. `fields` override the logger's `inherited` fields. They are passed separately so that
 * dropped lines do not pay for the merge.
 */
export type WriteLine = (
  level: LogLevel,
  message: string,
  inherited: LogFields,
  fields: LogFields | undefined,
) => void;

/** Adapts a `WriteLine` function to the `Logger` interface. */
export class LineLogger implements Logger {
  /** The levels that `write` applies, if any. */
  readonly levels: LogLevels | null;
  readonly #inherited: LogFields;
  readonly #write: WriteLine;

  /** @param inherited fields added to every line */
  constructor(inherited: LogFields, write: WriteLine, levels: LogLevels | null = null) {
    this.levels = levels;
    this.#inherited = inherited;
    this.#write = write;
  }

  debug(message: string, fields?: LogFields): void {
    this.#write('debug', message, this.#inherited, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#write('info', message, this.#inherited, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.#write('warn', message, this.#inherited, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.#write('error', message, this.#inherited, fields);
  }

  child(fields: LogFields): Logger {
    return new LineLogger({ ...this.#inherited, ...fields }, this.#write, this.levels);
  }
}

/** A field value reduced to a JSON primitive. */
type FlatValue = string | number | boolean | null;

/**
 * Escapes and truncates the fields, dropping undefined ones and those beyond `MAX_FIELDS`. An unexpected
 * error also gets a field with its stack trace.
 */
function flatten({ event, ...fields }: LogFields): [string, FlatValue][] {
  const out: [string, FlatValue][] = [];
  for (const [name, value] of Object.entries(fields)) {
    if (value === undefined) continue;
    if (out.length >= MAX_FIELDS) break;
    out.push([printable(name, 64), flatValue(value)]);
    if (value instanceof Error && !isOperationalError(value) && value.stack !== undefined) {
      out.push([`${printable(name, 64)}Stack`, printable(stackFrames(value.stack), MAX_MESSAGE_LENGTH)]);
    }
  }
  // The event comes last because scripts match a message together with its first field: `Ready connectTo=`.
  if (event !== undefined) out.push(['event', flatValue(event)]);
  return out;
}

function flatValue(value: unknown): FlatValue {
  if (value === null || typeof value === 'boolean') return value;
  if (typeof value === 'number') return Number.isFinite(value) ? value : String(value);
  return printable(describe(value), MAX_FIELD_LENGTH);
}

function describe(value: unknown): string {
  if (typeof value === 'string') return value;
  if (value instanceof Error) return describeError(value);
  if (Buffer.isBuffer(value)) return `${value.length} bytes`;
  if (typeof value === 'bigint' || typeof value === 'symbol') return String(value);
  if (typeof value === 'function') return '[function]';
  try {
    return (
      JSON.stringify(value, (_, inner: unknown) => (typeof inner === 'bigint' ? String(inner) : inner)) ?? ''
    );
  } catch {
    return '[unprintable]';
  }
}

/** Returns the frames of a stack trace without the error message, which is logged in a separate field. */
function stackFrames(stack: string): string {
  return stack
    .split('\n')
    .filter((line) => line.startsWith('    at '))
    .map((line) => line.trim())
    .join('\n');
}

/** Formats a time as ISO 8601 in UTC, or as a plain number if it is outside the range of `Date`. */
function isoTime(wallMs: number): string {
  return Math.abs(wallMs) <= 8.64e15 ? new Date(wallMs).toISOString() : String(wallMs);
}

type FlatFields = readonly [string, FlatValue][];

function humanLine(time: string, level: LogLevel, message: string, fields: FlatFields): string {
  let line = `${time} ${level.toUpperCase().padEnd(5)} ${printable(message, MAX_MESSAGE_LENGTH)}`;
  for (const [name, value] of fields) line += ` ${name}=${quoteIfNeeded(value)}`;
  return line;
}

const COLORS: Record<LogLevel, string> = {
  debug: '\x1b[2m',
  info: '\x1b[32m',
  warn: '\x1b[33m',
  error: '\x1b[31m',
};
const DIM = '\x1b[2m';
const RESET = '\x1b[0m';

function coloredLine(time: string, level: LogLevel, message: string, fields: FlatFields): string {
  const name = `${COLORS[level]}${level.toUpperCase().padEnd(5)}${RESET}`;
  let line = `${DIM}${time}${RESET} ${name} ${printable(message, MAX_MESSAGE_LENGTH)}`;
  for (const [field, value] of fields) line += ` ${DIM}${field}=${RESET}${quoteIfNeeded(value)}`;
  return line;
}

/** Quotes a string that is empty or contains whitespace, quotes or `=`. */
function quoteIfNeeded(value: FlatValue): string {
  if (typeof value !== 'string') return String(value);
  return /^[^\s"=]+$/.test(value) ? value : `"${value.replaceAll('"', '\\"')}"`;
}

/** Built-in keys of a JSON line. A field with a conflicting name gets a trailing underscore. */
const RESERVED_KEYS = new Set(['time', 'level', 'message']);

function jsonLine(time: string, level: LogLevel, message: string, fields: FlatFields): string {
  const line: Record<string, FlatValue> = { time, level, message: printable(message, MAX_MESSAGE_LENGTH) };
  for (const [name, value] of fields) line[RESERVED_KEYS.has(name) ? `${name}_` : name] = value;
  return JSON.stringify(line);
}
