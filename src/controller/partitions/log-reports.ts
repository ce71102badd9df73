/** Handles the log reports of brokers and runs the elections that wait for them (ADR 49). */
import { partitionKey } from '../../base/partition-key.ts';
import type { Steps } from '../../base/steps.ts';
import type { BrokerRegistration } from '../../metadata/cluster/broker-registration.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { NO_LEADER } from '../../metadata/topics/partition-registration.ts';
import type { ReplicaLogReport } from '../../protocol/extensions/replica-logs.ts';
import { removeIncompleteReplicas } from '../cluster/broker-changes.ts';
import { acceptableLeaderPredicate, type ControllerContext, topicRules } from '../controller-context.ts';
import { changePartition, type PartitionTarget } from './partition-change.ts';
import type { TopicIdPartition } from './replica-index.ts';

const REPORTS_PER_STEP = 64;

/** Ignores a report for another leader epoch. The broker reports again when it learns of the change. */
export function* handleLogReports(
  context: ControllerContext,
  broker: BrokerRegistration,
  reports: readonly ReplicaLogReport[],
): Steps<MetadataRecord[]> {
  const records: MetadataRecord[] = [];
  const seen = new Set<string>();
  for (const { topicId, partitionIndex: partitionId, wantIneligible, ...log } of reports) {
    const key = partitionKey(topicId, partitionId);
    if (seen.has(key)) continue;
    if (seen.add(key).size % REPORTS_PER_STEP === 0) yield;
    const partition = context.state.image.topics.partition(topicId, partitionId);
    if (partition?.leaderEpoch !== log.leaderEpoch || !partition.replicas.includes(broker.id)) continue;
    const id = { topicId, partitionId };
    if (wantIneligible) {
      // A retried request must not discard a report that followed it.
      if (partition.isr.includes(broker.id) || partition.elr.includes(broker.id))
        records.push(...removeIncompleteReplicas(context, broker.id, [id]));
      continue;
    }
    // No leader has written in this epoch or a later one, so such a batch is imported or corrupt.
    for (const field of ['lastEpoch', 'claimedEpoch', 'expectedEpoch'] as const)
      if (log[field] >= partition.leaderEpoch) log[field] = -1;
    context.recovery.addReport(id, { brokerId: broker.id, brokerEpoch: broker.epoch, ...log });
    // The metadata must remember the loss, because the broker forgets it when it restarts.
    const hasLostRecords = log.isIncomplete && partition.lastKnownElr.includes(broker.id);
    const record = electFromReports(context, id, { hasLostRecords });
    if (record !== null) records.push(record);
  }
  return records;
}

/** Elects a leader if possible. Discards the partition's reports once they are no longer needed. */
export function electFromReports(
  context: ControllerContext,
  id: TopicIdPartition,
  target: PartitionTarget = {},
): MetadataRecord | null {
  const topic = context.state.image.topics.byId(id.topicId);
  const partition = topic?.partition(id.partitionId);
  if (topic === undefined || partition?.leader !== NO_LEADER) {
    context.recovery.removeReports(id);
    return null;
  }
  const rules = {
    ...topicRules(context, topic.name),
    isAcceptableLeader: acceptableLeaderPredicate(context, partition),
  };
  const record = changePartition(id.topicId, id.partitionId, partition, target, rules);
  if (record !== null && record.value.leader >= 0) context.recovery.removeReports(id);
  return record;
}
