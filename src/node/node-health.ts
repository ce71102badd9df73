import type { NodeParts } from './node-parts.ts';

/** Returns why `/healthz` fails, or null while the node serves clients. */
export function unhealthyReason({ state, lifecycle, directories }: NodeParts): string | null {
  if (state !== 'serving') return state;
  if (lifecycle !== null && lifecycle.state !== 'active') return 'fenced by the controller';
  const failed = directories.find(({ offline }) => offline);
  return failed === undefined ? null : `the log directory ${failed.path} failed`;
}

/** Returns why `/readyz` fails, or null while the node is healthy and connected to the cluster. */
export function notReadyReason(parts: NodeParts): string | null {
  const quorumProblem = parts.quorumMember?.quorumProblem ?? null;
  if (quorumProblem !== null) return `no contact with the metadata quorum leader: ${quorumProblem}`;
  const unhealthy = unhealthyReason(parts);
  if (unhealthy !== null) return unhealthy;
  const stalled = parts.directories.find(({ path }) => (parts.storage?.watchdog.stalledMs(path) ?? 0) > 0);
  if (stalled !== undefined) return `the disk of the log directory ${stalled.path} is not responding`;
  const heartbeatProblem = parts.lifecycle?.heartbeatError ?? null;
  return heartbeatProblem === null ? null : `heartbeats to the controller are failing: ${heartbeatProblem}`;
}
