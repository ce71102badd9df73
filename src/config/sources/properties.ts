/**
 * Reads and writes the `java.util.Properties` format. An entry is `key=value`, `key:value` or `key value`,
 * and `#` or `!` starts a comment line. A backslash starts an escape (`\t`, `\n`, `\r`, `\f`, `\uXXXX`) or,
 * at the end of a line, continues the entry on the next line, whose leading whitespace is ignored.
 */
import { BrokerError } from '../../base/broker-error.ts';

/** One entry. A file may contain the same key more than once. */
export interface Property {
  readonly key: string;
  /** Trailing whitespace is preserved. */
  readonly value: string;
  /** The 1-based line on which the entry starts. */
  readonly line: number;
}

/**
 * Returns the entries in file order.
 * @param refused the characters before which a backslash is an error unless it starts an escape. Java
 * silently drops it, which changes a path such as `C:\keys` or a pattern such as `\d+`.
 * @throws BrokerError `CONFIG_INVALID` for a malformed escape, naming `source` and the line
 */
export function parseProperties(text: string, source: string, refused = /[a-z\d]/i): Property[] {
  return logicalLines(text).map(({ content, line }) => {
    const separator = findSeparator(content);
    const fail = (problem: string) => {
      throw new BrokerError('CONFIG_INVALID', `${source}, line ${line}: ${problem}`);
    };
    const key = unescape(content.slice(0, separator.start), refused, fail);
    return { key, value: unescape(content.slice(separator.end), refused, fail), line };
  });
}

/**
 * Formats one entry per line so that both `parseProperties` and Java read it back unchanged. Non-ASCII
 * characters are escaped.
 */
export function formatProperties(entries: Iterable<readonly [string, string]>): string {
  let text = '';
  for (const [key, value] of entries) text += `${escape(key, true)}=${escape(value, false)}\n`;
  return text;
}

interface LogicalLine {
  readonly content: string;
  readonly line: number;
}

/** Whitespace in the properties format, which excludes line terminators. */
const isBlank = (character: string | undefined) =>
  character === ' ' || character === '\t' || character === '\f';

/**
 * Joins continued lines and drops comments and leading whitespace. A line with only a backslash adds nothing,
 * so the next line is treated as the start of an entry and may be a comment. Unlike in Java, such a line at
 * the end of the input does not produce an entry with an empty key.
 */
function logicalLines(text: string): LogicalLine[] {
  const lines: LogicalLine[] = [];
  let content = '';
  let line = 0;
  // The extra newline ends an entry whose last line has a continuation.
  for (const [i, physicalLine] of `${text}\n`.split(/\r\n|\n|\r/).entries()) {
    const part = trimStart(physicalLine);
    if (content === '') {
      if (part.startsWith('#') || part.startsWith('!')) continue;
      line = i + 1;
    }
    content += part;
    if (hasContinuation(content)) {
      content = content.slice(0, -1);
    } else {
      if (content !== '') lines.push({ content, line });
      content = '';
    }
  }
  return lines;
}

function trimStart(text: string): string {
  let start = 0;
  while (isBlank(text[start])) start++;
  return text.slice(start);
}

/** Whether the line ends with an unescaped backslash. */
function hasContinuation(content: string): boolean {
  let backslashes = 0;
  while (content[content.length - 1 - backslashes] === '\\') backslashes++;
  return backslashes % 2 === 1;
}

/** Finds the separator between key and value: at most one `=` or `:`, with optional whitespace around it. */
function findSeparator(content: string): { start: number; end: number } {
  let start = 0;
  for (; start < content.length; start++) {
    const character = content[start];
    if (character === '\\') start++;
    else if (character === '=' || character === ':' || isBlank(character)) break;
  }
  let end = start;
  while (isBlank(content[end])) end++;
  if (content[end] === '=' || content[end] === ':') {
    end++;
    while (isBlank(content[end])) end++;
  }
  return { start, end };
}

const CONTROL_CHARACTERS: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' };

function unescape(text: string, refused: RegExp, fail: (problem: string) => never): string {
  if (!text.includes('\\')) return text;
  let out = '';
  for (let i = 0; i < text.length; i++) {
    const character = text[i] ?? '';
    if (character !== '\\') {
      out += character;
      continue;
    }
    const next = text[++i] ?? '';
    if (next !== 'u') {
      if (CONTROL_CHARACTERS[next] === undefined && refused.test(next))
        fail('a single backslash would be dropped; write \\\\ for a backslash, or remove it');
      out += CONTROL_CHARACTERS[next] ?? next;
      continue;
    }
    const digits = text.slice(i + 1, i + 5);
    if (!/^[\da-fA-F]{4}$/.test(digits)) fail('\\u must be followed by four hexadecimal digits');
    out += String.fromCharCode(Number.parseInt(digits, 16));
    i += 4;
  }
  return out;
}

/** Escapes special characters. Spaces are escaped everywhere in a key, but only at the start of a value. */
function escape(text: string, isKey: boolean): string {
  let out = '';
  for (let i = 0; i < text.length; i++) {
    const character = text[i] ?? '';
    const code = text.charCodeAt(i);
    const shortEscape = SHORT_ESCAPES[character];
    if (shortEscape !== undefined) out += shortEscape;
    else if (character === ' ') out += isKey || i === 0 ? '\\ ' : ' ';
    else if ('\\=:#!'.includes(character)) out += `\\${character}`;
    else if (code < 0x20 || code > 0x7e) out += `\\u${code.toString(16).toUpperCase().padStart(4, '0')}`;
    else out += character;
  }
  return out;
}

const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  '\t': '\\t',
  '\n': '\\n',
  '\r': '\\r',
  '\f': '\\f',
};
