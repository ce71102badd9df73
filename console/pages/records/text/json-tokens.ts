import type { Token, TokenKind } from './document.ts';

const TOKEN = /("(?:[^"\\]|\\.?)*"?)|(-?\d[\d.eE+-]*)|(true|false|null)|([{}[\]:,])|([ \t\r\n]+)|./suy;
const STRING_REST = /^(?:[^"\\]|\\.?)*"?/;
const NUMBER_REST = /^[\d.eE+-]*/;

/**
 * Splits a short fragment of JSON into tokens, and normalizes the whitespace between them. Every token keeps
 * its source text, so numbers are never rounded. The fragment may be truncated or invalid.
 * @param startsInside the kind of token that the fragment continues, if any
 */
export function tokenizeJson(fragment: string, startsInside?: 'key' | 'string' | 'number'): Token[] {
  const tokens: Token[] = [];
  let position = 0;
  if (startsInside !== undefined) {
    const text = (startsInside === 'number' ? NUMBER_REST : STRING_REST).exec(fragment)?.[0] ?? '';
    tokens.push({ kind: startsInside, text });
    position = text.length;
  }
  TOKEN.lastIndex = position;
  for (let match = TOKEN.exec(fragment); match !== null; match = TOKEN.exec(fragment)) {
    const [text, , , , , whitespace] = match;
    if (whitespace !== undefined) continue;
    const previous = tokens.at(-1);
    if (text === ':' && previous?.kind === 'string')
      tokens[tokens.length - 1] = { kind: 'key', text: previous.text };
    tokens.push({ kind: kindOf(match), text: text === ':' ? ': ' : text });
  }
  return tokens;
}

function kindOf([, string, number, literal, punctuation]: RegExpExecArray): TokenKind {
  if (string !== undefined) return 'string';
  if (number !== undefined) return 'number';
  if (literal !== undefined) return 'literal';
  return punctuation === undefined ? 'plain' : 'punctuation';
}
