/** Finds the risks of a change that the cluster would accept. The CLI and the console warn about them. */
import { ClientError } from '../../client-error.ts';
import type { Admin } from '../admin.ts';
import { checkMinIsr } from './min-isr.ts';
import { checkRegistryTopic } from './registry-topic.ts';
import type { Risk, TopicChange } from './topic-change.ts';

/** Changes nothing. A check that cannot run yields the code `CHECK_FAILED`. */
export async function findRisks(admin: Admin, change: TopicChange, registryTopic?: string): Promise<Risk[]> {
  return [
    ...(await checkRegistryTopic(admin, change, registryTopic).catch(asRisk('the schema registry'))),
    ...(await checkMinIsr(admin, change).catch(asRisk('min.insync.replicas'))),
  ];
}

function asRisk(subject: string): (error: unknown) => Risk[] {
  return (error) => {
    if (!(error instanceof ClientError)) throw error;
    return [{ code: 'CHECK_FAILED', message: `Cannot check the effect on ${subject} (${error.message}).` }];
  };
}
