/**
 * Runs a schema's regular expressions. RE2 is preferred, because its matching time is linear in the input.
 * A pattern that is too large for it, or needs a feature such as lookahead, runs on V8, which backtracks.
 */
import { type Context, createContext, Script } from 'node:vm';
import { RE2JS } from 're2js';
import { compileBoundedPattern } from '../../base/bounded-pattern.ts';
import { translateJavaRegex } from '../../base/java-regex.ts';
import { excerpt } from '../json-tree.ts';

/** Maximum length of a pattern that is compiled. */
export const MAX_PATTERN_LENGTH = 10_000;
/** Maximum number of RE2 instructions in all patterns of a schema. Each retains about 600 bytes. */
const MAX_SCHEMA_INSTRUCTIONS = 5_000;
/** This many instructions, each run on one character, count as one step of a budget. */
const INSTRUCTIONS_PER_STEP = 64;
/** Deducted from a schema's instructions when RE2 rejects a pattern, which may take as long as compiling. */
const REJECTION_INSTRUCTIONS = 100;
/** The cost of starting the timeout's watchdog. */
const BACKTRACKING_STEPS = 50;

/** A valid pattern that cannot be evaluated. */
export class UnsupportedPatternError extends Error {
  override readonly name = 'UnsupportedPatternError';

  constructor(source: string, problem: string, options?: ErrorOptions) {
    super(`The pattern ${excerpt(source)} ${problem}`, options);
  }
}

type Program = RE2JS | RegExp | null;

/** The patterns of one schema, which share a limit on their compiled size. */
export class PatternSet {
  readonly #patterns = new Map<string, Pattern>();
  #remainingInstructions = MAX_SCHEMA_INSTRUCTIONS;

  get(source: string): Pattern {
    const pattern = this.#patterns.get(source) ?? new Pattern(source, () => this.#compile(source));
    this.#patterns.set(source, pattern);
    return pattern;
  }

  #compile(source: string): Program {
    // Checked before the translation, which makes the pattern longer.
    if (source.length > MAX_PATTERN_LENGTH) return null;
    const bounds = { maxLength: Infinity, maxProgramSize: this.#remainingInstructions };
    const program = orNull(() => compileBoundedPattern(RE2JS.translateRegExp(source), bounds));
    const isCompiled = program !== null && typeof program !== 'string';
    this.#remainingInstructions -= isCompiled ? program.programSize() : REJECTION_INSTRUCTIONS;
    return isCompiled ? program : toRegExp(source);
  }
}

export class Pattern {
  readonly source: string;
  readonly #compile: () => Program;
  #program: Program | undefined;

  constructor(source: string, compile: () => Program) {
    this.source = source;
    this.#compile = compile;
  }

  /** Accepts ECMAScript's syntax, plus Java's and RE2's inline flags, groups and possessive quantifiers. */
  isValid(): boolean {
    const relaxed = this.source
      .replace(/\(\?(?:[a-zA-Z-]+(?::|(?=\)))|>|P<\w+>)/g, '(?:')
      .replace(/([*+?}])\+/g, '$1');
    return (parse(this.source) ?? parse(relaxed) ?? parse(this.source, 'u')) !== null;
  }

  /**
   * Searches `text` for a match.
   * @param spend is called first, with the number of steps that the search may take
   * @param timeoutMs limits backtracking in elapsed time
   * @throws UnsupportedPatternError
   */
  test(text: string, spend: (steps: number) => void, timeoutMs: number | null): boolean {
    if (this.#program === undefined) this.#program = this.#compile();
    const program = this.#program;
    if (program === null)
      throw new UnsupportedPatternError(this.source, 'is too long or has unsupported syntax');
    if (!(program instanceof RegExp)) {
      spend(1 + Math.floor((program.programSize() * text.length) / INSTRUCTIONS_PER_STEP));
      // Unlike `test`, a matcher does not build a DFA, which retains up to 8 MiB for each pattern.
      return program.matcher(text).find();
    }
    spend(timeoutMs === null ? 1 : BACKTRACKING_STEPS);
    try {
      return timeoutMs === null ? program.test(text) : testWithTimeout(program, text, timeoutMs);
    } catch (cause) {
      throw new UnsupportedPatternError(this.source, 'backtracks too much', { cause });
    }
  }
}

/** Without the `u` flag, ECMAScript reads unknown escapes as literals, so that dialect is the last resort. */
function toRegExp(source: string): RegExp | null {
  return (
    parse(source, 'u') ??
    orNull(() => new RegExp(translateJavaRegex(source).javascript, 'v')) ??
    (/\\[pP]\{/.test(source) ? null : parse(source))
  );
}

/** Constructing a `RegExp` only parses it. */
function parse(source: string, flags = ''): RegExp | null {
  return orNull(() => new RegExp(source, flags));
}

function orNull<T>(action: () => T): T | null {
  try {
    return action();
  } catch {
    return null;
  }
}

let runner: { readonly script: Script; readonly context: Context } | undefined;

/** A script's timeout is the only way for a thread to interrupt its own match. */
function testWithTimeout(regExp: RegExp, text: string, timeoutMs: number): boolean {
  runner ??= { script: new Script('test()'), context: createContext() };
  const { script, context } = runner;
  context['test'] = (): boolean => regExp.test(text);
  try {
    return script.runInContext(context, { timeout: timeoutMs }) === true;
  } finally {
    context['test'] = null;
  }
}
