/** Translates Java's character classes into JavaScript or RE2 character class syntax. */

/** The target regex engine. */
export type Dialect = 'javascript' | 're2';

/** Inclusive ranges as pairs of characters. Java's POSIX classes and `\d`, `\s`, `\w` cover ASCII only. */
const RANGES: ReadonlyMap<string, string> = new Map([
  ['\\d', '09'],
  ['\\h', '\t\t  \xa0\xa0\u1680\u1680\u180e\u180e\u2000\u200a\u202f\u202f\u205f\u205f\u3000\u3000'],
  ['\\s', '\t\r  '],
  ['\\v', '\n\r\x85\x85\u2028\u2029'],
  ['\\w', '09AZ__az'],
  ['ASCII', '\0\x7f'],
  ['Alnum', '09AZaz'],
  ['Alpha', 'AZaz'],
  ['Blank', '\t\t  '],
  ['Cntrl', '\0\x1f\x7f\x7f'],
  ['Digit', '09'],
  ['Graph', '!~'],
  ['Lower', 'az'],
  ['Print', ' ~'],
  ['Punct', '!/:@[`{~'],
  ['Space', '\t\r  '],
  ['Upper', 'AZ'],
  ['XDigit', '09AFaf'],
]);

const LINE_TERMINATORS = '\n\n\r\r\x85\x85\u2028\u2029';
const MAX_CODE_POINT = 0x10ffff;

/** The first and last letter of each case, and the distance to the opposite case. */
const ASCII_CASES = [
  [0x41, 0x5a, 0x20],
  [0x61, 0x7a, -0x20],
] as const;

/** Maps Java's Unicode property names (without the `Is` prefix) to their JavaScript equivalents. */
const PROPERTIES: ReadonlyMap<string, string> = new Map([
  ['Alphabetic', 'Alphabetic'],
  ['Digit', 'Nd'],
  ['Letter', 'L'],
  ['Lowercase', 'Lowercase'],
  ['Punctuation', 'P'],
  ['Uppercase', 'Uppercase'],
  ['White_Space', 'White_Space'],
  ['javaDigit', 'Nd'],
  ['javaLetter', 'L'],
  ['javaLowerCase', 'Lowercase'],
  ['javaUpperCase', 'Uppercase'],
]);

export class CharacterSets {
  readonly #dialect: Dialect;

  constructor(dialect: Dialect) {
    this.#dialect = dialect;
  }

  /** Returns the character class equivalent to `.`. */
  dot(dotAll: boolean): string {
    return dotAll
      ? `[${this.range(0, MAX_CODE_POINT, false)}]`
      : `[^${this.#ranges(LINE_TERMINATORS, false)}]`;
  }

  /**
   * Returns the class members for the code points from `first` to `last` inclusive. With `ignoresCase`, adds
   * the opposite case of ASCII letters only, as Java does.
   */
  range(first: number, last: number, ignoresCase: boolean): string {
    let members = first === last ? this.#escape(first) : `${this.#escape(first)}-${this.#escape(last)}`;
    for (const [low, high, distance] of ignoresCase ? ASCII_CASES : []) {
      const [from, to] = [Math.max(first, low), Math.min(last, high)];
      if (from <= to) members += this.range(from + distance, to + distance, false);
    }
    return members;
  }

  /**
   * Returns the class members for a predefined class such as `\d`, or for the name in `\p{...}`. `isUnicode`
   * is true for a Unicode property, which is translated only for JavaScript.
   * @throws Error if the class is not supported
   */
  named(name: string, ignoresCase: boolean): { readonly members: string; readonly isUnicode: boolean } {
    const ranges = RANGES.get(name);
    if (ranges !== undefined) return { members: this.#ranges(ranges, ignoresCase), isUnicode: false };
    const unprefixedName = name.replace(/^(Is|gc=|general_category=|sc=|script=)/, '');
    // A name that is not in `PROPERTIES` is a general category if it has one or two letters, and is otherwise
    // assumed to be a script.
    const property =
      PROPERTIES.get(unprefixedName) ??
      (/^[A-Z][a-z]?$/.test(unprefixedName) ? unprefixedName : `Script=${unprefixedName}`);
    try {
      RegExp(`\\p{${property}}`, 'v');
    } catch (cause) {
      throw new Error(`\\p{${name}} is not supported`, { cause });
    }
    // When ignoring case, Java matches any cased letter (`LC`) for a case-specific property.
    const isCased = ignoresCase && /^(L[ult]|Lowercase|Uppercase)$/.test(property);
    return { members: `\\p{${isCased ? 'LC' : property}}`, isUnicode: true };
  }

  #ranges(pairs: string, ignoresCase: boolean): string {
    let members = '';
    for (let i = 0; i < pairs.length; i += 2)
      members += this.range(pairs.charCodeAt(i), pairs.charCodeAt(i + 1), ignoresCase);
    return members;
  }

  #escape(code: number): string {
    return `\\${this.#dialect === 'javascript' ? 'u' : 'x'}{${code.toString(16)}}`;
  }
}
