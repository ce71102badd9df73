/**
 * Text that stands for exact bytes. A browser's controls cannot hold a carriage return or an invalid UTF-8
 * byte, so they show a stand-in, and each edit is applied to the exact text. There, an invalid byte is the
 * lone surrogate U+DC00 plus its value.
 */

const ESCAPE_BASE = 0xdc00;
/** One well-formed UTF-8 sequence in a Latin-1 string (RFC 3629, section 4), or else one invalid byte. */
const NON_ASCII =
  /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf]|[\x80-\xff]/g;
const LINE_BREAK = /\r\n?|\n/g;
const REPLACEMENT = '\ufffd';

/** How a control shows a line break. An `<input>` would drop a line feed. */
export type LineBreak = '\n' | '↵';

export function fromBase64(base64: string): string {
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  return atob(base64).replaceAll(NON_ASCII, (bytes) =>
    bytes.length === 1
      ? String.fromCharCode(ESCAPE_BASE + bytes.charCodeAt(0))
      : decoder.decode(Uint8Array.from(bytes, (byte) => byte.charCodeAt(0))),
  );
}

export function toBase64(exact: string): string {
  const encoder = new TextEncoder();
  return btoa(
    exact.replaceAll(/\P{ASCII}/gu, (character) =>
      /[\udc80-\udcff]/u.test(character)
        ? String.fromCharCode(character.charCodeAt(0) - ESCAPE_BASE)
        : String.fromCharCode(...encoder.encode(character)),
    ),
  );
}

export function shownText(exact: string, lineBreak: LineBreak): string {
  return exact.replaceAll(LINE_BREAK, lineBreak).toWellFormed();
}

/** Returns the exact text after the user has changed what a control shows to `shown`. */
export function applyEdit(exact: string, shown: string, lineBreak: LineBreak): string {
  const before = Array.from(shownText(exact, lineBreak));
  if (before.join('') === exact) return shown;
  const units = exact.match(/\r\n|./gsu) ?? [];
  const after = Array.from(shown);
  const shared = Math.min(before.length, after.length);
  let start = 0;
  while (start < shared && before[start] === after[start]) start++;
  let tail = 0;
  while (start + tail < shared && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const removed = units.slice(start, units.length - tail);
  let inserted = after.slice(start, after.length - tail);
  // A paste can replace text around stand-ins. If as many remain, they are the same ones.
  for (const standIn of [lineBreak, REPLACEMENT]) {
    const originals = removed.filter((_, i) => before[start + i] === standIn).reverse();
    const areKept = originals.length === inserted.filter((unit) => unit === standIn).length;
    const added = standIn === lineBreak ? (exact.match(LINE_BREAK)?.[0] ?? standIn) : standIn;
    inserted = inserted.map((unit) =>
      unit !== standIn ? unit : areKept ? (originals.pop() as string) : added,
    );
  }
  return [...units.slice(0, start), ...inserted, ...units.slice(units.length - tail)].join('');
}
