import { formatSomePartitions } from '../../client/format-partitions.ts';
import type { Finding } from '../../protocol/extensions/node-findings.ts';
import type { NodeContext } from '../node-context.ts';
import type { NodeParts } from '../node-parts.ts';

/** Reports the replicas with corrupt batches or unexplained offset gaps (ADR 50). */
export function corruptReplicaFindings({ replication }: NodeParts, { config }: NodeContext): Finding[] {
  const groups = Map.groupBy(
    replication?.health.corrupt.list() ?? [],
    ({ isUnrepairable }) => isUnrepairable,
  );
  return Array.from(groups, ([isUnrepairable, replicas]) =>
    isUnrepairable
      ? {
          severity: 'error',
          code: 'replica_unrepairable',
          message: `Broker ${config.nodeId} has corrupt or missing records in ${formatSomePartitions(replicas)} that no in-sync replica can supply.`,
          action:
            'Start the other replicas or restore the files. To give the records up, see "Offset gaps" in docs/guides/recovery.md.',
        }
      : {
          severity: 'warning',
          code: 'replica_corrupt',
          message: `Broker ${config.nodeId} is repairing corrupt or missing records in ${formatSomePartitions(replicas)}.`,
          action: 'Check its disks. Its replica.corrupt events give the offsets.',
        },
  );
}
