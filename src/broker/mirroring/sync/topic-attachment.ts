/** Creates the copy of a source topic, or adopts an existing topic. */
import { ErrorCode } from '../../../base/errors.ts';
import { Admin } from '../../../client/admin/admin.ts';
import { describeMirrors } from '../../../client/admin/mirror-admin.ts';
import { ConfigResourceType } from '../../../metadata/configs/configurations-image.ts';
import type { TopicImage } from '../../../metadata/topics/topics-image.ts';
import { checkFailback } from '../../../mirroring/catalog/failback.ts';
import { blocker } from '../../../mirroring/catalog/problems.ts';
import { deleteRetentionMsOf, restoredTiering } from '../../../mirroring/catalog/topic-configs.ts';
import type { SourceTopic } from '../../../mirroring/source-catalog.ts';
import type { TopicAttachment } from '../../../protocol/mirrors/mirror-commands.ts';
import type { MirrorDescription, MirrorProblem } from '../../../protocol/mirrors/mirror-status.ts';
import { asOperationalError, type SyncSession } from './sync-session.ts';
import { commandProblems, type TopicUpdater } from './topic-updater.ts';

const DESCRIBE_TIMEOUT_MS = 10_000;

type Adoption = TopicAttachment['adoption'];

/** Lives for one pass over the source's topics. */
export class TopicAttacher {
  readonly #session: SyncSession;
  #sourceMirrors: Promise<MirrorDescription[] | Error> | null = null;

  constructor(session: SyncSession) {
    this.#session = session;
  }

  async attach(source: SourceTopic, updater: TopicUpdater): Promise<MirrorProblem[]> {
    const session = this.#session;
    const { name: topic, topicId: sourceTopicId, partitionCount } = source;
    const adoption = await this.adoptionOf(source);
    if (adoption !== null && 'code' in adoption) return [adoption];
    // With this cluster's defaults, it could lose records that the source retains. The catalog reports it.
    if (source.configs === null) return [];
    const { settings, metadataCache, config } = session.context;
    const { configs: changes, problems } = updater.changes(topic, source.configs);
    const configs = { ...(session.isBucket ? restoredTiering(source.configs, config) : {}), ...changes };
    // A failback does not know which retention and cleanup policy applied since the cutover.
    const isFailback = typeof adoption?.syncedMs === 'number';
    const localConfigs = metadataCache.image.configs.of(ConfigResourceType.TOPIC, topic);
    const sourceDeleteRetentionMs =
      deleteRetentionMsOf(source.configs) ?? (isFailback ? deleteRetentionMsOf(localConfigs) : null);
    const attachment = { topic, sourceTopicId, partitionCount, configs, sourceDeleteRetentionMs, adoption };
    const brokerCount = metadataCache.image.cluster.brokers.size;
    let replicationFactor =
      settings.replicationFactor ?? Math.min(source.replicationFactor ?? -1, brokerCount);
    for (; ; replicationFactor--) {
      const result = await session.submit({ type: 'attach-topic', ...attachment, replicationFactor });
      // This broker's metadata is behind. The next pass sees whose topic it is.
      if (result.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return problems;
      const canReduce = settings.replicationFactor === null && replicationFactor > 1;
      if (result.errorCode !== ErrorCode.INVALID_REPLICATION_FACTOR || !canReduce)
        return [...problems, ...commandProblems(topic, result)];
    }
  }

  /** Null if no local topic has that name. */
  async adoptionOf(source: SourceTopic): Promise<Adoption | MirrorProblem> {
    const { metadataCache, settings, config, definition } = this.#session.context;
    const { name } = source;
    const local = metadataCache.image.topics.byName(name);
    if (local === undefined) return null;
    const owner = metadataCache.image.configs.of(ConfigResourceType.TOPIC, name).get('odradek.mirror');
    if (owner === definition.name) return null;
    if (owner !== undefined) return existsProblem(name, `belongs to mirror ${owner}`);
    const isSchemasTopic = name === config.get('odradek.schema.registry.topic');
    if (!isSchemasTopic && !settings.isFailback) return existsProblem(name, 'is not overwritten', true);
    if (local.partitionCount > source.partitionCount)
      return existsProblem(name, "has more partitions than the source's");
    const endOffsets = await this.#endOffsets(local);
    if (endOffsets === null)
      return blocker('destination-unavailable', name, `A leader of ${name} did not report its end offset.`);
    const adoption = { topicId: local.id, endOffsets, syncedMs: null };
    if (isSchemasTopic && endOffsets.every((offset) => offset === 0)) return adoption;
    if (!settings.isFailback) return existsProblem(name, 'is not empty', true);
    this.#sourceMirrors ??= this.#describeSourceMirrors().catch(asOperationalError);
    const mirrors = await this.#sourceMirrors;
    const existing = { ...adoption, clusterId: this.#session.context.clusterId };
    const outcome = checkFailback(mirrors, source, existing);
    if (typeof outcome === 'string') return existsProblem(name, `cannot fail back, because ${outcome}`);
    return { ...adoption, ...outcome };
  }

  async #describeSourceMirrors(): Promise<MirrorDescription[]> {
    const session = this.#session;
    const access = session.isBucket || session.isClosed ? null : session.context.openSource();
    if (access?.kind !== 'cluster') return [];
    const admin = new Admin(session.context.ports, { ...access.options, timeoutMs: DESCRIBE_TIMEOUT_MS });
    try {
      return (await session.within(3 * DESCRIBE_TIMEOUT_MS, describeMirrors(admin, null))) ?? [];
    } finally {
      admin.close();
    }
  }

  async #endOffsets(local: TopicImage): Promise<number[] | null> {
    const leaders = Array.from(local.inOrder(), ([, { leader }]) => leader);
    const endOffsets = leaders.map(() => -1);
    for (const leader of new Set(leaders)) {
      const ends = await this.#session.peers.endOffsets(leader, local.name).catch(asOperationalError);
      if (ends instanceof Error) return null;
      for (const { partition, endOffset } of ends)
        if (leaders[partition] === leader) endOffsets[partition] = endOffset;
    }
    return endOffsets.includes(-1) ? null : endOffsets;
  }
}

function existsProblem(topic: string, detail: string, offersFailback = false): MirrorProblem {
  const message =
    `Topic ${topic} already exists here and ${detail}. Save the records that you need and delete it ` +
    'here to copy it afresh, or add it to topics.exclude.' +
    (offersFailback ? ' If the source mirrored it from here, set failback=true.' : '');
  return blocker('topic-exists', topic, message);
}
