/** The grammar of options, whose values use the Protobuf text format. */
import { MAX_SCHEMA_DEPTH } from '../../format.ts';
import { type OptionNode, type OptionValue, TYPE_NAME } from './ast.ts';
import type { Tokens } from './tokens.ts';

const LITERAL = /^(?:[A-Za-z_][\w.]*|0[xX][\da-fA-F]+|(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?[fF]?)$/;

/** Parses what follows the keyword `option`. */
export function parseOptionStatement(tokens: Tokens): OptionNode {
  const option = parseOption(tokens);
  tokens.expect(';');
  return option;
}

/** Parses `[a = 1, b = 2]`, if it is there. */
export function parseOptionList(tokens: Tokens): OptionNode[] {
  const options: OptionNode[] = [];
  if (!tokens.accept('[')) return options;
  do options.push(parseOption(tokens));
  while (tokens.accept(','));
  tokens.expect(']');
  return options;
}

function parseOption(tokens: Tokens): OptionNode {
  let name = '';
  do name += tokens.word(/^(?:[\w.]+|[()])$/, name === '' ? 'an option name' : "'='");
  while (!tokens.accept('='));
  const parts = name.match(/\([^()]*\)|[^.()]+/g) ?? [];
  const [first, ...rest] = parts;
  const isValid = parts.every((part) => TYPE_NAME.test(part.replace(/[()]/g, '')));
  if (first === undefined || !isValid || parts.join('.') !== name)
    throw tokens.syntaxError('invalid option name');
  return { path: [first, ...rest], value: parseValue(tokens, parts.length) };
}

function parseValue(tokens: Tokens, depth: number): OptionValue {
  if (depth > MAX_SCHEMA_DEPTH) {
    throw tokens.syntaxError(`an option is nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
  }
  if (tokens.isAtString) return { kind: 'string', bytes: tokens.string() };
  if (tokens.accept('{')) return parseMessageValue(tokens, '}', depth);
  if (tokens.accept('<')) return parseMessageValue(tokens, '>', depth);
  if (tokens.accept('[')) return parseListValue(tokens, depth);
  const sign = tokens.accept('-') ? '-' : '';
  const isSigned = sign === '' && tokens.peek().startsWith('-') && LITERAL.test(tokens.peek().slice(1));
  return { kind: 'literal', text: sign + tokens.word(isSigned ? /^-/ : LITERAL, 'a value') };
}

function parseListValue(tokens: Tokens, depth: number): OptionValue {
  const items: OptionValue[] = [];
  if (tokens.accept(']')) return { kind: 'list', items };
  do {
    if (tokens.peek() === '[') throw tokens.unexpected('a value');
    items.push(parseValue(tokens, depth));
  } while (tokens.accept(','));
  tokens.expect(']');
  return { kind: 'list', items };
}

/** The values of a key that occurs more than once become one list. */
function parseMessageValue(tokens: Tokens, terminator: string, depth: number): OptionValue {
  const entries = new Map<string, OptionValue>();
  while (!tokens.accept(terminator)) {
    const key = parseKey(tokens);
    tokens.accept(':');
    const value = parseValue(tokens, depth + 1);
    const previous = entries.get(key);
    if (previous === undefined) entries.set(key, value);
    else {
      const items = itemsOf(previous);
      for (const item of itemsOf(value)) items.push(item);
      entries.set(key, { kind: 'list', items });
    }
    tokens.acceptOneOf([',', ';']);
  }
  return { kind: 'message', entries };
}

/** Brackets enclose the name of an extension or the type URL of an `Any`. */
function parseKey(tokens: Tokens): string {
  if (!tokens.accept('[')) return tokens.identifier();
  const name = tokens.word(/^[\w.][\w./-]*$/, 'an extension name');
  tokens.expect(']');
  return `[${name}]`;
}

export function itemsOf(value: OptionValue): OptionValue[] {
  return value.kind === 'list' ? value.items : [value];
}
