/** A cursor over the tokens of a `.proto` file, which protobufjs's tokenizer produces. */
import protobuf from 'protobufjs';
import type { SchemaError } from '../../format.ts';
import { IDENTIFIER, invalidSchema, LENIENT_IDENTIFIER, LENIENT_TYPE_NAME, TYPE_NAME } from './ast.ts';

/** Maximum length of a name or number, and of a fully qualified name. */
export const MAX_NAME_LENGTH = 1_024;

/** The terminators are optional so that unterminated input does not cause backtracking. */
const STRING_OR_COMMENT = /(["'])((?:(?!\1)[^\\\n]|\\.)*)(\1?)|\/\/[^\n]*|\/\*[^]*?(?:\*\/|$)/g;
const ESCAPE =
  /\\(?:(u[\da-fA-F]{4}(?:\\u[\da-fA-F]{4})*)|U([\da-fA-F]{8})|([0-7abfnrtv?'"\\]|[xX][\da-fA-F])|.)/g;
const INTEGER = /^(-?)(?:0[xX]([\da-fA-F]+)|0([0-7]*)|([1-9]\d*))$/;
const MAX_CODE_POINT = 0x10ffff;

interface Token {
  /** For a string, one character per byte. */
  readonly text: string;
  readonly isString: boolean;
  readonly line: number;
}

export class Tokens {
  readonly isLenient: boolean;
  readonly #tokens: Token[] = [];
  #position = 0;

  constructor(text: string, isLenient = false) {
    this.isLenient = isLenient;
    const tokenizer = protobuf.tokenize(prepare(text, isLenient), false);
    for (let token = tokenizer.next(); token !== null; token = tokenizer.next()) {
      const { line } = tokenizer;
      if (token === '"' || token === "'") {
        this.#tokens.push({ text: tokenizer.next() ?? '', isString: true, line });
        tokenizer.skip(token);
      } else if (token.length > MAX_NAME_LENGTH) {
        throw syntaxError(line, `a name or number is longer than ${MAX_NAME_LENGTH} characters`);
      } else this.#tokens.push({ text: token, isString: false, line });
    }
  }

  get isAtEnd(): boolean {
    return this.#position >= this.#tokens.length;
  }

  get isAtString(): boolean {
    return this.#tokens[this.#position]?.isString === true;
  }

  /** Returns an upcoming word or symbol, or '' for a string or the end of the input. */
  peek(ahead = 0): string {
    const token = this.#tokens[this.#position + ahead];
    return token === undefined || token.isString ? '' : token.text;
  }

  accept(text: string): boolean {
    if (this.peek() !== text) return false;
    this.#position++;
    return true;
  }

  /** Consumes and returns the next token if it is one of `choices`. */
  acceptOneOf<T extends string>(choices: readonly T[]): T | null {
    return choices.find((choice) => this.accept(choice)) ?? null;
  }

  expect(text: string): void {
    if (!this.accept(text)) throw this.unexpected(`'${text}'`);
  }

  word(pattern: RegExp, expected: string): string {
    const text = this.peek();
    if (!pattern.test(text)) throw this.unexpected(expected);
    this.#position++;
    return text;
  }

  identifier(): string {
    return this.word(this.isLenient ? LENIENT_IDENTIFIER : IDENTIFIER, 'a name');
  }

  /** Whitespace may surround the dots. */
  typeName(): string {
    let name = this.word(/^[\w.-]+$/, 'a type name');
    while (name.length <= MAX_NAME_LENGTH && (name.endsWith('.') || this.peek().startsWith('.'))) {
      name += this.word(/^[\w.-]+$/, 'a type name');
    }
    if (name.length > MAX_NAME_LENGTH || !(this.isLenient ? LENIENT_TYPE_NAME : TYPE_NAME).test(name))
      throw this.syntaxError(`invalid name '${name}'`);
    return name;
  }

  integer(): number {
    const sign = this.accept('-') ? '-' : '';
    const value = parseInteger(sign + this.peek());
    if (value === null) throw this.unexpected('an integer');
    if (!Number.isSafeInteger(Number(value))) throw this.syntaxError(`${value} is out of range`);
    this.#position++;
    return Number(value);
  }

  /** Concatenates adjacent string literals. */
  string(): Buffer {
    if (!this.isAtString) throw this.unexpected('a string');
    let text = '';
    while (this.isAtString) text += this.#tokens[this.#position++]?.text ?? '';
    return Buffer.from(text, 'latin1');
  }

  unexpected(expected: string): SchemaError {
    const word = Buffer.from(this.peek(), 'latin1').toString();
    const found = this.isAtString ? 'a string' : `'${word}'`;
    return this.syntaxError(
      `expected ${expected} but found ${this.isAtEnd ? 'the end of the schema' : found}`,
    );
  }

  syntaxError(problem: string): SchemaError {
    return syntaxError((this.#tokens[this.#position] ?? this.#tokens.at(-1))?.line ?? 1, problem);
  }
}

/** Parses a decimal, hexadecimal or octal literal. */
export function parseInteger(text: string): bigint | null {
  const match = INTEGER.exec(text);
  if (match === null) return null;
  const [, sign, hex, octal, decimal] = match;
  const magnitude = BigInt(decimal ?? (hex === undefined ? `0o0${octal}` : `0x${hex}`));
  return sign === '-' ? -magnitude : magnitude;
}

/**
 * The tokenizer turns an octal escape into one character, lacks `\u`, and does not end a word at a comment.
 * It therefore gets one character per UTF-8 byte, with the comments removed and `\u` rewritten in octal.
 */
function prepare(text: string, isLenient: boolean): string {
  const bytes = Buffer.from(text.replace(/^\uFEFF/, '')).toString('latin1');
  const prepareToken = (
    all: string,
    quote: string | undefined,
    body: string,
    end: string,
    at: number,
  ): string => {
    const fail = (problem: string): never => {
      throw syntaxError(bytes.slice(0, at).split('\n').length, problem);
    };
    if (quote === undefined) {
      if (all.startsWith('/*') && !all.slice(2).endsWith('*/')) fail('unterminated comment');
      return ` ${all.replace(/[^\n]+/g, '')}`;
    }
    if (end === '') fail('unterminated string');
    const unknown = (escape: string): string =>
      isLenient ? escape.slice(1) : fail(`invalid escape '${escape}'`);
    const rewrite = (escape: string, utf16?: string, codePoint?: string, plain?: string): string =>
      plain === undefined ? (unicodeInOctal(utf16, codePoint) ?? unknown(escape)) : escape;
    return quote + body.replace(ESCAPE, rewrite) + quote;
  };
  return bytes.replace(STRING_OR_COMMENT, prepareToken);
}

function unicodeInOctal(utf16: string | undefined, codePoint: string | undefined): string | null {
  const codes = (utf16?.slice(1) ?? codePoint)?.split('\\u').map((hex) => Number.parseInt(hex, 16));
  if (codes === undefined || codes.some((code) => code > MAX_CODE_POINT)) return null;
  return [...Buffer.from(codes.map((code) => String.fromCodePoint(code)).join(''))].map(octalEscape).join('');
}

export function octalEscape(byte: number): string {
  return `\\${byte.toString(8).padStart(3, '0')}`;
}

function syntaxError(line: number, problem: string): SchemaError {
  return invalidSchema(`Syntax error on line ${line}: ${problem}`);
}
