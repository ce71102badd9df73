import { partitionKey } from '../../base/partition-key.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { BrokerRegistration } from '../../metadata/cluster/broker-registration.ts';
import {
  isOnlineDirectory,
  isReservedDirectory,
  isSameDirectories,
} from '../../metadata/cluster/directory-id.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import {
  directoryOf,
  NO_LEADER,
  type PartitionRegistration,
} from '../../metadata/topics/partition-registration.ts';
import { hasCordonedLogDirs } from '../../metadata/features/metadata-version.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import { type ControllerContext, isActive, isDirectoryOnline, topicRules } from '../controller-context.ts';
import {
  type ChangeBatch,
  MAX_STARTUP_CHANGES,
  nextBatch,
  type PartitionUpdater,
} from '../partitions/change-batches.ts';
import { changePartition, bumpLeaderEpoch } from '../partitions/partition-change.ts';
import type { TopicIdPartition } from '../partitions/replica-index.ts';
import { machineCount } from '../../metadata/cluster/machines.ts';
import { unlistBrokers } from '../balancing/broker-lists.ts';
import { DRAIN_CONFIG, MAINTENANCE_CONFIG } from '../../placement/balancer-status.ts';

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

/** Generates the next batch of records for fencing a broker. The last batch contains the fencing record. */
export function fenceBrokerIncrementally(
  context: ControllerContext,
  broker: BrokerRegistration,
): ChangeBatch {
  const { records, isComplete } = leaveIsrs(context, broker);
  return {
    records: isComplete ? [...records, registrationChange(broker, { fenced: 1 })] : records,
    isComplete,
  };
}

/** @param isRetaining whether to skip the partitions of which the broker is the leader and only replica */
function leaveIsrs(context: ControllerContext, broker: BrokerRegistration, isRetaining = false): ChangeBatch {
  const remove = partitionUpdater(context, { ...NO_BROKER_CHANGE, removed: broker.id });
  return context.heartbeats
    .scansOf(broker.id, broker.epoch)
    .removal.nextBatch(context.state.index.iterateWithIsrMember(broker.id), (id) =>
      isRetaining && soleReplicaPartition(context, broker, id) !== null ? null : remove(id),
    );
}

/** Generates all records that fence a broker that has asked for it, moving its leaderships first. */
export function fenceBroker(context: ControllerContext, broker: BrokerRegistration): MetadataRecord[] {
  const partitions = context.state.index.iterateWithIsrMember(broker.id);
  return [
    ...leaderAndIsrUpdates(context, partitions, { ...NO_BROKER_CHANGE, removed: broker.id }),
    registrationChange(broker, { fenced: 1 }),
  ];
}

/**
 * Fences a broker that is about to exit. If it is still in too many ISRs for one batch, it enters or remains
 * in controlled shutdown instead. See also `retainsLeadership`.
 */
export function completeShutdown(context: ControllerContext, broker: BrokerRegistration): ChangeBatch {
  const isRetaining = broker.inControlledShutdown && retainsLeadership(context, broker.id);
  const { records, isComplete } = leaveIsrs(context, broker, isRetaining);
  if (!isComplete) return inControlledShutdown(broker, { records, isComplete });
  return { records: [...records, registrationChange(broker, { fenced: 1 })], isComplete };
}

/**
 * Generates the records that unfence a broker and elect it for the leaderless partitions it is eligible to
 * lead. If there are many, `continueElections` generates the remaining elections.
 */
export function unfenceBroker(context: ControllerContext, broker: BrokerRegistration): MetadataRecord[] {
  context.pendingElections.set(broker.id, context.state.index.iterateWithoutLeader());
  return [registrationChange(broker, { fenced: -1 }), ...nextElections(context, broker.id)];
}

/** Generates the next batch of `pendingElections`, which may be empty. */
export function continueElections(context: ControllerContext): MetadataRecord[] {
  for (const brokerId of context.pendingElections.keys()) {
    if (brokerId === null || isActive(context, brokerId)) return nextElections(context, brokerId);
    context.pendingElections.delete(brokerId);
  }
  return [];
}

function nextElections(context: ControllerContext, added: number | null): MetadataRecord[] {
  const { pendingElections, state } = context;
  const elect = partitionUpdater(context, { ...NO_BROKER_CHANGE, added });
  const isCandidate = ({ topicId, partitionId }: TopicIdPartition): boolean => {
    const partition = state.image.topics.partition(topicId, partitionId);
    return partition?.leader === NO_LEADER && (added === null || partition.replicas.includes(added));
  };
  const pending = pendingElections.get(added) as Iterator<TopicIdPartition>;
  const batch = nextBatch(pending, (id) => (isCandidate(id) ? elect(id) : null), MAX_STARTUP_CHANGES);
  if (batch.isComplete) pendingElections.delete(added);
  return batch.records;
}

/** Generates the next batch of records for a broker's controlled shutdown. */
export function shutDownBroker(context: ControllerContext, broker: BrokerRegistration): ChangeBatch {
  return inControlledShutdown(broker, leaveIsrs(context, broker));
}

/** Prepends the record that starts the controlled shutdown, unless it has already started. */
function inControlledShutdown(broker: BrokerRegistration, batch: ChangeBatch): ChangeBatch {
  if (broker.inControlledShutdown) return batch;
  return { ...batch, records: [registrationChange(broker, { inControlledShutdown: 1 }), ...batch.records] };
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
  const { image, index } = context.state;
  const scans = context.heartbeats.scansOf(broker.id, broker.epoch);
  scans.epochBumps ??= index.iterateWithIsrMember(broker.id);
  const batch = nextBatch(scans.epochBumps, (id) => {
    const partition = soleReplicaPartition(context, broker, id);
    return (
      partition && bumpLeaderEpoch(id.topicId, id.partitionId, partition, image.features.metadataVersion)
    );
  });
  return inControlledShutdown(broker, batch);
}

/** Returns the partition if the broker is its leader and only replica, or null otherwise. */
function soleReplicaPartition(
  context: ControllerContext,
  broker: BrokerRegistration,
  { topicId, partitionId }: TopicIdPartition,
): PartitionRegistration | null {
  const partition = context.state.image.topics.partition(topicId, partitionId);
  return partition !== undefined && isSoleLeader(partition, broker.id) ? partition : null;
}

function isSoleLeader({ leader, replicas }: PartitionRegistration, brokerId: number): boolean {
  return leader === brokerId && replicas.length === 1;
}

/**
 * Elects leaders for leaderless partitions that have an eligible replica. These can exist if the previous
 * controller failed partway through a multi-batch change. `continueElections` generates any further batches.
 */
export function electMissingLeaders(context: ControllerContext): MetadataRecord[] {
  // Avoid scanning every partition in vain, for example when a single node restarts after a clean shutdown.
  if (!hasActiveBroker(context)) return [];
  context.pendingElections.set(null, context.state.index.iterateWithoutLeader());
  return nextElections(context, null);
}

/**
 * Generates the next batch of elections for leaderless partitions whose topic allows unclean leader election.
 */
export function electUncleanLeaders(
  context: ControllerContext,
  leaderless: Iterator<TopicIdPartition>,
): ChangeBatch {
  if (!hasActiveBroker(context)) return { records: [], isComplete: true };
  const topicOf = topicLookup(context);
  const elect = partitionUpdater(context, NO_BROKER_CHANGE);
  return nextBatch(leaderless, (id) =>
    topicOf(id.topicId)?.rules.election === 'unclean' ? elect(id) : null,
  );
}

function hasActiveBroker(context: ControllerContext): boolean {
  for (const brokerId of context.state.image.cluster.brokers.keys())
    if (isActive(context, brokerId)) return true;
  return false;
}

/** Generates the records that remove a broker from every ISR and unregister it. */
export function removeBroker(context: ControllerContext, broker: BrokerRegistration): MetadataRecord[] {
  const { index } = context.state;
  const partitions = distinct([...index.withIsrMember(broker.id), ...index.iterateWithElrMember(broker.id)]);
  return [
    ...leaderAndIsrUpdates(context, partitions, { ...NO_BROKER_CHANGE, removed: broker.id }),
    ...clearRestrictions(context, broker.id),
    metadataRecord('UnregisterBrokerRecord', { brokerId: broker.id, brokerEpoch: broker.epoch }),
  ];
}

/** A cordon, a drain or maintenance would otherwise apply to the next broker that uses the ID. */
function clearRestrictions({ state: { image } }: ControllerContext, id: number): MetadataRecord[] {
  const records = [DRAIN_CONFIG, MAINTENANCE_CONFIG].flatMap((list) =>
    unlistBrokers(image, list, new Set([id])),
  );
  const [resourceType, resourceName, name] = [ConfigResourceType.BROKER, String(id), 'cordoned.log.dirs'];
  if (image.configs.of(resourceType, resourceName).has(name))
    records.push(metadataRecord('ConfigRecord', { resourceType, resourceName, name, value: null }));
  return records;
}

/**
 * Generates the next batch of partition changes for a new incarnation of a broker, which is removed from
 * every ISR. After a clean shutdown, it keeps any retained leadership whose log directory is still online.
 * Replicas in a missing directory may be recreated empty, so they count as having lost their records.
 */
export function replaceIncarnation(
  context: ControllerContext,
  broker: BrokerRegistration,
  wasClean: boolean,
): ChangeBatch {
  const { index, image } = context.state;
  const brokerId = broker.id;
  const isRetaining = wasClean && retainsLeadership(context, brokerId);
  const change = wasClean ? { removed: brokerId } : { unclean: brokerId };
  const removeIntact = partitionUpdater(context, { ...NO_BROKER_CHANGE, ...change });
  const removeLost = partitionUpdater(context, lostRecords(brokerId));
  const update: PartitionUpdater = (id) => {
    const partition = image.topics.partition(id.topicId, id.partitionId);
    if (partition === undefined) return null;
    const isInIsr = partition.isr.includes(brokerId);
    if (!isInIsr && !partition.elr.includes(brokerId)) return null;
    const directoryId = directoryOf(partition, brokerId);
    const isOnline = isOnlineDirectory(directoryId, broker.logDirs);
    if (!isOnline && !isReservedDirectory(directoryId)) return removeLost(id);
    if (isRetaining && isOnline && isSoleLeader(partition, brokerId)) return null;
    return isInIsr || !wasClean ? removeIntact(id) : null;
  };
  // Both snapshots are from the same image, so no partition is listed twice.
  const eligible = [index.iterateWithIsrMember(brokerId), index.iterateWithElrMember(brokerId)];
  const { replacement } = context.heartbeats.scansOf(brokerId, image.cluster.broker(brokerId)?.epoch ?? -1);
  return replacement.nextBatch(concat(eligible), update, MAX_STARTUP_CHANGES);
}

function* concat<T>(iterables: readonly Iterable<T>[]): Generator<T> {
  for (const iterable of iterables) yield* iterable;
}

/** Removes a broker from the ISR and ELR of partitions whose records it has lost. */
export function removeIncompleteReplicas(
  context: ControllerContext,
  brokerId: number,
  partitions: readonly TopicIdPartition[],
): MetadataRecord[] {
  return leaderAndIsrUpdates(context, partitions, lostRecords(brokerId));
}

function lostRecords(brokerId: number): BrokerChange {
  return { ...NO_BROKER_CHANGE, unclean: brokerId, hasLostRecords: true };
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

function leaderAndIsrUpdates(
  context: ControllerContext,
  partitions: Iterable<TopicIdPartition>,
  change: BrokerChange,
): MetadataRecord[] {
  return Array.from(partitions, partitionUpdater(context, change)).filter((record) => record !== null);
}

/** Updates the ISR and leader of partitions after a broker change. Valid until the image changes. */
function partitionUpdater(
  context: ControllerContext,
  { removed, added, unclean, hasLostRecords = false }: BrokerChange,
): PartitionUpdater {
  // The image still shows `added` as fenced, because its unfence record has not been replayed yet.
  const willBeActive = (brokerId: number): boolean =>
    brokerId !== removed && brokerId !== unclean && (brokerId === added || isActive(context, brokerId));
  const topicOf = topicLookup(context);
  return ({ topicId, partitionId }) => {
    const topic = topicOf(topicId);
    const partition = topic?.image.partition(partitionId);
    if (topic === null || partition === undefined) return null;
    const { rules } = topic;
    if (unclean !== null) context.recovery.removeReport({ topicId, partitionId }, unclean);
    return changePartition(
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
  };
}

interface TopicWithRules {
  readonly image: TopicImage;
  readonly rules: ReturnType<typeof topicRules>;
}

/** Caches the last topic, since partitions are grouped by topic. A deleted topic yields null. */
function topicLookup(context: ControllerContext): (topicId: Uuid) => TopicWithRules | null {
  let last: TopicWithRules | null = null;
  return (topicId) => {
    if (last?.image.id === topicId) return last;
    const image = context.state.image.topics.byId(topicId);
    last = image === undefined ? null : { image, rules: topicRules(context, image.name) };
    return last;
  };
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
