import { formatSomePartitions } from '../../client/format-partitions.ts';
import type { Finding } from '../../protocol/extensions/node-findings.ts';
import type { NodeContext } from '../node-context.ts';
import type { NodeParts } from '../node-parts.ts';

/** Reports one finding for each kind of task that is quarantined (ADR 52). */
export function quarantinedTaskFindings({ logs }: NodeParts, { config }: NodeContext): Finding[] {
  const byTask = Map.groupBy(logs?.quarantinedTasks() ?? [], ({ task }) => task);
  return Array.from(byTask, ([task, failures]) => ({
    severity: 'error',
    code: 'log_task_quarantined',
    message: `Broker ${config.nodeId} has stopped the ${task} task of ${formatSomePartitions(failures)} (${failures[0]?.reason}).`,
    action: 'Check its log.task_failed and cleaner.uncleanable events, and restart it to retry.',
  }));
}
