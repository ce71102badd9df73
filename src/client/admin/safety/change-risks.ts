/** Finds the risks of a change before it is applied, for the CLI, the HTTP API and the console. */
import { REPLAY_TOPIC } from '../../../base/replay-topic.ts';
import { ClientError } from '../../client-error.ts';
import { REMOTE_METADATA_TOPIC } from '../../metadata-cache.ts';
import type { Admin } from '../admin.ts';
import { type ConfigChange, ConfigOperation, ResourceType } from '../configs.ts';
import { checkCompaction } from './compaction.ts';
import { checkMinIsr } from './min-isr.ts';
import { checkRegistryTopic } from './registry-topic.ts';
import type { Risk, TopicChange } from './topic-change.ts';
import { checkTrimming } from './trimming.ts';

interface InternalTopic {
  readonly code: Risk['code'];
  readonly consequence: string;
  /** The only values of these configs that keep the topic's records. */
  readonly requiredConfigs: ReadonlyMap<string, string>;
}

const COMPACTED = new Map([['cleanup.policy', 'compact']]);
const KEPT_FOREVER = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', '-1'],
  ['retention.bytes', '-1'],
]);

const INTERNAL_TOPICS: ReadonlyMap<string, InternalTopic> = new Map<string, InternalTopic>([
  [
    '__consumer_offsets',
    {
      code: 'INTERNAL_TOPIC',
      consequence: 'lose the offsets of consumer groups',
      requiredConfigs: COMPACTED,
    },
  ],
  [
    '__transaction_state',
    { code: 'INTERNAL_TOPIC', consequence: 'leave transactions open forever', requiredConfigs: COMPACTED },
  ],
  [
    '__share_group_state',
    {
      code: 'INTERNAL_TOPIC',
      consequence: 'lose the progress of share groups',
      requiredConfigs: KEPT_FOREVER,
    },
  ],
  [
    REPLAY_TOPIC,
    {
      code: 'INTERNAL_TOPIC',
      consequence: 'make replays write their records again',
      requiredConfigs: COMPACTED,
    },
  ],
  [
    REMOTE_METADATA_TOPIC,
    {
      code: 'REMOTE_METADATA_TOPIC',
      consequence: 'make the remote records of every tiered topic unreadable',
      requiredConfigs: KEPT_FOREVER,
    },
  ],
]);

/**
 * Changes nothing. A check that cannot run, such as for lack of a permission, yields `CHECK_FAILED`. That
 * blocks the change, unless the brokers enforce the rule themselves.
 */
export async function findRisks(admin: Admin, change: TopicChange, registryTopic?: string): Promise<Risk[]> {
  const isInternal = (topic: string): boolean => INTERNAL_TOPICS.has(topic);
  return [
    ...(await checkRegistryTopic(admin, change, registryTopic).catch(asRisk('the schema registry'))),
    ...checkInternalTopics(change),
    ...(await checkCompaction(admin, change, isInternal, registryTopic).catch(asRisk('compaction'))),
    ...(await checkMinIsr(admin, change).catch(asRisk('min.insync.replicas'))),
    ...(await checkTrimming(admin, change)),
  ];
}

function checkInternalTopics(change: TopicChange): Risk[] {
  return [...INTERNAL_TOPICS].flatMap(([topic, { code, consequence, requiredConfigs }]) => {
    const isHarmful = ({ name, operation, value }: ConfigChange): boolean =>
      requiredConfigs.has(name) && (operation !== ConfigOperation.SET || value !== requiredConfigs.get(name));
    const isAffected =
      change.kind === 'alter-configs'
        ? change.resource.type === ResourceType.TOPIC &&
          change.resource.name === topic &&
          change.changes.some(isHarmful)
        : 'topics' in change && change.topics.includes(topic);
    const message = `The cluster stores its own state in ${topic}. This change can ${consequence}.`;
    return isAffected ? { code, message, isBlocking: true } : [];
  });
}

function asRisk(subject: string): (error: unknown) => Risk[] {
  return (error) => {
    if (!(error instanceof ClientError)) throw error;
    const message = `Cannot check the effect on ${subject} (${error.message}).`;
    return [{ code: 'CHECK_FAILED', message, isBlocking: true }];
  };
}
