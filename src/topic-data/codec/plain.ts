/** The formats that need no schema. */
import { isUtf8 } from 'node:buffer';
import { invalidValue } from '../../schema/format.ts';
import { excerpt } from '../../schema/json-tree.ts';
import { formatUuid, parseUuid } from '../../schema/uuid-text.ts';
import { type Decoded, type PlainFormat, undecodable } from './formats.ts';

/** Control characters other than tab, line feed and carriage return. */
const BINARY_CHARACTER = /[^\t\n\r -\uffff]/;

interface FixedWidthFormat {
  readonly sizeBytes: number;
  readonly print: (bytes: Buffer) => string;
  /** Returns null for invalid text. */
  readonly parse: (text: string) => Buffer | null;
}

const FIXED_WIDTH: Readonly<Record<'int32' | 'int64' | 'double' | 'uuid', FixedWidthFormat>> = {
  int32: { sizeBytes: 4, print: (bytes) => `${bytes.readInt32BE()}`, parse: (text) => parseSigned(text, 4) },
  int64: {
    sizeBytes: 8,
    print: (bytes) => `${bytes.readBigInt64BE()}`,
    parse: (text) => parseSigned(text, 8),
  },
  double: { sizeBytes: 8, print: printDouble, parse: parseDouble },
  uuid: { sizeBytes: 16, print: formatUuid, parse: parseUuid },
};

export function decodePlain(bytes: Buffer, format: PlainFormat | 'auto' = 'auto'): Decoded {
  switch (format) {
    case 'auto': {
      const text = isUtf8(bytes) ? bytes.toString() : null;
      return text === null || BINARY_CHARACTER.test(text)
        ? decodePlain(bytes, 'base64')
        : plain('text', text);
    }
    case 'hex':
    case 'base64':
      return plain(format, bytes.toString(format));
    case 'text': {
      const decoded = plain(format, bytes.toString());
      return isUtf8(bytes)
        ? decoded
        : failed(decoded, 'The data is not valid UTF-8; invalid bytes were replaced');
    }
    case 'json': {
      const decoded = decodePlain(bytes);
      const isValid = decoded.encoding === 'text' && jsonSyntaxError(decoded.text) === null;
      return isValid ? plain(format, decoded.text) : failed(decoded, 'The data is not valid JSON');
    }
    default: {
      const { sizeBytes, print } = FIXED_WIDTH[format];
      if (bytes.length !== sizeBytes)
        return failed(
          decodePlain(bytes),
          `The data has ${bytes.length} bytes, but ${format} has ${sizeBytes}`,
        );
      const decoded = plain(format, print(bytes));
      const isLossy = decoded.text === 'NaN' && parseDouble('NaN')?.equals(bytes) !== true;
      return isLossy ? { ...decoded, loss: 'The text omits the sign and the payload of a NaN' } : decoded;
    }
  }
}

/** @throws SchemaError `VALUE_INVALID` */
export function encodePlain(text: string, format: PlainFormat): Buffer {
  if (format === 'hex' || format === 'base64') return parseBinary(text, format);
  if (format !== 'text' && format !== 'json') {
    const bytes = FIXED_WIDTH[format].parse(text.trim());
    if (bytes === null) throw invalidValue(`${excerpt(text)} is not a valid ${format}`);
    return bytes;
  }
  if (!text.isWellFormed()) throw invalidValue('an unpaired surrogate cannot be encoded as UTF-8');
  const syntaxError = format === 'json' ? jsonSyntaxError(text) : null;
  if (syntaxError !== null) throw invalidValue(`the data is not valid JSON: ${syntaxError}`);
  return Buffer.from(text);
}

/** Whether the text is a JSON value. Plain text counts only if it is an object or an array. */
export function isJson({ encoding, text }: Pick<Decoded, 'encoding' | 'text'>): boolean {
  if (encoding === 'text') return /^\s*[[{]/.test(text) && jsonSyntaxError(text) === null;
  if (encoding === 'double') return Number.isFinite(Number(text));
  return encoding !== 'hex' && encoding !== 'base64' && encoding !== 'uuid';
}

function plain(encoding: PlainFormat, text: string): Decoded {
  return { encoding, text, schema: null, failure: null };
}

function failed(fallback: Decoded, message: string): Decoded {
  return { ...fallback, failure: undecodable(message) };
}

function jsonSyntaxError(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Node's decoders skip invalid input silently, so the result is encoded again and compared. */
function parseBinary(text: string, format: 'hex' | 'base64'): Buffer {
  const compact = text.replace(/\s+/g, '');
  const bytes = Buffer.from(compact, format);
  const isValid =
    format === 'hex'
      ? bytes.toString('hex') === compact.toLowerCase()
      : bytes.toString('base64').replace(/={1,2}$/, '') === compact.replace(/={1,2}$/, '');
  if (!isValid) throw invalidValue(`the data is not valid ${format}`);
  return bytes;
}

function parseSigned(text: string, sizeBytes: 4 | 8): Buffer | null {
  if (!/^[+-]?\d{1,20}$/.test(text)) return null;
  const value = BigInt(text);
  if (BigInt.asIntN(8 * sizeBytes, value) !== value) return null;
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(value);
  return bytes.subarray(8 - sizeBytes);
}

function printDouble(bytes: Buffer): string {
  const value = bytes.readDoubleBE();
  return Object.is(value, -0) ? '-0.0' : String(value);
}

function parseDouble(text: string): Buffer | null {
  const value = Number(text);
  const syntax = Number.isFinite(value) ? /^[\d.e+-]+$/i : /^(?:NaN|-?Infinity)$/;
  if (!syntax.test(text)) return null;
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleBE(value);
  return bytes;
}
