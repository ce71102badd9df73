/** The problems that only a broker itself can see. `odradek cluster health` collects them. */
import type { Finding } from '../../protocol/extensions/node-findings.ts';
import type { NodeContext } from '../node-context.ts';
import type { NodeParts } from '../node-parts.ts';
import { corruptReplicaFindings } from './corrupt-replicas.ts';
import { diskFindings } from './disk-findings.ts';
import { quarantinedTaskFindings } from './quarantined-tasks.ts';
import { memoryFindings } from './memory-findings.ts';
import { backupFindings, mirrorFindings } from './mirror-findings.ts';
import { policyFindings } from './policy-findings.ts';
import { missingStoreFindings, tieringFindings } from './tiering-findings.ts';
import { unenforcedMachineFindings } from './unenforced-machines.ts';

/** A check reads only memory, since the disk may be the problem. Its messages name the broker. */
type Check = (parts: NodeParts, context: NodeContext) => readonly Finding[];

const CHECKS: readonly Check[] = [
  ({ backup }, { config }) => (backup ? backupFindings(backup.status, config.nodeId) : []),
  corruptReplicaFindings,
  diskFindings,
  memoryFindings,
  ({ mirrors }, { config, ports }) =>
    mirrors ? mirrorFindings(mirrors, config.nodeId, ports.clock.wallMs()) : [],
  missingStoreFindings,
  policyFindings,
  quarantinedTaskFindings,
  ({ tiering }, { config, ports }) =>
    tieringFindings([...(tiering?.replicas() ?? [])], config.nodeId, ports.clock.wallMs()),
  unenforcedMachineFindings,
];

export function nodeFindings(parts: NodeParts, context: NodeContext): Finding[] {
  return CHECKS.flatMap((check) => check(parts, context));
}
