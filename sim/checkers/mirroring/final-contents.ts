import type { RecordView } from '../../../src/records/reader.ts';
import type { ObservedCluster } from '../../mirroring/observed-cluster.ts';
import {
  entriesOf,
  type Entry,
  isSameBytes,
  isSameRecord,
  readBatches,
} from '../../mirroring/observed-log.ts';
import { COMPACTED_TOPIC } from '../../replication/compacted-topic.ts';
import type { MirroredPartition } from './mirrored-partition.ts';

export const SAME_REPLICAS = 'the replicas of a mirrored partition agree';
const SAME_VIEW = 'read_committed consumers see the same records on both clusters';

/** Describes a replica that does not hold exactly what the partition has committed, or returns null. */
export function findReplicaProblem(
  { image, machines }: ObservedCluster,
  partition: MirroredPartition,
): string | null {
  const { copy } = partition;
  const { endOffset, entries } = copy.current;
  const replicas = image.topics.byName(copy.topic)?.partition(copy.partition)?.replicas ?? [];
  for (const node of machines.nodes.filter(({ id }) => replicas.includes(id))) {
    const log = copy.logOn(node);
    const problem =
      log?.logEndOffset === endOffset
        ? findDifference(partition, [...readBatches(node, log, 0)].flatMap(entriesOf), entries)
        : `ends at ${log?.logEndOffset} instead of ${endOffset}`;
    if (problem !== null) return `${copy.name} on ${node.host} ${problem}`;
  }
  return null;
}

/** The source's own markers decide whether a mirrored record is visible, unless a skip has aborted it. */
export function checkCommittedView(partition: MirroredPartition, found: readonly RecordView[]): void {
  const { copy, lineage, mirroredEndOffset } = partition;
  const expected = copy.current.entries.filter((entry) => {
    const { isControl, isTransactional } = entry.batch.header;
    const marker = isTransactional ? copy.current.markerOf(entry) : undefined;
    if (isControl || (marker?.batch.isAbortMarker === true && partition.isSkipped(marker.offset)))
      return false;
    if (entry.offset >= mirroredEndOffset) return copy.current.isVisible(entry);
    return lineage.isVisible(lineage.byOffset.get(entry.offset) as Entry, mirroredEndOffset);
  });
  const problem = findDifference(partition, found, expected);
  if (problem !== null) partition.fail(SAME_VIEW, problem);
}

function findDifference(
  { copy }: MirroredPartition,
  found: readonly RecordView[],
  expected: readonly Entry[],
): string | null {
  const missing = new Map(expected.map((entry) => [entry.offset, entry]));
  for (const record of found.filter(({ offset }) => offset >= copy.maxStartOffset)) {
    const entry = missing.get(record.offset);
    if (entry === undefined || !isSameRecord(entry, record))
      return `has an unexpected record at ${record.offset}`;
    missing.delete(record.offset);
  }
  const mayBeCleaned = (entry: Entry): boolean =>
    entry.batch.header.isControl ||
    copy.current.isObsolete(entry) ||
    (entry.value === null && !found.some(({ key }) => isSameBytes(key, entry.key)));
  for (const entry of missing.values())
    if (entry.offset >= copy.maxStartOffset && !(copy.topic === COMPACTED_TOPIC && mayBeCleaned(entry)))
      return `lacks offset ${entry.offset}`;
  return null;
}
