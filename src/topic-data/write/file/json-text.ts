/**
 * Reads what `JSON.parse` loses: repeated keys, and how numbers, escapes and whitespace are written. Every
 * function requires valid JSON.
 */
export interface JsonChild {
  /** Null in an array. */
  readonly key: string | null;
  readonly keyIndex: number;
  /** The value, exactly as it is written. */
  readonly text: string;
}

const QUOTE = '"';
const BACKSLASH = 0x5c;
const WHITESPACE: ReadonlySet<string> = new Set([' ', '\t', '\r', '\n']);

/** Returns the first duplicate key in any object of the document, or null. */
export function findDuplicateKey(json: string): string | null {
  if (!json.includes('{')) return null;
  const objectStack: Set<string>[] = [];
  for (let i = 0; i < json.length; i++) {
    const character = json[i];
    if (character === '{') objectStack.push(new Set());
    else if (character === '}') objectStack.pop();
    if (character !== QUOTE) continue;
    const start = i;
    i = findStringEnd(json, start);
    if (!isFollowedByColon(json, i + 1)) continue;
    const name = parseString(json, start, i);
    const names = objectStack.at(-1);
    if (names?.has(name) === true) return name;
    names?.add(name);
  }
  return null;
}

/** Returns the members of an object, or the elements of an array, in the order in which they are written. */
export function childrenOf(json: string): JsonChild[] {
  const children: JsonChild[] = [];
  let depth = 0;
  let start = 0;
  let key: string | null = null;
  let keyIndex = -1;
  for (let i = 0; i < json.length; i++) {
    const character = json[i];
    if (character === QUOTE) {
      const stringIndex = i;
      i = findStringEnd(json, i);
      if (depth > 1 || !isFollowedByColon(json, i + 1)) continue;
      keyIndex = stringIndex;
      key = parseString(json, keyIndex, i);
      start = json.indexOf(':', i) + 1;
    } else if (character === '{' || character === '[') {
      if (depth++ === 0) start = i + 1;
    } else if (character === ',' ? depth === 1 : (character === '}' || character === ']') && --depth === 0) {
      const text = json.slice(start, i).trim();
      if (text !== '') children.push({ key, keyIndex, text });
      start = i + 1;
    }
  }
  return children;
}

/** Removes the whitespace between tokens, and changes nothing else. */
export function compactJson(json: string): string {
  let compact = '';
  for (let start = 0; ;) {
    const quote = json.indexOf(QUOTE, start);
    compact += json.slice(start, quote < 0 ? undefined : quote).replaceAll(/\s+/g, '');
    if (quote < 0) return compact;
    start = findStringEnd(json, quote) + 1;
    compact += json.slice(quote, start);
  }
}

/** @param start the index of the opening quote, and `end` that of the closing one */
function parseString(json: string, start: number, end: number): string {
  const text = json.slice(start + 1, end);
  return text.includes('\\') ? String(JSON.parse(`"${text}"`)) : text;
}

/** Returns the index of the closing quote of the string that opens at `start`. */
function findStringEnd(json: string, start: number): number {
  for (let end = json.indexOf(QUOTE, start + 1); ; end = json.indexOf(QUOTE, end + 1)) {
    let backslashes = 0;
    while (json.charCodeAt(end - 1 - backslashes) === BACKSLASH) backslashes++;
    // An odd number of backslashes escapes the quote.
    if (backslashes % 2 === 0) return end;
  }
}

/** Whether the next non-whitespace character is a colon. */
function isFollowedByColon(json: string, from: number): boolean {
  let i = from;
  while (WHITESPACE.has(json[i] ?? '')) i++;
  return json[i] === ':';
}
