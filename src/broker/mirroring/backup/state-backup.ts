/** Backs up everything but records. Broker configs, credentials and mirror definitions are never uploaded. */
import { awaitResult, type Steps } from '../../../base/steps.ts';
import { topicConfigs } from '../../../config/tables/topic.ts';
import { isTopicConfig, topicConfigValue } from '../../../config/topic-config.ts';
import {
  isOfDeletedTopic,
  type OffsetAndMetadata,
} from '../../../coordinator/group/offsets/offset-and-metadata.ts';
import { responseResult } from '../../../coordinator/runtime/coordinator-result.ts';
import { ConfigResourceType } from '../../../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { GROUP_METADATA_TOPIC, isBrokerOwnedTopic } from '../../../metadata/topics/internal-topics.ts';
import {
  type ACLS,
  GROUPS,
  type OFFSETS,
  type RowOf,
  type TOPICS,
} from '../../../mirroring/bucket/backup-documents.ts';
import { parseVersion } from '../../../mirroring/bucket/backup-keys.ts';
import type { Partition } from '../../../replication/partition.ts';
import { attempt, TieringError } from '../../../tiering/tasks/tiering-error.ts';
import type { BackupContext } from './backup-context.ts';
import type { BackupStore } from './backup-store.ts';
import { BackupCleanup } from './backup-cleanup.ts';
import {
  type Corruption,
  currentCorruption,
  flushOnlyReplica,
  hasChangedSince,
  hasRestartedSince,
} from './lost-log.ts';

type Entries<Key, Value> = Iterable<readonly [Key, Value]>;
type CommittedOffsets = Entries<string, Entries<string, Entries<number, OffsetAndMetadata>>>;

export class StateBackup {
  readonly #context: BackupContext;
  readonly #store: BackupStore;
  readonly #cleanup: BackupCleanup;
  /** The group documents that this broker has saved, which it need not download to check for a loss. */
  readonly #savedGroups = new Map<
    string,
    Readonly<{ key: string | undefined; leaderEpoch: number; header: Corruption }>
  >();

  constructor(context: BackupContext, store: BackupStore) {
    this.#context = context;
    this.#store = store;
    this.#cleanup = new BackupCleanup(context, store);
  }

  *run(): Steps<void> {
    const { ports, config, metadataCache, partitions } = this.#context;
    const store = this.#store;
    const savedMs = ports.clock.wallMs();
    const { nodeId } = config();
    const { image } = metadataCache;
    const confirmed: string[] = [];
    let failure: TieringError | null = null;
    for (const shard of partitions.ofTopic(GROUP_METADATA_TOPIC)?.values() ?? []) {
      if (!shard.isLeader) continue;
      const outcome = yield* attempt(this.#saveGroups(shard, savedMs));
      if (!(outcome instanceof TieringError)) confirmed.push(outcome);
      else if (outcome.kind === 'store') throw outcome;
      else
        failure = new TieringError(
          outcome.kind,
          `cannot copy ${GROUP_METADATA_TOPIC}-${shard.partition}: ${outcome.message}`,
        );
    }
    yield* store.save(`offsets.${nodeId}`, 0, { savedMs, rows: offsetRows(partitions.all()) });
    const isFirstBroker = ![...image.cluster.brokers.keys()].some(
      (id) => id < nodeId && image.cluster.isUnfenced(id),
    );
    if (isFirstBroker) {
      yield* this.#saveMetadata(image, savedMs);
      confirmed.push('topics');
    }
    yield* store.save(`heartbeat.${nodeId}`, 0, { savedMs, header: { savedMs }, rows: confirmed });
    if (isFirstBroker) yield* this.#cleanup.run(image);
    if (failure !== null) throw failure;
  }

  /** The topics come last, because a restore ignores a backup without them. */
  *#saveMetadata(image: MetadataImage, savedMs: number): Steps<void> {
    const defaults: Record<string, string> = {};
    for (const name of Object.keys(topicConfigs).filter(isTopicConfig)) {
      const { text } = topicConfigValue(this.#context.config(), new Map(), name);
      if (text !== null) defaults[name] = text;
    }
    const header = {
      defaults,
      groupShardCount: image.topics.byName(GROUP_METADATA_TOPIC)?.partitionCount ?? 0,
    };
    yield* this.#store.save('acls', image.provenance.offset, { savedMs, rows: aclRows(image) });
    yield* this.#store.save('topics', image.provenance.offset, { savedMs, header, rows: topicRows(image) });
  }

  /**
   * Retires the document of a deleted offsets topic, and keeps that of a log that may have lost records.
   * @returns the header for the next version
   */
  *#checkSavedGroups(name: string, shard: Partition): Steps<Corruption> {
    const { topic, partition, leaderEpoch, log } = shard;
    if (log === null) throw new TieringError('local', 'the log is offline');
    const own = this.#savedGroups.get(name);
    const header = currentCorruption(this.#context, shard, own?.header);
    const { metadataCache } = this.#context;
    const isNewLeader = own?.leaderEpoch !== leaderEpoch;
    // The round's listing may predate the election.
    if (isNewLeader) yield* this.#store.refresh(name);
    const key = this.#store.newestKey(name) ?? '';
    const version = parseVersion(key);
    if (version === null) return header;
    const { topics, provenance } = metadataCache.image;
    if (version.rank > (topics.byName(GROUP_METADATA_TOPIC)?.partition(partition)?.leaderEpoch ?? Infinity)) {
      // If the writer had later metadata, it is this broker's successor.
      if (version.metadataOffset > provenance.offset) return header;
      yield* this.#store.takeOver(name, Infinity, yield* this.#store.read(key, GROUPS));
      yield* this.#store.delete(this.#store.documents.get(name)?.splice(0) ?? []);
      return header;
    }
    if (own?.key === key && !isNewLeader && !hasChangedSince(header, own.header)) return header;
    const hasRestarted = hasRestartedSince(log, version.rank);
    const saved = yield* this.#store.read(key, GROUPS);
    if (hasRestarted || hasChangedSince(header, saved?.header))
      yield* this.#store.keep(name, { topic, partition, leaderEpoch }, saved);
    if (isNewLeader) yield* this.#store.takeOver(name, leaderEpoch, saved);
    return { ...header, corruptedMs: Math.max(header.corruptedMs, saved?.header.corruptedMs ?? 0) };
  }

  /** Returns the document's name. */
  *#saveGroups(shard: Partition, savedMs: number): Steps<string> {
    const { partition, leaderEpoch } = shard;
    const { groups, metadataCache } = this.#context;
    const name = `groups.${partition}`;
    const header = yield* this.#checkSavedGroups(name, shard);
    const committed = yield* awaitResult<CommittedOffsets | null>((done) =>
      groups.writeToPartition(
        partition,
        ({ state }) => responseResult(state.context.committed(state.offsets.byGroup)),
        (_errorCode, offsets) => done(offsets),
      ),
    );
    if (committed === null) throw new TieringError('local', 'the coordinator is not available');
    yield* flushOnlyReplica(this.#context, shard);
    const known = metadataCache.image.topics;
    function* rows(): Iterable<RowOf<typeof GROUPS>> {
      for (const [groupId, topics] of committed ?? [])
        for (const [topic, offsets] of topics) {
          const topicId = known.byName(topic)?.id;
          for (const [index, offset] of offsets)
            if (topicId !== undefined && !isOfDeletedTopic(offset, topicId))
              yield {
                groupId,
                topicId,
                partition: index,
                offset: offset.committedOffset,
                metadata: offset.metadata,
              };
        }
    }
    yield* this.#store.save(name, leaderEpoch, { savedMs, header, rows: rows() });
    this.#savedGroups.set(name, { key: this.#store.newestKey(name), leaderEpoch, header });
    return name;
  }
}

function* topicRows(image: MetadataImage): Iterable<RowOf<typeof TOPICS>> {
  for (const topic of image.topics.all()) {
    const { name, id: topicId, partitionCount } = topic;
    if (isBrokerOwnedTopic(name)) continue;
    const { replicas = [], removingReplicas = [] } = topic.partition(0) ?? {};
    const entries = [...image.configs.of(ConfigResourceType.TOPIC, name)];
    const configs = Object.fromEntries(entries.filter(([config]) => isTopicConfig(config)));
    yield {
      name,
      topicId,
      partitionCount,
      replicationFactor: replicas.length - removingReplicas.length,
      configs,
    };
  }
}

function* aclRows(image: MetadataImage): Iterable<RowOf<typeof ACLS>> {
  for (const { value } of image.acls.records.values()) {
    const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = value;
    yield {
      resourceType,
      resourceName,
      resourcePatternType: patternType,
      principal,
      host,
      operation,
      permissionType,
    };
  }
}

function* offsetRows(replicas: Iterable<Partition>): Iterable<RowOf<typeof OFFSETS>> {
  for (const { topic, topicId, partition, log } of replicas) {
    if (log === null || log.logEndOffset === 0 || isBrokerOwnedTopic(topic)) continue;
    const { logStartOffset, highWatermark, config } = log;
    const isUploaded = config.tiering !== null || config.cleanupPolicy.includes('compact');
    yield { topicId, partition, leaderEpoch: log.latestEpoch, logStartOffset, highWatermark, isUploaded };
  }
}
