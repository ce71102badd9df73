import { pluralize } from '../../../base/units.ts';
import { fetchAssignments } from '../../../client/admin/assignments.ts';
import type { BrokerDescription } from '../../../client/admin/cluster-description.ts';
import { requireNoneAdded, requireUnchanged } from '../../../client/admin/previewed.ts';
import { describePlanningState, planReassignmentsInSteps } from '../../../client/admin/reassignment-plan.ts';
import { formatSomePartitions } from '../../../client/format-partitions.ts';
import { Pacer } from '../../../topic-data/pacer.ts';
import type { Caller } from '../../auth/caller.ts';
import type { DrainPreview, DrainStart } from './model.ts';

export async function previewDrain(
  { admin, ports: { clock } }: Caller,
  registered: readonly BrokerDescription[],
  leaving: readonly number[],
): Promise<DrainPreview> {
  const state = await describePlanningState(admin, clock, registered);
  const partitions = await fetchAssignments(admin, null);
  const steps = planReassignmentsInSteps(state, partitions, { scope: 'drain', leaving });
  const pacer = new Pacer(clock);
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) if (pacer.isDue) await pacer.pause();
  const plan = step.value;
  const unmet = [...plan.unmet];
  const offline = partitions.filter(
    ({ hasLeader, replicas }) => !hasLeader && replicas.some((id) => leaving.includes(id)),
  );
  if (offline.length > 0)
    unmet.unshift({
      goal: 'replication',
      message: `The drain cannot copy ${formatSomePartitions(offline)} without a leader.`,
    });
  const notes = [...plan.notes];
  for (const [id, reason] of state.usage.failures)
    notes.push(`The disk usage of broker ${id} is unknown: ${reason}.`);
  const hiddenCount = state.usage.countOtherTopics(partitions);
  if (hiddenCount > 0)
    notes.push(`This preview omits ${pluralize(hiddenCount, 'topic')} that you may not describe.`);
  const sizes = plan.moves.flatMap(({ before, replicas }) =>
    replicas.filter((id) => !before.replicas.includes(id)).map(() => before.sizeBytes),
  );
  const isKnown = sizes.every((size) => size !== undefined);
  const sizeBytes = isKnown ? String(sizes.reduce((sum, size) => sum + size, 0)) : null;
  return { replicaCount: sizes.length, sizeBytes, unmet, notes };
}

/**
 * Sizes change with every write, and an earlier drain keeps lowering the number of replicas.
 * @throws StalePreviewError
 */
export function requireSameDrain(
  previewed: NonNullable<DrainStart['previewed']>,
  current: DrainPreview,
): void {
  const goalsOf = ({ unmet }: typeof previewed): string[] => unmet.map(({ goal }) => goal);
  requireNoneAdded('unmet goal', goalsOf(previewed), goalsOf(current));
  if (current.replicaCount > previewed.replicaCount)
    requireUnchanged('The number of replicas to copy', previewed.replicaCount, current.replicaCount);
}
