/** Finds object keys in JSON text. */
const QUOTE = '"';
const BACKSLASH = 0x5c;
const WHITESPACE: ReadonlySet<string> = new Set([' ', '\t', '\r', '\n']);

/**
 * Returns the first duplicate key in any object of the document, or null. `JSON.parse` would silently keep
 * the last value.
 * @param json must be valid JSON
 */
export function findDuplicateKey(json: string): string | null {
  const objectStack: Set<string>[] = [];
  for (let i = 0; i < json.length; i++) {
    const character = json[i];
    if (character === '{') objectStack.push(new Set());
    else if (character === '}') objectStack.pop();
    if (character !== QUOTE) continue;
    const start = i;
    i = findStringEnd(json, start);
    if (!isFollowedByColon(json, i + 1)) continue;
    const name = String(JSON.parse(json.slice(start, i + 1)));
    const names = objectStack.at(-1);
    if (names?.has(name) === true) return name;
    names?.add(name);
  }
  return null;
}

/**
 * Returns the index of a key of the outermost object, or -1.
 * @param json must be valid JSON
 */
export function indexOfKey(json: string, name: string): number {
  let depth = 0;
  for (let i = 0; i < json.length; i++) {
    if (json[i] === '{') depth++;
    else if (json[i] === '}') depth--;
    if (json[i] !== QUOTE) continue;
    const start = i;
    i = findStringEnd(json, start);
    if (depth === 1 && isFollowedByColon(json, i + 1) && JSON.parse(json.slice(start, i + 1)) === name)
      return start;
  }
  return -1;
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
