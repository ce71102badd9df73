/**
 * Reduces a JSON object to the members that an expression selects, so that only those are parsed. The others
 * are still validated, by a native regex that allocates nothing. Its grammar is unambiguous, so it is linear.
 */

/** The regex doubles in size with each level. */
const MAX_DEPTH = 4;
/** Bounds the regex engine's stack. */
const MAX_TEXT_LENGTH = 256 * 1024;

const SPACE = '[ \\t\\r\\n]*';
const UNESCAPED = String.raw`[^"\\\x00-\x1f]*`;
const STRING = String.raw`"${UNESCAPED}(?:\\(?:["\\/bfnrt]|u[\da-fA-F]{4})${UNESCAPED})*"`;
const SCALAR = String.raw`${STRING}|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null`;
const COLON = `${SPACE}:${SPACE}`;
const AFTER_MEMBER = `${SPACE}(?:,${SPACE}(?=")|(?=\\}))`;
const AFTER_ELEMENT = `${SPACE}(?:,${SPACE}(?![\\]\\s])|(?=\\]))`;

const OBJECT_START = new RegExp(`${SPACE}\\{${SPACE}`, 'y');
const OBJECT_END = new RegExp(`\\}${SPACE}$`, 'y');
/** A name with an escape does not match, because it could spell a selected name. */
const MEMBER = new RegExp(`"${UNESCAPED}"${COLON}${valueSource(MAX_DEPTH)}${AFTER_MEMBER}`, 'y');

/**
 * Returns null if the text is not a valid object within the limits.
 * @param quotedNames the names to keep, as JSON strings
 */
export function pickMembers(text: string, quotedNames: readonly string[]): string | null {
  OBJECT_START.lastIndex = 0;
  if (text.length > MAX_TEXT_LENGTH || !OBJECT_START.test(text)) return null;
  let picked = '';
  let position = OBJECT_START.lastIndex;
  for (MEMBER.lastIndex = position; MEMBER.test(text); position = MEMBER.lastIndex)
    for (const name of quotedNames)
      if (text.startsWith(name, position)) picked += text.slice(position, MEMBER.lastIndex);
  OBJECT_END.lastIndex = position;
  if (!OBJECT_END.test(text)) return null;
  picked = picked.trimEnd();
  return `{${picked.endsWith(',') ? picked.slice(0, -1) : picked}}`;
}

function valueSource(depth: number): string {
  if (depth === 0) return `(?:${SCALAR})`;
  const value = valueSource(depth - 1);
  const object = `\\{${SPACE}(?:${STRING}${COLON}${value}${AFTER_MEMBER})*\\}`;
  return `(?:${SCALAR}|${object}|\\[${SPACE}(?:${value}${AFTER_ELEMENT})*\\])`;
}
