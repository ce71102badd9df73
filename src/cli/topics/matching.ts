import { BrokerError } from '../../base/broker-error.ts';
import { registryTopics } from '../../client/admin/safety/registry-topic.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import { UsageError } from '../command-options.ts';
import type { Session } from '../session.ts';

/** Option of commands that can select topics by regular expression. */
export interface RegexFlags {
  readonly regex?: boolean;
}

export const REGEX_HELP =
  "treat each name as a regular expression that must match the entire topic name, e.g. 'logs-.*'";

/**
 * Returns the distinct names or, with `--regex`, the names of the non-internal topics that match any of them.
 * @throws UsageError if a pattern is invalid
 * @throws BrokerError if no topic matches
 * @throws ClientError if the topics cannot be listed
 */
export async function selectTopics(
  session: Session,
  names: readonly string[],
  { regex }: RegexFlags,
): Promise<string[]> {
  if (regex !== true) return [...new Set(names)];
  const matches = createTopicMatcher(names);
  const matching = visibleTopics(await session.admin.describeTopics(null), false).filter(matches);
  if (matching.length === 0) throw new BrokerError('NO_MATCH', `no topic matches ${names.join(' or ')}`);
  return matching.map(({ name }) => name);
}

/** Like `selectTopics`, except that a pattern does not select the schema registry's topic. */
export async function selectTopicsToChange(
  session: Session,
  names: readonly string[],
  flags: RegexFlags,
): Promise<string[]> {
  const selected = await selectTopics(session, names, flags);
  return flags.regex === true ? await skipRegistryTopics(session, selected, names) : selected;
}

/** @param named the topics that the user has spelled out, which are kept */
export async function skipRegistryTopics(
  session: Session,
  topics: readonly string[],
  named: readonly string[],
): Promise<string[]> {
  const matched = topics.filter((topic) => !named.includes(topic));
  const skipped = matched.length === 0 ? [] : await registryTopics(session.admin, matched, undefined);
  for (const topic of skipped)
    session.note(`Skipped ${topic}, which stores the schema registry's schemas. To include it, name it.`);
  return topics.filter((topic) => !skipped.includes(topic));
}

/**
 * Returns a predicate that accepts topics matching any pattern, or all topics if there are no patterns.
 * @throws UsageError
 */
export function createTopicMatcher(patterns: readonly string[]): (topic: TopicInfo) => boolean {
  const expressions = patterns.map((pattern) => {
    try {
      return new RegExp(`^(?:${pattern})$`, 'u');
    } catch {
      throw new UsageError(`invalid regular expression "${pattern}"`);
    }
  });
  return ({ name }) => expressions.length === 0 || expressions.some((expression) => expression.test(name));
}

/** Sorts topics by name, omitting internal topics unless `includeInternal` is set. */
export function visibleTopics(topics: readonly TopicInfo[], includeInternal: boolean): TopicInfo[] {
  return topics
    .filter(({ isInternal }) => includeInternal || !isInternal)
    .sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
}
