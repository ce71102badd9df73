/** Runs a schema's regular expressions with RE2, whose matching time is linear in the input. */
import { RE2JS } from 're2js';
import { compileBoundedPattern } from '../../base/bounded-pattern.ts';
import { excerpt } from '../json-tree.ts';

/** Maximum length of a pattern that is compiled. */
export const MAX_PATTERN_LENGTH = 10_000;
/** Maximum number of RE2 instructions in a pattern, after counted repetitions have been expanded. */
const MAX_PATTERN_INSTRUCTIONS = 50_000;
/** This many instructions, each run on one character, count as one step of a budget. */
const INSTRUCTIONS_PER_STEP = 64;

/** A valid pattern that cannot be evaluated. */
export class UnsupportedPatternError extends Error {
  override readonly name = 'UnsupportedPatternError';

  constructor(source: string) {
    super(`The pattern ${excerpt(source)} is too large or uses features that RE2 lacks, such as lookaround`);
  }
}

export class Pattern {
  readonly source: string;
  #program: RE2JS | null | undefined;

  constructor(source: string) {
    this.source = source;
  }

  /** Accepts ECMAScript's syntax, plus Java's and RE2's inline flags, groups and possessive quantifiers. */
  isValid(): boolean {
    const relaxed = this.source
      .replace(/\(\?(?:[a-zA-Z-]+(?::|(?=\)))|>|P<\w+>)/g, '(?:')
      .replace(/([*+?}])\+/g, '$1');
    return parses(this.source) || parses(relaxed);
  }

  /**
   * Searches `text` for a match.
   * @param spend is called first, with the number of steps that the search may take
   * @throws UnsupportedPatternError
   */
  test(text: string, spend: (steps: number) => void): boolean {
    const isCompiled = this.#program !== undefined;
    const program = this.#compile();
    if (program === null) throw new UnsupportedPatternError(this.source);
    const size = program.programSize();
    spend(1 + (isCompiled ? 0 : size) + Math.floor((size * text.length) / INSTRUCTIONS_PER_STEP));
    return program.test(text);
  }

  #compile(): RE2JS | null {
    if (this.#program === undefined) this.#program = compile(this.source);
    return this.#program;
  }
}

/** Constructing a `RegExp` only parses it. */
function parses(source: string): boolean {
  try {
    return new RegExp(source) instanceof RegExp;
  } catch {
    return false;
  }
}

function compile(source: string): RE2JS | null {
  // Checked before the translation, which makes the pattern longer.
  if (source.length > MAX_PATTERN_LENGTH) return null;
  const bounds = { maxLength: Infinity, maxProgramSize: MAX_PATTERN_INSTRUCTIONS };
  const program = compileBoundedPattern(RE2JS.translateRegExp(source), bounds);
  return typeof program === 'string' ? null : program;
}
