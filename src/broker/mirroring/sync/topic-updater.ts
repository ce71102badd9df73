import { ErrorCode, isRetriable } from '../../../base/errors.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { DynamicBrokerConfigs } from '../../../config/dynamic/dynamic-broker-configs.ts';
import { ConfigResourceType } from '../../../metadata/configs/configurations-image.ts';
import { effectiveBrokerConfig } from '../../../metadata/configs/effective-broker-config.ts';
import { chunksOf } from '../../../mirroring/catalog/chunks.ts';
import { blocker, warning } from '../../../mirroring/catalog/problems.ts';
import { configChanges, deleteRetentionMsOf } from '../../../mirroring/catalog/topic-configs.ts';
import type { SourceTopic } from '../../../mirroring/source-catalog.ts';
import type { MirrorProblem, MirrorProgress } from '../../../protocol/mirrors/mirror-status.ts';
import { isDivergence } from '../../../mirroring/catalog/failback.ts';
import { fenceOf, type MirroredTopic } from './mirrored-topics.ts';
import type { CommandResult, SyncSession } from './sync-session.ts';

const CONCURRENT_TOPICS = 100;

/** Applies the source's configs and partition counts. Lives for one pass over the topics. */
export class TopicUpdater {
  readonly #session: SyncSession;
  readonly #brokerConfigs: DynamicBrokerConfigs;
  #progress: ReturnType<SyncSession['progress']> | null = null;

  constructor(session: SyncSession) {
    this.#session = session;
    this.#brokerConfigs = new DynamicBrokerConfigs(session.context.config);
  }

  changes(
    topic: string,
    source: SourceTopic['configs'],
  ): { readonly configs: Readonly<Record<string, string>>; readonly problems: MirrorProblem[] } {
    if (source === null) return { configs: {}, problems: [] };
    const { settings, metadataCache } = this.#session.context;
    const broker = effectiveBrokerConfig(this.#brokerConfigs, metadataCache.image.configs);
    const local = metadataCache.image.configs.of(ConfigResourceType.TOPIC, topic);
    const { configs, rejections } = configChanges(source, settings.topicConfigs, broker, local);
    return { configs, problems: rejections.map((rejection) => configProblem(topic, rejection)) };
  }

  async update(topic: MirroredTopic, source: SourceTopic): Promise<MirrorProblem[]> {
    const session = this.#session;
    const { configs, problems } = this.changes(topic.topic, source.configs);
    const localCount = session.topics.partitionCount(topic);
    const partitionCount = Math.max(localCount, source.partitionCount);
    const sourceDeleteRetentionMs = await this.#deleteRetentionMs(topic, source);
    const isOtherwiseEqual =
      partitionCount === localCount && sourceDeleteRetentionMs === topic.sourceDeleteRetentionMs;
    if ((isOtherwiseEqual && Object.keys(configs).length === 0) || session.topics.hasDiverged(topic))
      return problems;
    if (await this.#mayBeRecreated(topic)) {
      const message = `Changes to ${topic.topic} are not copied until all its partitions have reached the source.`;
      return [...problems, blocker('source-unavailable', topic.topic, message)];
    }
    const command = {
      type: 'update-topic',
      ...fenceOf(topic),
      partitionCount,
      sourceDeleteRetentionMs,
    } as const;
    const result = await session.submit({ ...command, configs });
    // Rejected configs must not hold back new partitions.
    if (result.errorCode === ErrorCode.INVALID_CONFIG && !isOtherwiseEqual)
      await session.submit({ ...command, configs: {} });
    return [...problems, ...commandProblems(topic.topic, result)];
  }

  /** A longer retention brings back no tombstones, so it applies only once none can have been missed. */
  async #deleteRetentionMs(topic: MirroredTopic, { configs }: SourceTopic): Promise<number | null> {
    const storedMs = topic.sourceDeleteRetentionMs;
    const currentMs = configs === null ? storedMs : deleteRetentionMsOf(configs);
    if (storedMs === null || (currentMs ?? Infinity) <= storedMs) return currentMs;
    const reports = await this.#reportsOf(topic);
    const timely = reports.filter((report) => report?.state === 'mirroring' && report.lagMs <= storedMs);
    return timely.length === this.#session.topics.partitionCount(topic) ? currentMs : storedMs;
  }

  async #reportsOf({ topic }: MirroredTopic): Promise<(MirrorProgress | undefined)[]> {
    this.#progress ??= this.#session.progress(this.#session.topics.readOnly());
    return (await this.#progress).get(topic) ?? [];
  }

  /** Without topic IDs, only the leaders can detect a recreated topic, once they reach the source again. */
  async #mayBeRecreated(topic: MirroredTopic): Promise<boolean> {
    if (topic.sourceTopicId !== ZERO_UUID || topic.phase !== 'mirroring') return false;
    const reports = await this.#reportsOf(topic);
    return this.#session.topics
      .partitions(topic)
      .some(({ stop }, i) => (stop === null ? reports[i]?.state !== 'mirroring' : isDivergence(stop)));
  }
}

/** Runs `work` for a bounded number of topics at a time, and lets other events run in between. */
export async function forTopics<T>(
  session: SyncSession,
  topics: readonly T[],
  work: (topic: T) => Promise<MirrorProblem[]>,
): Promise<MirrorProblem[]> {
  const problems: MirrorProblem[] = [];
  for (const chunk of chunksOf(topics, CONCURRENT_TOPICS)) {
    problems.push(...(await Promise.all(chunk.map(work))).flat());
    if (chunk.length === CONCURRENT_TOPICS) await session.sleep(0);
  }
  return problems;
}

export function commandProblems(topic: string, { errorCode, message }: CommandResult): MirrorProblem[] {
  if (errorCode === ErrorCode.NONE) return [];
  const isTransient = isRetriable(errorCode) || errorCode === ErrorCode.INVALID_UPDATE_VERSION;
  const code = isTransient ? 'destination-unavailable' : 'topic-rejected';
  return [blocker(code, topic, `Cannot create or update topic ${topic}: ${message}`)];
}

function configProblem(topic: string, rejection: string): MirrorProblem {
  const message = `A config of ${topic} is not copied: ${rejection}. Choose a value with topic.config.NAME.`;
  return warning('config-rejected', topic, message);
}
