import { RE2JS } from 're2js';

/** Limits on a client-supplied regex. */
export interface PatternBounds {
  readonly maxLength: number;
  /** Maximum number of compiled instructions. Matching time grows with this number. */
  readonly maxProgramSize: number;
}

/** Matches one regex token: an escape, a character class, a counted repetition, or a single character. */
const PART = /\\[\s\S]|\[\^?\]?(?:\\[\s\S]|[^\]\\])*\]|\{(\d+)(?:,(\d*))?\}|[\s\S]/g;

/**
 * Compiles an RE2 regex within the limits. On failure, returns the reason as a fragment of an error message.
 */
export function boundedPattern(text: string, { maxLength, maxProgramSize }: PatternBounds): RE2JS | string {
  if (text.length > maxLength) return `it has more than ${maxLength} characters`;
  const tooLarge = 'its compiled program is too large';
  // Estimate the size first, because compiling a million instructions would take a second.
  if (roughSize(text) > 2 * maxProgramSize) return tooLarge;
  let pattern: RE2JS;
  try {
    pattern = RE2JS.compile(text);
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
  return pattern.programSize() > maxProgramSize ? tooLarge : pattern;
}

/**
 * Estimates the number of compiled instructions by counting tokens, multiplied by their repetition counts.
 */
function roughSize(pattern: string): number {
  /** Sizes of the unclosed groups, innermost last. */
  const open = [0];
  let last = 0;
  const add = (size: number): void => {
    open.push((open.pop() ?? 0) + size);
  };
  for (const [part, min, max] of pattern.matchAll(PART)) {
    if (part === '(') open.push(0);
    else if (part === ')' && open.length > 1) {
      last = open.pop() ?? 0;
      add(last);
    } else if (min === undefined) {
      last = 1;
      add(1);
    } else {
      const times = Math.max(1, Number(min), Number(max ?? 0));
      add(last * (times - 1));
      last *= times;
    }
  }
  return open.reduce((sum, size) => sum + size, 0);
}
