/** The steps of `odradek cluster decommission` for nodes that run several workers. */
import { pluralize } from '../../base/units.ts';
import { type BrokerDescription, describeLogDirs } from '../../client/admin/cluster-description.ts';
import { machineOf } from '../../client/machines.ts';
import type { Clock } from '../../io/clock.ts';
import type { Session } from '../session.ts';
import { PreconditionError } from './precondition-error.ts';
import { sleep } from '../../io/sleep.ts';

const POLL_INTERVAL_MS = 200;

/**
 * A node can only drop its highest workers. Draining a lower one alone would move its replicas to workers
 * that disappear with it.
 * @throws PreconditionError if a running worker would outlast a lower one
 */
export function checkLeavingWorkers(
  registered: readonly BrokerDescription[],
  leaving: readonly number[],
): void {
  const omitted = [...Map.groupBy(registered, machineOf).values()].flatMap((workers) => {
    const count = remainingWorkerCount(workers, leaving);
    return workers.filter(
      ({ nodeId, isFenced, workerIndex = 0 }) =>
        workerIndex > count && !isFenced && !leaving.includes(nodeId),
    );
  });
  const [first] = omitted;
  if (first === undefined) return;
  throw new PreconditionError(
    `broker ${first.nodeId} is worker ${first.workerIndex} of node ${first.machineId} and cannot run without ` +
      'the lower workers; to remove the higher ones too, run "odradek cluster decommission ' +
      `${[...leaving, ...omitted.map(({ nodeId }) => nodeId)].join(' ')}"`,
  );
}

/** The worker count that excludes a machine's leaving workers, or Infinity if none of them leaves. */
export function remainingWorkerCount(
  workers: readonly BrokerDescription[],
  leaving: readonly number[],
): number {
  return Math.min(
    ...workers.filter(({ nodeId }) => leaving.includes(nodeId)).map(({ workerIndex = 0 }) => workerIndex),
  );
}

/**
 * Waits until a drained worker has deleted its logs. Until then, its node does not start without it.
 * @throws PreconditionError after `--timeout`
 * @throws ClientError
 */
export async function waitUntilEmpty(
  { admin, timeoutMs }: Pick<Session, 'admin' | 'timeoutMs'>,
  clock: Clock,
  brokerId: number,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const directories = await describeLogDirs(admin, brokerId);
    const count = directories.reduce((total, { replicas }) => total + replicas.length, 0);
    if (count === 0) return;
    if (clock.monotonicMs() >= deadlineMs)
      throw new PreconditionError(
        `broker ${brokerId} still has ${pluralize(count, 'replica')} on disk; run this command again`,
      );
    await sleep(clock, POLL_INTERVAL_MS);
  }
}
