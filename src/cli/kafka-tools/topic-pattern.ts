import type { TopicInfo } from '../../client/metadata-cache.ts';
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
  return createTopicMatcher([expression]);
}
