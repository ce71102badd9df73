import { assert } from '../base/assert.ts';
import type { Uuid } from '../base/uuid.ts';
import type { BrokerRegistration } from '../metadata/broker-registration.ts';
import { isOnlineDirectory, isReservedDirectory } from '../metadata/directory-id.ts';
import { type MetadataRecord, metadataRecord } from '../metadata/metadata-record.ts';
import { directoryOf, type PartitionRegistration } from '../metadata/partition-registration.ts';
import { ELR_FEATURE } from '../metadata/supported-features.ts';
import type { TopicImage } from '../metadata/topics-image.ts';
import { type ControllerContext, isActive, isDirectoryOnline, topicRules } from './controller-context.ts';
import { changePartition, renewLeader } from './partition-change.ts';
import type { TopicIdPartition } from './replica-index.ts';

/** A broker state change that affects partitions. Each field is a broker id, or null if it does not apply. */
interface BrokerChange {
  /** Broker to remove from every ISR and from leadership. */
  readonly removed: number | null;
  /** Broker that becomes eligible for leadership. */
  readonly added: number | null;
  /** Like `removed`, but the broker shut down uncleanly and may have lost acknowledged records. */
  readonly unclean: number | null;
}

const NOTHING: BrokerChange = { removed: null, added: null, unclean: null };

/** Maximum partition changes per batch, so that one batch does not block the event loop. */
const MAX_MOVES = 512;

/** One batch of partition changes. `isComplete` is false if more batches may be needed. */
export interface Moves {
  readonly records: MetadataRecord[];
  readonly isWhole: boolean;
}

/** Generates the next batch of records for fencing a broker. The last batch contains the fencing record. */
export function fenceInPieces(context: ControllerContext, broker: BrokerRegistration): Moves {
  const partitions = context.state.index.eachWithIsrMember(broker.id);
  const records = moveLeaders(context, partitions, { ...NOTHING, removed: broker.id }, MAX_MOVES);
  if (records.length === MAX_MOVES) return { records, isWhole: false };
  return { records: [...records, registrationChange(broker, { fenced: 1 })], isWhole: true };
}

/**
 * Generates the records that fence a broker, moving its leaderships first. In controlled shutdown, the only
 * registered broker retains leadership of its single-replica partitions (see `retainsLeadership`).
 */
export function fenceBroker(context: ControllerContext, broker: BrokerRegistration): MetadataRecord[] {
  const inIsr = context.state.index.withIsrMember(broker.id);
  const keeps = broker.inControlledShutdown && keepsLeaders(context, broker.id);
  const partitions = keeps ? inIsr.filter((at) => ownPartition(context, broker, at) === null) : inIsr;
  return [
    ...moveLeaders(context, partitions, { ...NOTHING, removed: broker.id }),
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
    ...moveLeaders(context, context.state.index.withoutLeader(), { ...NOTHING, added: broker.id }),
  ];
}

/** Generates the next batch of records for a broker's controlled shutdown. */
export function shutDownBroker(context: ControllerContext, broker: BrokerRegistration): Moves {
  const begin = broker.inControlledShutdown ? [] : [registrationChange(broker, { inControlledShutdown: 1 })];
  const partitions = context.state.index.eachWithIsrMember(broker.id);
  const moves = moveLeaders(context, partitions, { ...NOTHING, removed: broker.id }, MAX_MOVES);
  return { records: [...begin, ...moves], isWhole: moves.length < MAX_MOVES };
}

/**
 * Whether a broker remains the leader in the metadata while it is shut down. This applies to the only
 * registered broker, since no other broker could take over or serve the stale metadata.
 *
 * Its partitions get a leader epoch bump at shutdown instead of going offline, so the next startup writes no
 * records for them and truncation is still detected by epoch. See also `releaseRetainedLeadership`.
 */
export function keepsLeaders({ state }: ControllerContext, brokerId: number): boolean {
  const { brokers } = state.image.cluster;
  return brokers.size === 1 && brokers.has(brokerId);
}

/** Takes offline the partitions that a stopped broker still leads. Called when a second broker registers. */
export function giveUpKept(context: ControllerContext): MetadataRecord[] {
  const { image, index } = context.state;
  return [...image.cluster.brokers.values()].flatMap(({ id, fenced }) =>
    fenced && index.leadsAny(id)
      ? moveLeaders(context, index.withIsrMember(id), { ...NOTHING, removed: id })
      : [],
  );
}

/**
 * Counterpart of `shutDownBroker` for a broker that retains leadership. Bumps the next batch of leader
 * epochs.
 */
export function renewLeaders(context: ControllerContext, broker: BrokerRegistration): Moves {
  const records = broker.inControlledShutdown
    ? []
    : [registrationChange(broker, { inControlledShutdown: 1 })];
  const { image, index } = context.state;
  const unrenewed = context.heartbeats.unrenewedLeaders(broker.id, broker.epoch, () =>
    index.eachWithIsrMember(broker.id),
  );
  for (let count = 0; count < MAX_MOVES; count++) {
    const next = unrenewed.next();
    if (next.done === true) return { records, isWhole: true };
    const { topicId, partitionId } = next.value;
    const partition = ownPartition(context, broker, next.value);
    if (partition !== null)
      records.push(renewLeader(topicId, partitionId, partition, image.features.metadataVersion));
  }
  return { records, isWhole: false };
}

/** Returns the partition if the broker is its leader and only replica, or null otherwise. */
function ownPartition(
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
  return moveLeaders(context, context.state.index.withoutLeader(), NOTHING);
}

/**
 * Generates the next batch of elections for leaderless partitions whose topic allows unclean leader election.
 */
export function electUncleanLeaders(context: ControllerContext): Moves {
  if (!hasActiveBroker(context)) return { records: [], isWhole: true };
  const records = moveLeaders(context, uncleanCandidates(context), NOTHING, MAX_MOVES);
  return { records, isWhole: records.length < MAX_MOVES };
}

function* uncleanCandidates(context: ControllerContext): IterableIterator<TopicIdPartition> {
  const { image, index } = context.state;
  let topicId: Uuid | null = null;
  let isAllowed = false;
  for (const at of index.withoutLeader()) {
    if (topicId !== at.topicId) {
      const { id, name } = image.topics.byId(at.topicId) as TopicImage;
      topicId = id;
      isAllowed = topicRules(context, name).election === 'unclean';
    }
    if (isAllowed) yield at;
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
    ...moveLeaders(context, partitions, { ...NOTHING, removed: broker.id }),
    metadataRecord('UnregisterBrokerRecord', { brokerId: broker.id, brokerEpoch: broker.epoch }),
  ];
}

/**
 * Generates the partition changes for a new incarnation of a broker. After a clean shutdown, it keeps any
 * retained leadership whose log directory is still online. Replicas in a missing directory may be recreated
 * empty, so they are handled as after an unclean shutdown.
 */
export function replaceIncarnation(
  context: ControllerContext,
  broker: BrokerRegistration,
  wasClean: boolean,
): MetadataRecord[] {
  const { index, image } = context.state;
  const brokerId = broker.id;
  const isKept = (at: TopicIdPartition): boolean => {
    const partition = ownPartition(context, broker, at);
    return partition !== null && isOnlineDirectory(directoryOf(partition, brokerId), broker.logDirs);
  };
  const keeps = wasClean && keepsLeaders(context, brokerId);
  const inIsr = index.withIsrMember(brokerId).filter((at) => !keeps || !isKept(at));
  if (image.features.level(ELR_FEATURE) === 0)
    return moveLeaders(context, inIsr, { ...NOTHING, removed: brokerId });
  const partitions = [...inIsr, ...index.withElrMember(brokerId)];
  if (!wasClean) return moveLeaders(context, distinct(partitions), { ...NOTHING, unclean: brokerId });
  const mayBeEmpty = ({ topicId, partitionId }: TopicIdPartition): boolean => {
    const partition = image.topics.partition(topicId, partitionId) as PartitionRegistration;
    const directoryId = directoryOf(partition, brokerId);
    return !isOnlineDirectory(directoryId, broker.logDirs) && !isReservedDirectory(directoryId);
  };
  return [
    ...moveLeaders(context, distinct(partitions.filter(mayBeEmpty)), { ...NOTHING, unclean: brokerId }),
    ...moveLeaders(
      context,
      inIsr.filter((at) => !mayBeEmpty(at)),
      { ...NOTHING, removed: brokerId },
    ),
  ];
}

/** Removes the broker from the ISR of every partition that it hosts in a failed log directory. */
export function loseDirectories(
  context: ControllerContext,
  broker: BrokerRegistration,
  offline: readonly Uuid[],
): MetadataRecord[] {
  const left = broker.logDirs.filter((id) => !offline.includes(id));
  if (left.length === broker.logDirs.length) return [];
  const { topics } = context.state.image;
  const hit = context.state.index.withIsrMember(broker.id).filter(({ topicId, partitionId }) => {
    const partition = topics.partition(topicId, partitionId);
    const at = partition?.replicas.indexOf(broker.id) ?? -1;
    return at >= 0 && offline.includes(partition?.directories[at] as Uuid);
  });
  // Update the registration last. The records may span several batches, and if the controller fails partway
  // through, the broker's next heartbeat reports the directory again.
  return [
    ...moveLeaders(context, hit, { ...NOTHING, removed: broker.id }),
    registrationChange(broker, { logDirs: left }),
  ];
}

/**
 * Generates up to `maxRecords` records that update the ISR and leader of `partitions` after a broker change.
 */
function moveLeaders(
  context: ControllerContext,
  partitions: Iterable<TopicIdPartition>,
  { removed, added, unclean }: BrokerChange,
  maxRecords = Number.POSITIVE_INFINITY,
): MetadataRecord[] {
  const records: MetadataRecord[] = [];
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
    const record = changePartition(
      topicId,
      partitionId,
      partition,
      {
        isr: partition.isr.filter((replica) => replica !== removed && replica !== unclean),
        uncleanShutdown: unclean === null ? [] : [unclean],
      },
      {
        ...rules,
        mayLead: (brokerId) => {
          if (brokerId === removed || brokerId === unclean) return false;
          if (brokerId !== added && !isActive(context, brokerId)) return false;
          return isDirectoryOnline(context, partition, brokerId);
        },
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
    const key = `${topicId}:${partitionId}`;
    return !seen.has(key) && seen.add(key);
  });
}

/** Builds a BrokerRegistrationChangeRecord with the lowest version that can represent the change. */
function registrationChange(
  broker: BrokerRegistration,
  change: { fenced?: number; inControlledShutdown?: number; logDirs?: Uuid[] },
): MetadataRecord {
  const version = change.logDirs !== undefined ? 2 : change.inControlledShutdown !== undefined ? 1 : 0;
  return metadataRecord(
    'BrokerRegistrationChangeRecord',
    {
      brokerId: broker.id,
      brokerEpoch: broker.epoch,
      fenced: change.fenced ?? 0,
      inControlledShutdown: change.inControlledShutdown ?? 0,
      logDirs: change.logDirs ?? [],
    },
    version,
  );
}
