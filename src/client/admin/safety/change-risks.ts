/** Finds the risks of a change that the cluster would accept. The CLI and the console warn about them. */
import { ClientError } from '../../client-error.ts';
import { REMOTE_METADATA_TOPIC } from '../../metadata-cache.ts';
import type { Admin } from '../admin.ts';
import { checkMinIsr } from './min-isr.ts';
import { checkRegistryTopic } from './registry-topic.ts';
import type { Risk, TopicChange } from './topic-change.ts';

/** Changes nothing. A check that cannot run yields the code `CHECK_FAILED`. */
export async function findRisks(admin: Admin, change: TopicChange, registryTopic?: string): Promise<Risk[]> {
  return [
    ...(await checkRegistryTopic(admin, change, registryTopic).catch(asRisk('the schema registry'))),
    ...checkRemoteMetadata(change),
    ...(await checkMinIsr(admin, change).catch(asRisk('min.insync.replicas'))),
  ];
}

function checkRemoteMetadata(change: TopicChange): Risk[] {
  if (!('topics' in change) || !change.topics.includes(REMOTE_METADATA_TOPIC)) return [];
  const message = `Tiered storage finds its segments through ${REMOTE_METADATA_TOPIC}. This change can make the remote records of every topic unreadable.`;
  return [{ code: 'REMOTE_METADATA_TOPIC', message }];
}

function asRisk(subject: string): (error: unknown) => Risk[] {
  return (error) => {
    if (!(error instanceof ClientError)) throw error;
    return [{ code: 'CHECK_FAILED', message: `Cannot check the effect on ${subject} (${error.message}).` }];
  };
}
