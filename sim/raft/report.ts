import { RaftViolation } from './invariants/invariant.ts';
import type { RaftResult } from './run.ts';

const MAX_LINES = 60;

/**
 * Returns the last trace lines before a failure. If the failure names specific nodes, only their lines and
 * cluster-wide lines are included.
 */
export function describeFailure({ failure, lastLines }: RaftResult): readonly string[] {
  // Cluster-wide lines are traced under node ID 0.
  const nodeIds = failure instanceof RaftViolation ? new Set([0, ...failure.nodeIds]) : null;
  // A trace line starts with the time, followed by `n` and the node ID.
  const lines =
    nodeIds === null
      ? lastLines
      : lastLines.filter((line) => nodeIds.has(Number(/^ *[\d.]+ {2}n(\d+) /.exec(line)?.[1] ?? 0)));
  return lines.slice(-MAX_LINES);
}
