/** Predicts the topics for which the brokers reject DeleteRecords. */
import { ClientError } from '../../client-error.ts';
import type { Admin } from '../admin.ts';
import { MIRROR_CONFIG } from '../topic-mirror.ts';
import { fetchTopicConfig, formatTopics, type Risk, type TopicChange } from './topic-change.ts';

const OBSTACLES: readonly {
  readonly config: string;
  readonly applies: (value: string) => boolean;
  readonly reason: string;
}[] = [
  {
    config: MIRROR_CONFIG,
    applies: (mirror) => mirror !== '',
    reason: 'a mirror topic is read-only until its cutover',
  },
  {
    config: 'cleanup.policy',
    applies: (policy) => policy.includes('compact') && !policy.includes('delete'),
    reason: 'cleanup.policy must include "delete"',
  },
];

/** If the configs cannot be read, this only warns, because the brokers enforce the rules. */
export async function checkTrimming(admin: Admin, change: TopicChange): Promise<Risk[]> {
  if (change.kind !== 'delete-records') return [];
  const risks: Risk[] = [];
  try {
    for (const { config, applies, reason } of OBSTACLES) {
      const values = await fetchTopicConfig(admin, change.topics, config);
      const topics = change.topics.filter((topic) => applies(values.get(topic)?.value ?? ''));
      if (topics.length === 0) continue;
      const message = `Cannot trim ${formatTopics(topics)}: ${reason}.`;
      risks.push({ code: 'POLICY_VIOLATION', message, isBlocking: true });
    }
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    const message = `Cannot check whether the brokers will accept the deletion (${error.message}).`;
    risks.push({ code: 'CHECK_FAILED', message, isBlocking: false });
  }
  return risks;
}
