import type { Finding } from '../../protocol/extensions/node-findings.ts';
import type { NodeContext } from '../node-context.ts';
import type { NodeParts } from '../node-parts.ts';
import { findUnawareController } from '../startup/machine-checks.ts';

/** Covers a voter that was added or downgraded after startup. Worker 1 reports for its machine. */
export function unenforcedMachineFindings({ quorumMember }: NodeParts, context: NodeContext): Finding[] {
  const { workerIndex, machineId, rack } = context.config;
  if (workerIndex !== 1 || rack !== null || quorumMember === null) return [];
  const problem = findUnawareController(context, quorumMember);
  if (problem === null) return [];
  return [
    {
      severity: 'error',
      code: 'machines_not_enforced',
      message: `Node ${machineId} runs several workers without broker.rack, but ${problem}.`,
      action: 'Upgrade it, or set broker.rack on every broker. Until then, these workers cannot restart.',
    },
  ];
}
