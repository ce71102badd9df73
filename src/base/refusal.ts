/** More reasons than this could push the override out of a truncated error message. */
const MAX_REASONS = 3;

/**
 * Explains why a change was refused, in the same words for every interface.
 * @param reasons full sentences
 * @param override the option or parameter that applies the change anyway
 */
export function describeRefusal(reasons: readonly string[], override: string): string {
  const distinct = [...new Set(reasons)];
  const omitted = distinct.length > MAX_REASONS ? [`(And ${distinct.length - MAX_REASONS} more.)`] : [];
  const advice = `Nothing was changed; use ${override} to proceed anyway.`;
  return [...distinct.slice(0, MAX_REASONS), ...omitted, advice].join(' ');
}
