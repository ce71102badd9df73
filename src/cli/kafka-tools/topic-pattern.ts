import type { TopicInfo } from '../../client/metadata-cache.ts';
import { UsageError } from '../command-options.ts';
import { createTopicMatcher } from '../topics/matching.ts';

/**
 * Compiles the `--topic` of Kafka's tools: a regular expression in which commas separate alternatives, and
 * spaces and enclosing quotes are ignored. Without a pattern, every topic matches.
 * @throws UsageError
 */
export function compileTopicPattern(pattern = '.*'): (topic: TopicInfo) => boolean {
  const expression = pattern
    .replaceAll(' ', '')
    .replaceAll(',', '|')
    .replaceAll(/^["']+|["']+$/g, '');
  return compileJavaPattern(expression);
}

/**
 * Java allows any punctuation to be escaped, as in `a\-b`, whereas JavaScript rejects a needless escape.
 * @throws UsageError
 */
export function compileJavaPattern(pattern: string): (topic: TopicInfo) => boolean {
  // JavaScript would read `[a-z&&b-d]` as a union, and match more topics.
  if (pattern.includes('&&')) throw new UsageError('character class intersections are not supported');
  return createTopicMatcher([pattern.replaceAll('\\-', '\\x2d').replaceAll('\\_', '_')]);
}
