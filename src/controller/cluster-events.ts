/** What a metadata change means to an operator, derived from its records and the images around it. */
import type { LogFields } from '../base/logger.ts';
import type { BrokerRegistration } from '../metadata/broker-registration.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { MetadataRecord } from '../metadata/metadata-record.ts';
import { NO_LEADER, type PartitionRegistration, RECOVERING } from '../metadata/partition-registration.ts';
import { sameList } from '../metadata/shared-lists.ts';
import { isReassigning } from './reassignment.ts';

/** The log level of each kind of event, by its log message. */
export const EVENT_LEVELS = {
  'Broker registered': 'info',
  'Broker unregistered': 'info',
  'Broker unfenced': 'info',
  'Broker fenced': 'warn',
  'Broker entered controlled shutdown': 'info',
  'Broker shut down': 'info',
  'Broker log directory offline': 'warn',
  'Controller registered': 'info',
  'Topic created': 'info',
  'Topic deleted': 'info',
  'Partition leader elected': 'info',
  'Unclean leader elected; acknowledged records may be lost': 'warn',
  'Partition offline': 'warn',
  'ISR shrunk': 'info',
  'ISR expanded': 'info',
  'Reassignment started': 'info',
  'Reassignment completed': 'info',
  'Reassignment cancelled': 'info',
} as const;

/** Something that happened to a node, a topic or a partition. */
export interface ClusterEvent {
  readonly message: keyof typeof EVENT_LEVELS;
  /** The first field names the node, topic or partition. */
  readonly fields: LogFields;
}

/** Records that the controller decided on together. */
export interface MetadataChange {
  readonly records: readonly MetadataRecord[];
  readonly before: MetadataImage;
  readonly after: MetadataImage;
  /** True if the change was made because a broker asked to shut down. */
  readonly isShutdown: boolean;
}

/** The events of a change. Costs O(records). */
export function* clusterEvents(change: MetadataChange): IterableIterator<ClusterEvent> {
  const { records, before, after } = change;
  const brokerIds = new Set(records.flatMap(brokerIdOf));
  for (const id of brokerIds)
    yield* brokerEvents(before.cluster.broker(id), after.cluster.broker(id), change.isShutdown);
  for (const { type, value } of records) {
    if (type === 'RegisterControllerRecord') {
      yield { message: 'Controller registered', fields: { controllerId: value.controllerId } };
    } else if (type === 'TopicRecord') {
      const partitions = after.topics.byId(value.topicId)?.partitionCount;
      yield { message: 'Topic created', fields: { topic: value.name, topicId: value.topicId, partitions } };
    } else if (type === 'RemoveTopicRecord') {
      const topic = before.topics.byId(value.topicId)?.name;
      yield { message: 'Topic deleted', fields: { topic, topicId: value.topicId } };
    } else if (type === 'PartitionChangeRecord') {
      const topic = after.topics.byId(value.topicId);
      const previous = before.topics.partition(value.topicId, value.partitionId);
      const current = topic?.partition(value.partitionId);
      if (topic !== undefined && previous !== undefined && current !== undefined)
        yield* partitionEvents(`${topic.name}-${value.partitionId}`, previous, current);
    }
  }
}

function brokerIdOf({ type, value }: MetadataRecord): number | never[] {
  if (type === 'FenceBrokerRecord' || type === 'UnfenceBrokerRecord') return value.id;
  const isAboutBroker =
    type === 'RegisterBrokerRecord' ||
    type === 'UnregisterBrokerRecord' ||
    type === 'BrokerRegistrationChangeRecord';
  return isAboutBroker ? value.brokerId : [];
}

function* brokerEvents(
  before: BrokerRegistration | undefined,
  after: BrokerRegistration | undefined,
  isShutdown: boolean,
): IterableIterator<ClusterEvent> {
  const broker = after ?? before;
  if (broker === undefined) return;
  const fields = { brokerId: broker.id, brokerEpoch: broker.epoch };
  if (after === undefined) {
    yield { message: 'Broker unregistered', fields };
  } else if (before?.epoch !== after.epoch) {
    const listeners = after.endpoints.map(({ name, host, port }) => `${name}://${host}:${port}`).join();
    yield { message: 'Broker registered', fields: { ...fields, listeners } };
  } else {
    if (before.fenced && !after.fenced) yield { message: 'Broker unfenced', fields };
    if (!before.fenced && after.fenced)
      yield { message: isShutdown ? 'Broker shut down' : 'Broker fenced', fields };
    if (!before.inControlledShutdown && after.inControlledShutdown)
      yield { message: 'Broker entered controlled shutdown', fields };
    for (const directoryId of before.logDirs.filter((id) => !after.logDirs.includes(id)))
      yield { message: 'Broker log directory offline', fields: { ...fields, directoryId } };
  }
}

function* partitionEvents(
  partition: string,
  before: PartitionRegistration,
  after: PartitionRegistration,
): IterableIterator<ClusterEvent> {
  const reassignment = reassignmentEvent(before, after);
  if (reassignment !== null) {
    const replicas = after.replicas.filter((id) => !after.removingReplicas.includes(id)).join();
    yield {
      message: reassignment,
      fields: { partition, replicas, previousReplicas: before.replicas.join() },
    };
  }
  const isr = { isr: after.isr.join(), previousIsr: before.isr.join() };
  const { leader, leaderEpoch } = after;
  if (leader === before.leader) {
    if (before.isr.some((id) => !after.isr.includes(id)))
      yield { message: 'ISR shrunk', fields: { partition, ...isr } };
    else if (after.isr.length > before.isr.length)
      yield { message: 'ISR expanded', fields: { partition, ...isr } };
  } else if (leader === NO_LEADER) {
    const fields = { partition, previousLeader: before.leader, ...isr, elr: after.elr.join() };
    yield { message: 'Partition offline', fields };
  } else {
    const wasInSync = before.isr.includes(leader) || before.elr.includes(leader);
    const isUnclean = after.leaderRecoveryState === RECOVERING && !wasInSync;
    yield {
      message: isUnclean
        ? 'Unclean leader elected; acknowledged records may be lost'
        : 'Partition leader elected',
      fields: { partition, leader, previousLeader: before.leader, leaderEpoch, ...isr },
    };
  }
}

function reassignmentEvent(
  before: PartitionRegistration,
  after: PartitionRegistration,
): ClusterEvent['message'] | null {
  const isUnchanged =
    sameList(before.replicas, after.replicas) &&
    sameList(before.addingReplicas, after.addingReplicas) &&
    sameList(before.removingReplicas, after.removingReplicas);
  if (isUnchanged) return null;
  if (isReassigning(after)) return 'Reassignment started';
  const original = before.replicas.filter((id) => !before.addingReplicas.includes(id));
  const isReverted = isReassigning(before) && sameList(original, after.replicas);
  return isReverted ? 'Reassignment cancelled' : 'Reassignment completed';
}
