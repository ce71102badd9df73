import type { PersistentMap } from '../../../base/timeline/persistent-map.ts';

/** How many members subscribe to a topic by name, and how many of the group's regexes match it. */
export interface SubscriptionCount {
  readonly byName: number;
  readonly byRegex: number;
}

/** Topics added to and removed from a group's subscription. */
export interface SubscriptionDelta {
  /** Whether the topics are subscribed to by name or matched by a regex. */
  readonly source: 'name' | 'regex';
  readonly removed: readonly string[];
  readonly added: readonly string[];
}

/** The part of a group's data that describes its subscribed topics. */
export interface SubscribedTopicsState {
  readonly subscribedTopics: PersistentMap<string, SubscriptionCount>;
  /**
   * Identity token that is replaced whenever a topic is added to or removed from `subscribedTopics`. It
   * serves as the cache key for values derived from the set of topics.
   */
  readonly topicSetToken: object;
}

/** Updates the subscription counts after a member's topics or a regex's matches have changed. */
export function withSubscriptions(
  { subscribedTopics, topicSetToken }: SubscribedTopicsState,
  { source, removed, added }: SubscriptionDelta,
): SubscribedTopicsState {
  if (removed.length === 0 && added.length === 0) return { subscribedTopics, topicSetToken };
  const counts = subscribedTopics.toMutable();
  const adjustCount = (topic: string, delta: number): void => {
    const before = counts.get(topic);
    const byName = (before?.byName ?? 0) + (source === 'name' ? delta : 0);
    const byRegex = (before?.byRegex ?? 0) + (source === 'regex' ? delta : 0);
    if (byName > 0 || byRegex > 0) counts.set(topic, { byName, byRegex });
    else counts.delete(topic);
  };
  // Add first, so that the count of a retained topic never drops to zero.
  for (const topic of added) adjustCount(topic, 1);
  const hasNewTopics = counts.size > subscribedTopics.size;
  const sizeAfterAdding = counts.size;
  for (const topic of removed) adjustCount(topic, -1);
  const isUnchanged = !hasNewTopics && counts.size === sizeAfterAdding;
  return { subscribedTopics: counts.freeze(), topicSetToken: isUnchanged ? topicSetToken : {} };
}
