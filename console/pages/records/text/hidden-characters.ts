/**
 * Finds characters that a browser would hide, or that reorder the text around them. Shown as they are, they
 * make different keys look the same.
 */

export interface Segment {
  readonly text: string;
  /** True if `text` is the name of one hidden character. */
  readonly isHidden: boolean;
}

// Controls, format characters (including the bidirectional ones), line separators and lone surrogates.
const HIDDEN = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}])/u;
const SHORT_NAMES: Readonly<Record<string, string>> = { '\0': '\\0', '\t': '\\t', '\n': '\\n', '\r': '\\r' };

export function revealHidden(text: string): Segment[] {
  return text
    .split(HIDDEN)
    .map((part, index) => ({ text: index % 2 === 1 ? nameOf(part) : part, isHidden: index % 2 === 1 }))
    .filter((segment) => segment.text !== '');
}

function nameOf(char: string): string {
  const hex = (char.codePointAt(0) ?? 0).toString(16).toUpperCase();
  return SHORT_NAMES[char] ?? `U+${hex.padStart(4, '0')}`;
}
