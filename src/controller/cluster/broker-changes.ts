import { assert } from '../../base/assert.ts';
import { partitionKey } from '../../base/partition-key.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { BrokerRegistration } from '../../metadata/cluster/broker-registration.ts';
import {
  isOnlineDirectory,
  isReservedDirectory,
  isSameDirectories,
} from '../../metadata/cluster/directory-id.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import { directoryOf, type PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import { hasCordonedLogDirs } from '../../metadata/features/metadata-version.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import { type ControllerContext, isActive, isDirectoryOnline, topicRules } from '../controller-context.ts';
import { changePartition, bumpLeaderEpoch } from '../partitions/partition-change.ts';
import type { TopicIdPartition } from '../partitions/replica-index.ts';
import { machineCount } from '../../metadata/cluster/machines.ts';

/** A broker state change that affects partitions. A broker id is null if it does not apply. */
interface BrokerChange {
  /** Broker to remove from every ISR and from leadership. */
  readonly removed: number | null;
  /** Broker that becomes eligible for leadership. */
  readonly added: number | null;
  /** Like `removed`, but the broker shut down uncleanly and may have lost acknowledged records. */
  readonly unclean: number | null;
  /** Whether the replicas of `unclean` are known to have lost records. */
  readonly hasLostRecords?: boolean;
}

const NO_BROKER_CHANGE: BrokerChange = { removed: null, added: null, unclean: null };

/**
 * Maximum partition changes per batch for the transitions that run incrementally, so that they do not block
 * the event loop.
 */
const MAX_CHANGES_PER_BATCH = 512;

/** One batch of partition changes. `isComplete` is false if more batches may be needed. */
export interface ChangeBatch {
  readonly records: MetadataRecord[];
  readonly isComplete: boolean;
}

/** Generates the next batch of records for fencing a broker. The last batch contains the fencing record. */
export function fenceBrokerIncrementally(
  context: ControllerContext,
  broker: BrokerRegistration,
): ChangeBatch {
  const partitions = context.state.index.iterateWithIsrMember(broker.id);
  const records = leaderAndIsrUpdates(
    context,
    partitions,
    { ...NO_BROKER_CHANGE, removed: broker.id },
    MAX_CHANGES_PER_BATCH,
  );
  if (records.length === MAX_CHANGES_PER_BATCH) return { records, isComplete: false };
  return { records: [...records, registrationChange(broker, { fenced: 1 })], isComplete: true };
}

/**
 * Generates all records that fence a broker at once, moving its leaderships first. In controlled shutdown,
 * a broker on the only machine retains leadership of its single-replica partitions (see `retainsLeadership`).
 */
export function fenceBroker(context: ControllerContext, broker: BrokerRegistration): MetadataRecord[] {
  const isrPartitions = context.state.index.withIsrMember(broker.id);
  const isRetaining = broker.inControlledShutdown && retainsLeadership(context, broker.id);
  const partitions = isRetaining
    ? isrPartitions.filter((topicPartition) => soleReplicaPartition(context, broker, topicPartition) === null)
    : isrPartitions;
  return [
    ...leaderAndIsrUpdates(context, partitions, { ...NO_BROKER_CHANGE, removed: broker.id }),
    registrationChange(broker, { fenced: 1 }),
  ];
}

/**
 * Generates the records that unfence a broker and elect it for the leaderless partitions it is eligible to
 * lead.
 */
export function unfenceBroker(context: ControllerContext, broker: BrokerRegistration): MetadataRecord[] {
  return [
    registrationChange(broker, { fenced: -1 }),
    ...leaderAndIsrUpdates(context, context.state.index.withoutLeader(), {
      ...NO_BROKER_CHANGE,
      added: broker.id,
    }),
  ];
}

/** Generates the next batch of records for a broker's controlled shutdown. */
export function shutDownBroker(context: ControllerContext, broker: BrokerRegistration): ChangeBatch {
  const shutdownRecords = broker.inControlledShutdown
    ? []
    : [registrationChange(broker, { inControlledShutdown: 1 })];
  const partitions = context.state.index.iterateWithIsrMember(broker.id);
  const partitionChanges = leaderAndIsrUpdates(
    context,
    partitions,
    { ...NO_BROKER_CHANGE, removed: broker.id },
    MAX_CHANGES_PER_BATCH,
  );
  return {
    records: [...shutdownRecords, ...partitionChanges],
    isComplete: partitionChanges.length < MAX_CHANGES_PER_BATCH,
  };
}

/**
 * Whether a broker remains the leader in the metadata while it is shut down. This applies to the brokers of
 * the only machine, since none of them could take over, and they stop and start together.
 *
 * Its partitions get a leader epoch bump at shutdown instead of going offline, so the next startup writes no
 * records for them and truncation is still detected by epoch. See also `releaseRetainedLeadership`.
 */
export function retainsLeadership({ state }: ControllerContext, brokerId: number): boolean {
  const { cluster } = state.image;
  return cluster.brokers.has(brokerId) && machineCount(cluster) === 1;
}

/**
 * Takes offline the partitions whose leadership a fenced broker has retained (see `retainsLeadership`).
 * Called when a new broker registers on `newMachineId`.
 */
export function releaseRetainedLeadership(
  context: ControllerContext,
  newMachineId: number,
): MetadataRecord[] {
  const { image, index } = context.state;
  return [...image.cluster.brokers.values()].flatMap(({ id, fenced, machineId }) =>
    fenced && machineId !== newMachineId && index.leadsAny(id)
      ? leaderAndIsrUpdates(context, index.withIsrMember(id), { ...NO_BROKER_CHANGE, removed: id })
      : [],
  );
}

/**
 * Counterpart of `shutDownBroker` for a broker that retains leadership. Bumps the next batch of leader
 * epochs.
 */
export function bumpLeaderEpochs(context: ControllerContext, broker: BrokerRegistration): ChangeBatch {
  const records = broker.inControlledShutdown
    ? []
    : [registrationChange(broker, { inControlledShutdown: 1 })];
  const { image, index } = context.state;
  const pending = context.heartbeats.pendingEpochBumps(broker.id, broker.epoch, () =>
    index.iterateWithIsrMember(broker.id),
  );
  for (let count = 0; count < MAX_CHANGES_PER_BATCH; count++) {
    const next = pending.next();
    if (next.done === true) return { records, isComplete: true };
    const { topicId, partitionId } = next.value;
    const partition = soleReplicaPartition(context, broker, next.value);
    if (partition !== null)
      records.push(bumpLeaderEpoch(topicId, partitionId, partition, image.features.metadataVersion));
  }
  return { records, isComplete: false };
}

/** Returns the partition if the broker is its leader and only replica, or null otherwise. */
function soleReplicaPartition(
  context: ControllerContext,
  broker: BrokerRegistration,
  { topicId, partitionId }: TopicIdPartition,
): PartitionRegistration | null {
  const partition = context.state.image.topics.partition(topicId, partitionId);
  return partition?.leader === broker.id && partition.replicas.length === 1 ? partition : null;
}

/**
 * Elects leaders for leaderless partitions that have an eligible replica. These can exist if the previous
 * controller failed partway through a multi-batch change.
 */
export function electMissingLeaders(context: ControllerContext): MetadataRecord[] {
  // Avoid scanning every partition in vain, for example when a single node restarts after a clean shutdown.
  if (!hasActiveBroker(context)) return [];
  return leaderAndIsrUpdates(context, context.state.index.withoutLeader(), NO_BROKER_CHANGE);
}

/**
 * Generates the next batch of elections for leaderless partitions whose topic allows unclean leader election.
 */
export function electUncleanLeaders(context: ControllerContext): ChangeBatch {
  if (!hasActiveBroker(context)) return { records: [], isComplete: true };
  const records = leaderAndIsrUpdates(
    context,
    uncleanCandidates(context),
    NO_BROKER_CHANGE,
    MAX_CHANGES_PER_BATCH,
  );
  return { records, isComplete: records.length < MAX_CHANGES_PER_BATCH };
}

function* uncleanCandidates(context: ControllerContext): IterableIterator<TopicIdPartition> {
  const { image, index } = context.state;
  let topicId: Uuid | null = null;
  let isAllowed = false;
  for (const topicPartition of index.withoutLeader()) {
    if (topicId !== topicPartition.topicId) {
      const { id, name } = image.topics.byId(topicPartition.topicId) as TopicImage;
      topicId = id;
      isAllowed = topicRules(context, name).election === 'unclean';
    }
    if (isAllowed) yield topicPartition;
  }
}

function hasActiveBroker(context: ControllerContext): boolean {
  for (const brokerId of context.state.image.cluster.brokers.keys())
    if (isActive(context, brokerId)) return true;
  return false;
}

/** Generates the records that remove a broker from every ISR and unregister it. */
export function removeBroker(context: ControllerContext, broker: BrokerRegistration): MetadataRecord[] {
  const { index } = context.state;
  const partitions = distinct([...index.withIsrMember(broker.id), ...index.withElrMember(broker.id)]);
  return [
    ...leaderAndIsrUpdates(context, partitions, { ...NO_BROKER_CHANGE, removed: broker.id }),
    metadataRecord('UnregisterBrokerRecord', { brokerId: broker.id, brokerEpoch: broker.epoch }),
  ];
}

/**
 * Generates the partition changes for a new incarnation of a broker, which is removed from every ISR. After a
 * clean shutdown, it keeps any retained leadership whose log directory is still online. Replicas in a missing
 * directory may be recreated empty, so they count as having lost their records.
 */
export function replaceIncarnation(
  context: ControllerContext,
  broker: BrokerRegistration,
  wasClean: boolean,
): MetadataRecord[] {
  const { index, image } = context.state;
  const brokerId = broker.id;
  const isRetained = (topicPartition: TopicIdPartition): boolean => {
    const partition = soleReplicaPartition(context, broker, topicPartition);
    return partition !== null && isOnlineDirectory(directoryOf(partition, brokerId), broker.logDirs);
  };
  const isRetaining = wasClean && retainsLeadership(context, brokerId);
  const isrPartitions = index
    .withIsrMember(brokerId)
    .filter((topicPartition) => !isRetaining || !isRetained(topicPartition));
  const partitions = distinct([...isrPartitions, ...index.withElrMember(brokerId)]);
  const isInMissingDirectory = ({ topicId, partitionId }: TopicIdPartition): boolean => {
    const partition = image.topics.partition(topicId, partitionId) as PartitionRegistration;
    const directoryId = directoryOf(partition, brokerId);
    return !isOnlineDirectory(directoryId, broker.logDirs) && !isReservedDirectory(directoryId);
  };
  return [
    ...removeIncompleteReplicas(context, brokerId, partitions.filter(isInMissingDirectory)),
    ...leaderAndIsrUpdates(
      context,
      (wasClean ? isrPartitions : partitions).filter(
        (topicPartition) => !isInMissingDirectory(topicPartition),
      ),
      wasClean ? { ...NO_BROKER_CHANGE, removed: brokerId } : { ...NO_BROKER_CHANGE, unclean: brokerId },
    ),
  ];
}

/** Removes a broker from the ISR and ELR of partitions whose records it has lost. */
export function removeIncompleteReplicas(
  context: ControllerContext,
  brokerId: number,
  partitions: readonly TopicIdPartition[],
): MetadataRecord[] {
  return leaderAndIsrUpdates(context, partitions, {
    ...NO_BROKER_CHANGE,
    unclean: brokerId,
    hasLostRecords: true,
  });
}

/**
 * Removes the broker from the ISR of every partition that it hosts in a failed log directory, and removes the
 * directory from its registration.
 */
export function handleOfflineDirectories(
  context: ControllerContext,
  broker: BrokerRegistration,
  offline: readonly Uuid[],
): MetadataRecord[] {
  const remaining = broker.logDirs.filter((id) => !offline.includes(id));
  // None of the reported directories is still registered, so there is nothing left to do.
  if (remaining.length === broker.logDirs.length) return [];
  const { topics } = context.state.image;
  const affected = context.state.index.withIsrMember(broker.id).filter(({ topicId, partitionId }) => {
    const partition = topics.partition(topicId, partitionId);
    const replicaIndex = partition?.replicas.indexOf(broker.id) ?? -1;
    return replicaIndex >= 0 && offline.includes(partition?.directories[replicaIndex] as Uuid);
  });
  // Update the registration last. The records may span several batches, and if the controller fails partway
  // through, the broker's next heartbeat reports the directory again.
  return [
    ...leaderAndIsrUpdates(context, affected, { ...NO_BROKER_CHANGE, removed: broker.id }),
    registrationChange(broker, { logDirs: remaining }),
  ];
}

/** Records the cordoned directories of a heartbeat if they have changed. Null means not reported. */
export function handleCordonedDirectories(
  { state }: ControllerContext,
  broker: BrokerRegistration,
  cordoned: readonly Uuid[] | null,
): MetadataRecord[] {
  if (cordoned === null || !hasCordonedLogDirs(state.image.features.metadataVersion)) return [];
  if (isSameDirectories(cordoned, broker.cordonedLogDirs ?? [])) return [];
  return [registrationChange(broker, { cordonedLogDirs: [...cordoned] })];
}

/**
 * Generates up to `maxRecords` records that update the ISR and leader of `partitions` after a broker change.
 */
function leaderAndIsrUpdates(
  context: ControllerContext,
  partitions: Iterable<TopicIdPartition>,
  { removed, added, unclean, hasLostRecords = false }: BrokerChange,
  maxRecords = Number.POSITIVE_INFINITY,
): MetadataRecord[] {
  const records: MetadataRecord[] = [];
  // The image still shows `added` as fenced, because its unfence record has not been replayed yet.
  const willBeActive = (brokerId: number): boolean =>
    brokerId !== removed && brokerId !== unclean && (brokerId === added || isActive(context, brokerId));
  let topic: TopicImage | null = null;
  let rules: ReturnType<typeof topicRules> | null = null;
  for (const { topicId, partitionId } of partitions) {
    if (records.length >= maxRecords) break;
    // Partitions are grouped by topic, so the rules are looked up once per topic.
    if (topic?.id !== topicId || rules === null) {
      topic = context.state.image.topics.byId(topicId) as TopicImage;
      rules = topicRules(context, topic.name);
    }
    const partition = topic.partition(partitionId);
    assert(partition !== undefined, `replica index refers to unknown partition ${topic.name}-${partitionId}`);
    if (unclean !== null) context.recovery.removeReport({ topicId, partitionId }, unclean);
    const record = changePartition(
      topicId,
      partitionId,
      partition,
      {
        isr: partition.isr.filter((replica) => replica !== removed && replica !== unclean),
        uncleanShutdown: unclean === null ? [] : [unclean],
        hasLostRecords,
      },
      {
        ...rules,
        // A running broker that lost records may still have the most complete log, so its report is awaited.
        isActive: hasLostRecords ? rules.isActive : willBeActive,
        isAcceptableLeader: (brokerId) =>
          willBeActive(brokerId) && isDirectoryOnline(context, partition, brokerId),
      },
    );
    if (record !== null) records.push(record);
  }
  return records;
}

/**
 * Removes duplicates. This is defensive, since a broker is never in both the ISR and the ELR of a partition.
 */
function distinct(partitions: readonly TopicIdPartition[]): TopicIdPartition[] {
  const seen = new Set<string>();
  return partitions.filter(({ topicId, partitionId }) => {
    const key = partitionKey(topicId, partitionId);
    return !seen.has(key) && seen.add(key);
  });
}

/**
 * Builds a BrokerRegistrationChangeRecord with the lowest version that can represent the change. For
 * `fenced`, 1 fences and -1 unfences; for `inControlledShutdown`, 1 starts the shutdown. 0 means no change.
 */
function registrationChange(
  broker: BrokerRegistration,
  change: { fenced?: number; inControlledShutdown?: number; logDirs?: Uuid[]; cordonedLogDirs?: Uuid[] },
): MetadataRecord {
  let version = 0;
  if (change.cordonedLogDirs !== undefined) version = 3;
  else if (change.logDirs !== undefined) version = 2;
  else if (change.inControlledShutdown !== undefined) version = 1;
  return metadataRecord(
    'BrokerRegistrationChangeRecord',
    {
      brokerId: broker.id,
      brokerEpoch: broker.epoch,
      fenced: change.fenced ?? 0,
      inControlledShutdown: change.inControlledShutdown ?? 0,
      cordonedLogDirs: change.cordonedLogDirs ?? null,
      logDirs: change.logDirs ?? [],
    },
    version,
  );
}
