/**
 * Characters that could split a log line, control a terminal or reorder displayed text: control characters,
 * format characters (bidirectional and zero-width marks), line and paragraph separators, and lone surrogates.
 */
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

/** The same, except for line ends, tabs, and the joiners that emoji and some scripts need. */
const TERMINAL_CONTROLS = /(?![\t\n]|\r\n|\p{Join_Control})[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/**
 * Makes untrusted text safe for a log line or terminal. Truncates it to `maxLength` UTF-16 code units,
 * escapes unprintable characters (`\n`, `\u001b`), and appends the number of code units dropped.
 */
export function printable(text: string, maxLength: number): string {
  const truncated = text.length > maxLength ? text.slice(0, maxLength) : text;
  const escaped = truncated.replace(UNPRINTABLE, escapeCharacter);
  return truncated === text ? escaped : `${escaped}…(+${text.length - maxLength})`;
}

/**
 * Escapes what could control a terminal, and keeps the layout. The escapes are JSON's, so serialized JSON
 * keeps its value.
 */
export function escapeControls(text: string): string {
  return text.replace(TERMINAL_CONTROLS, escapeCharacter);
}

function escapeCharacter(character: string): string {
  const escapeUnit = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return SHORT_ESCAPES[character] ?? character.split('').map(escapeUnit).join('');
}

/**
 * Whether the error has a system code (`EIO`) or a broker code (`CONFIG_INVALID`) and is therefore fully
 * described by its message. Any other error is treated as a bug and needs a stack trace. That includes Node's
 * `ERR_…` codes, which usually indicate API misuse.
 */
export function isOperationalError(error: Error): boolean {
  const code: unknown = (error as { code?: unknown }).code;
  return typeof code === 'string' && !code.startsWith('ERR_');
}

const MAX_CAUSE_DEPTH = 4;

/**
 * Formats an error and its causes, skipping causes that the message already includes. Unexpected errors are
 * prefixed with their class name. The result is not escaped.
 */
export function describeError(error: Error): string {
  let text = '';
  let current: unknown = error;
  for (let depth = 0; depth < MAX_CAUSE_DEPTH && current instanceof Error; depth++) {
    const description = isOperationalError(current) ? current.message : `${current.name}: ${current.message}`;
    if (depth === 0) text = description;
    else if (!text.includes(description)) text += ` (because ${description})`;
    current = current.cause;
  }
  return text;
}
