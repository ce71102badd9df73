import type { ConsumerGroupData } from './consumer-group-data.ts';

/** Topics added to and removed from a group's subscription. */
export interface SubscriptionChange {
  /** Whether the topics are subscribed to by name or matched by a regex. */
  readonly by: 'name' | 'regex';
  readonly removed: readonly string[];
  readonly added: readonly string[];
}

/** The part of a group's data that describes its subscribed topics. */
export type Subscribed = Pick<ConsumerGroupData, 'subscribedTopics' | 'topicSet'>;

/** Updates the subscription counts after a member's topics or a regex's matches have changed. */
export function withSubscriptions(
  { subscribedTopics, topicSet }: Subscribed,
  { by, removed, added }: SubscriptionChange,
): Subscribed {
  if (removed.length === 0 && added.length === 0) return { subscribedTopics, topicSet };
  const counts = subscribedTopics.toMutable();
  const count = (topic: string, change: number): void => {
    const before = counts.get(topic);
    const byName = (before?.byName ?? 0) + (by === 'name' ? change : 0);
    const byRegex = (before?.byRegex ?? 0) + (by === 'regex' ? change : 0);
    if (byName > 0 || byRegex > 0) counts.set(topic, { byName, byRegex });
    else counts.delete(topic);
  };
  // Add first, so that the count of a retained topic never drops to zero.
  for (const topic of added) count(topic, 1);
  const isLarger = counts.size > subscribedTopics.size;
  const largest = counts.size;
  for (const topic of removed) count(topic, -1);
  const isSame = !isLarger && counts.size === largest;
  return { subscribedTopics: counts.freeze(), topicSet: isSame ? topicSet : {} };
}
