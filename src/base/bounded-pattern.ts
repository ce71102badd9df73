import { RE2JS } from 're2js';

/** Limits on a client-supplied regex. */
export interface PatternBounds {
  readonly maxLength: number;
  /** Maximum number of compiled instructions. Matching time grows with this number. */
  readonly maxProgramSize: number;
}

/** Matches one regex token: an escape, a character class, a counted repetition, or a single character. */
const TOKEN = /\\[\s\S]|\[\^?\]?(?:\\[\s\S]|[^\]\\])*\]|\{(\d+)(?:,(\d*))?\}|[\s\S]/g;

/**
 * Compiles an RE2 regex within the limits. On failure, returns the reason as a fragment of an error message.
 */
export function compileBoundedPattern(
  text: string,
  { maxLength, maxProgramSize }: PatternBounds,
): RE2JS | string {
  if (text.length > maxLength) return `the pattern is longer than ${maxLength} characters`;
  const tooLarge = 'the compiled pattern is too large';
  // Estimate the size first, because compiling a million instructions would take a second. The estimate is
  // rough, so it rejects only patterns that are far over the limit.
  if (estimateProgramSize(text) > 2 * maxProgramSize) return tooLarge;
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
function estimateProgramSize(pattern: string): number {
  /** Sizes of the unclosed groups, innermost last. */
  const groupSizes = [0];
  let lastSize = 0;
  const add = (size: number): void => {
    groupSizes.push((groupSizes.pop() ?? 0) + size);
  };
  for (const [token, min, max] of pattern.matchAll(TOKEN)) {
    if (token === '(') groupSizes.push(0);
    else if (token === ')' && groupSizes.length > 1) {
      lastSize = groupSizes.pop() ?? 0;
      add(lastSize);
    } else if (min === undefined) {
      lastSize = 1;
      add(1);
    } else {
      const times = Math.max(1, Number(min), Number(max ?? 0));
      add(lastSize * (times - 1));
      lastSize *= times;
    }
  }
  return groupSizes.reduce((sum, size) => sum + size, 0);
}
