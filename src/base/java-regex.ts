/**
 * Translates `java.util.regex` patterns. JavaScript and RE2 accept much of Java's syntax but interpret it
 * differently (`\p{Alpha}`, `[a-z&&[^x]]`, `\h`), so patterns from Kafka configs must always be translated.
 */
import { CharacterSets, type Dialect } from './java-regex-sets.ts';

export interface JavaRegex {
  /** Source for a `RegExp` with the `v` flag. Java's group N becomes the named group `gN`. */
  readonly javascript: string;
  /**
   * Null if the pattern uses lookaround, backreferences, atomic groups, possessive quantifiers, multiline
   * anchors, Unicode properties, or nested or intersected character classes.
   */
  readonly re2: string | null;
  readonly groupCount: number;
  /** Maps group names to group numbers. */
  readonly groupNames: ReadonlyMap<string, number>;
}

/**
 * Translates a Java pattern to JavaScript and, if possible, to RE2.
 * @throws Error if the pattern is invalid or uses unsupported syntax
 */
export function translateJavaRegex(pattern: string): JavaRegex {
  const translator = new Translator(pattern, 'javascript');
  const javascript = translator.translate();
  // Compiled only to detect syntax errors.
  RegExp(javascript, 'v');
  const re2 = translator.requiresJavaScript ? null : new Translator(pattern, 're2').translate();
  return { javascript, re2, groupCount: translator.groupCount, groupNames: translator.groupNames };
}

/**
 * Compiles a pattern that must match the entire input, like Java's `matches()`.
 * @throws Error if the pattern is invalid or uses unsupported syntax
 */
export function fullMatchRegExp(pattern: string): RegExp {
  return new RegExp(`^(?:${translateJavaRegex(pattern).javascript})$`, 'v');
}

const MAX_DEPTH = 100;

const CONTROL_ESCAPES: Readonly<Record<string, number>> = { t: 9, n: 10, f: 12, r: 13, a: 7, e: 27 };

/** A single-pass recursive-descent translator for one dialect. */
class Translator {
  readonly groupNames = new Map<string, number>();
  groupCount = 0;
  /** Whether the pattern uses a construct that is not translated to RE2. */
  requiresJavaScript = false;
  readonly #dialect: Dialect;
  readonly #sets: CharacterSets;
  #rest: string;
  #flags = '';
  #depth = 0;
  #atomicCount = 0;

  constructor(pattern: string, dialect: Dialect) {
    this.#dialect = dialect;
    this.#sets = new CharacterSets(dialect);
    // Expand `\Q...\E` quotes into hex escapes, so that the parser need not handle them.
    this.#rest = pattern.replace(/\\Q(.*?)(?:\\E|$)|\\./gs, (escape, quoted?: string) =>
      quoted === undefined
        ? escape
        : quoted.replace(/[^]/gu, (character) => `\\x{${codePointOf(character).toString(16)}}`),
    );
  }

  translate(): string {
    const text = this.#alternatives();
    if (this.#rest !== '') throw new Error('unmatched closing parenthesis');
    return text;
  }

  #consume(token: RegExp): RegExpExecArray | null {
    const match = token.exec(this.#rest);
    if (match !== null) this.#rest = this.#rest.slice(match[0].length);
    return match;
  }

  #alternatives(): string {
    let text = '';
    while (this.#rest !== '' && !this.#rest.startsWith(')'))
      text += this.#consume(/^\|/) === null ? this.#quantified(this.#atom()) : '|';
    return text;
  }

  #quantified(atom: string): string {
    const [, quantifier, mode = ''] = this.#consume(/^([*+?]|\{\d+(?:,\d*)?\})([?+]?)/) ?? [];
    if (quantifier === undefined) return atom;
    return mode === '+' ? this.#atomic(`(?:${atom})${quantifier}`) : `(?:${atom})${quantifier}${mode}`;
  }

  /**
   * Emulates an atomic group. JavaScript never backtracks into a lookahead, so the text is captured inside a
   * lookahead and then consumed by a backreference.
   */
  #atomic(text: string): string {
    this.requiresJavaScript = true;
    const name = `a${this.#atomicCount++}`;
    return `(?=(?<${name}>${text}))\\k<${name}>`;
  }

  #atom(): string {
    if (this.#consume(/^\(/)) return this.#nested(() => this.#group());
    if (this.#consume(/^\[/)) return this.#nested(() => this.#characterClass());
    if (this.#consume(/^\./)) return this.#sets.dot(this.#flags.includes('s'));
    const anchor = this.#consume(/^(?:[$^]|\\[AzZbB])/)?.[0];
    if (anchor !== undefined) return this.#anchor(anchor);
    const reference = this.#consume(/^\\(?:([1-9])|k<(\w+)>)/);
    if (reference !== null) return this.#backreference(reference[1], reference[2]);
    if (/^[*+?{]/.test(this.#rest)) throw new Error(`dangling ${this.#rest[0]}`);
    const predefined = this.#predefined();
    if (predefined !== null) return `[${predefined.isNegated ? '^' : ''}${predefined.members}]`;
    const code = this.#codePoint();
    return `[${this.#sets.range(code, code, this.#flags.includes('i'))}]`;
  }

  #nested(read: () => string): string {
    if (++this.#depth > MAX_DEPTH) throw new Error('too deeply nested');
    const text = read();
    this.#depth--;
    return text;
  }

  /**
   * Translates an anchor. Unlike in Java, `\Z` and a single-line `$` do not match before a final line
   * terminator.
   */
  #anchor(anchor: string): string {
    if (/[bB]/.test(anchor)) return anchor;
    if (!this.#flags.includes('m') || anchor.length > 1) return /[\^A]/.test(anchor) ? '^' : '$';
    this.requiresJavaScript = true;
    // In multiline mode, an anchor matches where the adjacent character, if any, is a line terminator.
    return `(?${anchor === '^' ? '<' : ''}!${this.#sets.dot(false)})`;
  }

  /** As in Java, further digits are part of the group number only while such a group exists. */
  #backreference(digit: string | undefined, name: string | undefined): string {
    let group = digit === undefined ? this.groupNames.get(name ?? '') : Number(digit);
    if (group === undefined) throw new Error(`there is no group named ${name}`);
    if (this.#flags.includes('i')) throw new Error('case-insensitive backreferences are not supported');
    while (
      digit !== undefined &&
      /^\d/.test(this.#rest) &&
      group * 10 + Number(this.#rest[0]) <= this.groupCount
    )
      group = group * 10 + Number(this.#consume(/^\d/)?.[0]);
    this.requiresJavaScript = true;
    return `\\k<g${group}>`;
  }

  #group(): string {
    const outerFlags = this.#flags;
    const [, on = '', off = '', end] = this.#consume(/^\?([a-zA-Z]*)(?:-([a-zA-Z]*))?([:)])/) ?? [];
    const unsupported = /[^ims]/.exec(on)?.[0];
    if (unsupported !== undefined) throw new Error(`the flag (?${unsupported}) is not supported`);
    this.#flags = (outerFlags + on).replace(/./g, (flag) => (off.includes(flag) ? '' : flag));
    // `(?flags)` has no body and applies to the rest of the enclosing group.
    if (end === ')') return '';
    const kind = end === ':' ? '?:' : this.#consume(/^\?(?:<?[=!]|>)/)?.[0];
    const opening = kind ?? this.#capture();
    if (kind !== undefined && kind !== '?:') this.requiresJavaScript = true;
    const inner = this.#alternatives();
    if (!this.#consume(/^\)/)) throw new Error('unclosed group');
    this.#flags = outerFlags;
    return kind === '?>' ? this.#atomic(inner) : `(${opening}${inner})`;
  }

  #capture(): string {
    const group = ++this.groupCount;
    const name = this.#consume(/^\?P?<([a-zA-Z]\w*)>/)?.[1];
    if (name !== undefined && this.groupNames.has(name)) throw new Error(`two groups are named ${name}`);
    if (name !== undefined) this.groupNames.set(name, group);
    return this.#dialect === 'javascript' ? `?<g${group}>` : '';
  }

  /**
   * Parses a class after its opening bracket. Negation applies to the entire class, as in Java 9 and later.
   */
  #characterClass(): string {
    const negation = this.#consume(/^\^/)?.[0] ?? '';
    const operands = [this.#classMembers()];
    while (this.#consume(/^&&/)) operands.push(this.#classMembers());
    if (!this.#consume(/^\]/)) throw new Error('unclosed character class');
    if (operands.length === 1) return `[${negation}${operands[0]}]`;
    this.requiresJavaScript = true;
    return `[${negation}${operands.map((members) => `[${members}]`).join('&&')}]`;
  }

  #classMembers(): string {
    let members = '';
    // A closing bracket at the start is a literal.
    while (this.#rest !== '' && (members === '' || !/^(?:\]|&&)/.test(this.#rest)))
      members += this.#classMember();
    return members;
  }

  #classMember(): string {
    if (this.#consume(/^\[/)) {
      this.requiresJavaScript = true;
      return this.#nested(() => this.#characterClass());
    }
    const predefined = this.#predefined();
    if (predefined?.isNegated === true) this.requiresJavaScript = true;
    if (predefined !== null) return predefined.isNegated ? `[^${predefined.members}]` : predefined.members;
    const first = this.#codePoint();
    const last = this.#consume(/^-(?![\][])/) === null ? first : this.#codePoint();
    if (last < first) throw new Error('illegal character range');
    return this.#sets.range(first, last, this.#flags.includes('i'));
  }

  #predefined(): { readonly members: string; readonly isNegated: boolean } | null {
    const [, letter, property, braced, single] =
      this.#consume(/^\\(?:([dhsvw])|(p)(?:\{([^}]*)\}|(\w)))/i) ?? [];
    const kind = letter ?? property;
    if (kind === undefined) return null;
    const name = letter === undefined ? (braced ?? single ?? '') : `\\${letter.toLowerCase()}`;
    const { members, isUnicode } = this.#sets.named(name, this.#flags.includes('i'));
    if (isUnicode) this.requiresJavaScript = true;
    return { members, isNegated: kind !== kind.toLowerCase() };
  }

  #codePoint(): number {
    const hex = this.#consume(/^\\(?:x([\da-fA-F]{2})|x\{([\da-fA-F]{1,6})\}|u([\da-fA-F]{4}))/);
    if (hex !== null) return Number.parseInt(hex[1] ?? hex[2] ?? hex[3] ?? '', 16);
    const octal = this.#consume(/^\\0([0-3][0-7]{2}|[0-7]{1,2})/)?.[1];
    if (octal !== undefined) return Number.parseInt(octal, 8);
    const [, backslash, character = ''] = this.#consume(/^(\\?)([^])/u) ?? [];
    if (character === '' || (backslash === '' && character === '\\')) throw new Error('unexpected end');
    if (backslash === '' || !/[a-zA-Z\d]/.test(character)) return codePointOf(character);
    const control = CONTROL_ESCAPES[character];
    if (control === undefined) throw new Error(`\\${character} is not supported`);
    return control;
  }
}

function codePointOf(character: string): number {
  return character.codePointAt(0) ?? 0;
}
