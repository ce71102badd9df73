/** The changes that the safety checks understand, and the configs that would result from them. */
import { ErrorCode } from '../../../base/errors.ts';
import type { PartitionPlacement } from '../../../placement/placement.ts';
import { responseError } from '../../client-error.ts';
import type { TopicInfo } from '../../metadata-cache.ts';
import type { Admin, NewTopic } from '../admin.ts';
import {
  type ConfigChange,
  ConfigOperation,
  type ConfigResource,
  type DescribedConfig,
  describeConfigs,
  ResourceType,
} from '../configs.ts';

export interface ConfigsChange {
  readonly kind: 'alter-configs';
  readonly resource: ConfigResource;
  readonly changes: readonly ConfigChange[];
}

export type TopicChange =
  | { readonly kind: 'create-topic'; readonly topic: NewTopic }
  | {
      readonly kind: 'delete-topics' | 'delete-records' | 'add-partitions';
      readonly topics: readonly string[];
      /** The config changes that the same command applies to these topics first. */
      readonly precededBy?: readonly ConfigChange[];
    }
  | {
      readonly kind: 'reassign';
      readonly placements: readonly Pick<PartitionPlacement, 'topic' | 'partition' | 'replicas'>[];
    }
  | ConfigsChange;

export interface Risk {
  /** Stable, for scripts. */
  readonly code:
    | 'UNDER_MIN_ISR'
    | 'MIN_ISR_ABOVE_REPLICAS'
    | 'NO_SPARE_REPLICA'
    | 'REGISTRY_TOPIC'
    | 'REMOTE_METADATA_TOPIC'
    | 'INTERNAL_TOPIC'
    | 'COMPACTED_TOPIC'
    | 'CLEANUP_POLICY'
    | 'POLICY_VIOLATION'
    | 'CHECK_FAILED';
  readonly message: string;
  /** Whether the change is refused. Other risks are warnings. */
  readonly isBlocking: boolean;
}

/** Whether the brokers themselves reject the change, so that forcing it does not help. */
export function isRejection({ code }: Risk): boolean {
  return code === 'POLICY_VIOLATION';
}

/** Returns the messages of the risks that refuse a change unless it is forced. */
export function reasonsToForce(risks: readonly Risk[]): string[] {
  return risks.filter((risk) => risk.isBlocking && !isRejection(risk)).map(({ message }) => message);
}

const MAX_TOPICS_PER_REQUEST = 1_000;
const MAX_NAMED_TOPICS = 5;
/** DescribeConfigs source codes. A lower one takes precedence. */
export const Source = { TOPIC: 1, BROKER: 2, CLUSTER: 3 } as const;

/**
 * @param names null for all topics that the client may describe
 * @throws ClientError if a named topic is hidden, because it would seem to have no partitions
 */
export async function describeAffectedTopics(
  admin: Admin,
  names: readonly string[] | null,
): Promise<TopicInfo[]> {
  const topics = await admin.describeTopics(names);
  const hidden = topics.find(({ errorCode }) => errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  if (hidden !== undefined) throw responseError(`describe topic ${hidden.name}`, hidden.errorCode);
  return topics;
}

/**
 * Returns one config of each topic that exists.
 * @throws ClientError
 */
export async function fetchTopicConfig(
  admin: Admin,
  topics: readonly string[],
  configName: string,
): Promise<Map<string, DescribedConfig>> {
  const byTopic = new Map<string, DescribedConfig>();
  const resources = topics.map((name) => ({ type: ResourceType.TOPIC, name }));
  for (let start = 0; start < resources.length; start += MAX_TOPICS_PER_REQUEST) {
    const batch = resources.slice(start, start + MAX_TOPICS_PER_REQUEST);
    for (const { name, configs, error } of await describeConfigs(admin, batch, [configName])) {
      if (error !== null && error.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) throw error;
      if (configs[0] !== undefined) byTopic.set(name, configs[0]);
    }
  }
  return byTopic;
}

/** Returns a topic's value after a change to the topic or to brokers, or null if the change has no effect. */
export function changedValue(
  config: DescribedConfig,
  { type, name }: ConfigResource,
  { operation, value }: ConfigChange,
): string | null {
  const source = type === ResourceType.TOPIC ? Source.TOPIC : name === '' ? Source.CLUSTER : Source.BROKER;
  if (config.source < source) return null;
  if (operation === ConfigOperation.DELETE)
    return config.synonyms.find((synonym) => synonym.source > source)?.value ?? null;
  const [current, given] = [toList(config.value), toList(value)];
  if (operation === ConfigOperation.APPEND) return [...new Set([...current, ...given])].join();
  if (operation === ConfigOperation.SUBTRACT) return current.filter((item) => !given.includes(item)).join();
  return given.join();
}

export function formatTopics(topics: readonly string[]): string {
  const others = topics.length - MAX_NAMED_TOPICS;
  return topics.toSorted().slice(0, MAX_NAMED_TOPICS).join(', ') + (others > 0 ? ` and ${others} more` : '');
}

function toList(value: string | null): string[] {
  return value?.match(/[^\s,]+/g) ?? [];
}
