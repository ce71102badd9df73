/** A search pattern. It is data for a linear-time engine and is never evaluated as code. */
import { RE2JS } from 're2js';
import { compileBoundedPattern } from '../../base/bounded-pattern.ts';
import { MAX_PATTERN_LENGTH } from '../query-limits.ts';
import { TopicDataError } from '../topic-data-error.ts';
import { MAX_PROBE_BYTES, mayMatchBase64, probesOf } from './probes.ts';

export type MatchMode = 'substring' | 'case-insensitive' | 'regex';

export const MAX_REGEX_INSTRUCTIONS = 2000;
/** Limits a regex's instructions times the bytes of one field, because a single match cannot be paused. */
export const MAX_REGEX_STEPS = 2 ** 30;
/** Probes run on strings of this size, which stay in the CPU cache and in the young generation. */
const WINDOW_BYTES = 64 * 1024;
const NO_BYTES: Buffer = Buffer.alloc(0);

export class Pattern {
  readonly mayMatchBase64: boolean;
  readonly #text: string;
  readonly #bytes: Buffer;
  readonly #mode: MatchMode;
  readonly #regex: RE2JS;
  readonly #probes: ProbeScan[];

  /** @throws TopicDataError `INVALID_PATTERN` */
  constructor(text: string, mode: MatchMode) {
    this.#text = text;
    this.#bytes = Buffer.from(text);
    this.#mode = mode;
    this.#regex = compile(text, mode);
    this.mayMatchBase64 = mayMatchBase64(this.#regex);
    this.#probes = probesOf(this.#regex).map((probe) => new ProbeScan(probe));
  }

  /** Returns false only if the text does not match, whatever the whitespace around JSON's punctuation. */
  mayOccurInText(text: string): boolean {
    const bytes = Buffer.byteLength(text) === text.length ? text : Buffer.from(text).toString('latin1');
    return this.#probes.every(({ probe }) => bytes.search(probe) >= 0);
  }

  /**
   * Returns false only if no part of `[start, end)` matches. For one buffer, `start` must not decrease
   * between calls, which lets each byte be examined only once per probe.
   */
  mayOccurIn(buffer: Buffer, start: number, end: number): boolean {
    const probes = this.#probes;
    for (let i = 0; i < probes.length; i++) {
      if ((probes[i] as ProbeScan).occursIn(buffer, start, end)) continue;
      // The probe that excluded this range is the most likely to exclude the next one.
      if (i > 0) probes.unshift(...probes.splice(i, 1));
      return false;
    }
    return true;
  }

  /**
   * @param field UTF-8 bytes, which may be invalid, or a string
   * @throws TopicDataError `PATTERN_TOO_COMPLEX`
   */
  test(field: Buffer | string): boolean {
    if (this.#mode === 'substring')
      return typeof field === 'string' ? field.includes(this.#text) : field.includes(this.#bytes);
    // The automaton of a literal is small, so only a regex can take many steps per byte.
    if (this.#mode === 'regex' && Buffer.byteLength(field) * this.#regex.programSize() > MAX_REGEX_STEPS) {
      const message = `The regex is too complex for a field of ${Buffer.byteLength(field)} bytes. Use a shorter one.`;
      throw new TopicDataError('invalid', 'PATTERN_TOO_COMPLEX', message);
    }
    return this.#regex.test(field);
  }
}

function compile(text: string, mode: MatchMode): RE2JS {
  const invalid = (message: string): TopicDataError =>
    new TopicDataError('invalid', 'INVALID_PATTERN', message);
  if (!text.isWellFormed()) throw invalid('The pattern contains an unpaired surrogate');
  if (mode !== 'regex')
    return RE2JS.compile(RE2JS.quote(text), mode === 'case-insensitive' ? RE2JS.CASE_INSENSITIVE : 0);
  const bounds = { maxLength: MAX_PATTERN_LENGTH, maxProgramSize: MAX_REGEX_INSTRUCTIONS };
  const regex = compileBoundedPattern(text, bounds);
  if (typeof regex === 'string') throw invalid(`Invalid RE2 regex: ${regex}`);
  return regex;
}

/** Finds the occurrences of one probe in a buffer, in ascending order. */
class ProbeScan {
  readonly probe: RegExp;
  #buffer = NO_BYTES;
  #window = '';
  #windowStart = 0;
  /** No occurrence starts between the latest `start` and this position. */
  #next = 0;
  /** Whether one starts at `#next`. */
  #isFound = false;

  constructor(probe: RegExp) {
    this.probe = probe;
  }

  #reset(buffer: Buffer): void {
    this.#buffer = buffer;
    this.#window = '';
    this.#windowStart = -WINDOW_BYTES;
    this.#next = 0;
    this.#isFound = false;
  }

  /** Whether an occurrence starts in `[start, end)`. */
  occursIn(buffer: Buffer, start: number, end: number): boolean {
    if (buffer !== this.#buffer) this.#reset(buffer);
    if (this.#next < start) {
      this.#next = start;
      this.#isFound = false;
    }
    while (!this.#isFound && this.#next < end) this.#searchWindow();
    return this.#next < end;
  }

  #searchWindow(): void {
    if (this.#next >= this.#windowStart + WINDOW_BYTES) {
      this.#windowStart = this.#next;
      // Windows overlap, so an occurrence is complete in the window in which it starts.
      this.#window = this.#buffer.toString('latin1', this.#next, this.#next + WINDOW_BYTES + MAX_PROBE_BYTES);
    }
    this.probe.lastIndex = this.#next - this.#windowStart;
    const index = this.probe.exec(this.#window)?.index ?? WINDOW_BYTES;
    this.#isFound = index < WINDOW_BYTES;
    this.#next = this.#windowStart + Math.min(index, WINDOW_BYTES);
  }
}
