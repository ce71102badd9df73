/** Verifies that a node or worker can join the cluster, before it opens its data logs (ADR 64). */
import { BrokerError } from '../../base/broker-error.ts';
import { conflictingOwner } from '../../metadata/cluster/machines.ts';
import { hasControllerRegistration } from '../../metadata/features/metadata-version.ts';
import { MACHINES_MARKER } from '../../metadata/features/supported-features.ts';
import type { NodeContext } from '../node-context.ts';
import type { QuorumMember } from '../quorum-member.ts';
import { START_ABANDONED } from './startup-abort.ts';
import { sleep } from '../../io/sleep.ts';

const POLL_INTERVAL_MS = 50;

/**
 * The controller checks this too, but its response has no message, and Kafka's controller does not check.
 * @throws BrokerError `REGISTRATION_FAILED`
 */
export function checkNodeId({ config, metadataCache }: NodeContext, { voterIds }: QuorumMember): void {
  const { nodeId, machineId, workerIndex } = config;
  const owner = conflictingOwner(metadataCache.image.cluster, nodeId, config, voterIds);
  if (owner === null) return;
  const problem =
    workerIndex === 0
      ? `node.id ${nodeId} belongs to ${owner}; choose another node.id`
      : `worker ${workerIndex} of node ${machineId} needs ID ${nodeId}, which belongs to ${owner}; ` +
        'choose another odradek.worker.id.step';
  throw new BrokerError(
    'REGISTRATION_FAILED',
    `${problem}, or unregister the ID if its owner is permanently gone`,
  );
}

/**
 * Waits up to a session timeout, because a controller that has just started may not have registered yet.
 * @throws BrokerError `REGISTRATION_FAILED` if nothing would keep a partition's replicas on separate machines
 */
export async function checkMachinesEnforced(
  context: NodeContext,
  quorumMember: QuorumMember,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { config } = context;
  const { clock } = context.ports;
  if (config.rack !== null) return;
  const deadlineMs = clock.monotonicMs() + config.get('broker.session.timeout.ms');
  for (;;) {
    const problem = findUnawareController(context, quorumMember);
    if (problem === null) return;
    if (signal?.aborted === true)
      throw new BrokerError(START_ABANDONED, 'stopped while waiting for a controller');
    if (clock.monotonicMs() >= deadlineMs)
      throw new BrokerError(
        'REGISTRATION_FAILED',
        `several replicas of a partition could be placed on the workers of node ${config.machineId}, ` +
          `because ${problem}; upgrade it, set broker.rack on every broker, or run one worker`,
      );
    await sleep(clock, POLL_INTERVAL_MS);
  }
}

/** Explains why a controller may ignore machines, or returns null if none does. */
export function findUnawareController(
  { config, metadataCache }: NodeContext,
  { voterIds, quorum }: QuorumMember,
): string | null {
  const { cluster, features } = metadataCache.image;
  // A broker that finds a static quorum through bootstrap servers does not learn its voters.
  for (const id of voterIds.length > 0 ? voterIds : [quorum.leaderId, ...cluster.controllers.keys()]) {
    // Worker 0 runs the same program as this worker.
    if (id === config.machineId || id < 0) continue;
    if (!hasControllerRegistration(features.metadataVersion))
      return 'metadata.version is below 3.7, so the controllers cannot report support for workers';
    const supported = cluster.controllers.get(id)?.features;
    // A new cluster must be able to start while a voter has never run.
    if (supported === undefined && id !== quorum.leaderId) continue;
    if (supported?.some(({ name }) => name === MACHINES_MARKER.name) !== true)
      return `controller ${id} runs Apache Kafka or a release without workers`;
  }
  return null;
}
