import { formatBytes } from '../../base/units.ts';
import type { Finding } from '../../protocol/extensions/node-findings.ts';
import type { NodeContext } from '../node-context.ts';
import type { NodeParts } from '../node-parts.ts';

/** The other components only slow down at their share. */
const REMEDIES = [
  ['groups', 'Delete unused groups or lower offsets.retention.minutes'],
  ['producers', 'Reuse producers or lower producer.id.expiration.ms'],
  ['transactions', 'Reuse transactional IDs or lower transactional.id.expiration.ms'],
  ['sessions', 'Run fewer share consumers'],
  ['connections', 'Close unused clients or lower connections.max.idle.ms'],
] as const;

/** Reports the components that admit no new clients (ADR 53). */
export function memoryFindings(_parts: NodeParts, { config, memory }: NodeContext): Finding[] {
  return REMEDIES.filter(([component]) => memory[component].isFull).map(([component, remedy]) => ({
    severity: 'error',
    code: 'memory_share_full',
    message: `Broker ${config.nodeId} has used its ${formatBytes(memory[component].limitBytes)} for ${component} and admits no new ones.`,
    action: `${remedy}, or give the broker more memory.`,
  }));
}
