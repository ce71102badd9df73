/** Sets and removes the replication throttle of a reassignment. */
import type { PartitionPlacement } from '../../placement/placement.ts';
import { listOngoingReassignments } from '../../client/admin/reassignments.ts';
import {
  applyThrottle,
  listReplicaMoves,
  planThrottle,
  removeAllThrottles,
  revertThrottle,
  throttledBrokers,
} from '../../client/admin/replication-throttles.ts';
import type { Session } from '../session.ts';
import { ThrottleJournal } from './throttle-journal.ts';

export const THROTTLE_HELP = 'limit replication traffic to and from each broker to this rate, e.g. 10MB';

/** Throttles the planned reassignments and those in progress. */
export async function startThrottle(
  session: Session,
  plan: readonly PartitionPlacement[],
  bytesPerSecond: number,
): Promise<ThrottleJournal> {
  const journal = await ThrottleJournal.open(session);
  const moves = await listReplicaMoves(session.admin, plan);
  if (moves.length === 0) return journal;
  const { changed, unchanged } = await planThrottle(session.admin, moves, bytesPerSecond, journal.configs);
  // Save the journal first, so that the throttle can be reverted even if this command is killed.
  journal.save([...unchanged, ...changed]);
  await applyThrottle(session.admin, changed);
  return journal;
}

/**
 * Reverts the throttle configs recorded in the journal, provided that no reassignment is in progress. Prints
 * a note if the throttle has to stay, or if the journal is empty but the idle cluster is throttled.
 * @param openJournal the journal returned by `startThrottle`; by default it is read from its file
 */
export async function revertThrottleIfIdle(session: Session, openJournal?: ThrottleJournal): Promise<void> {
  const { admin } = session;
  const journal = openJournal ?? (await ThrottleJournal.open(session));
  const isReassigning = (await listOngoingReassignments(admin)).length > 0;
  if (journal.configs.length === 0) {
    if (!isReassigning && (await throttledBrokers(admin)).length > 0)
      session.note(
        'Replication is throttled by configs that this command did not set. Use --remove-throttle to ' +
          'delete them.',
      );
  } else if (isReassigning) {
    session.note(
      'The throttle is still active. Run "odradek topics reassign --status" after the reassignment ' +
        'completes to remove it.',
    );
  } else {
    // The configs of unreachable brokers stay in the journal, so that a later command reverts them.
    journal.save(await revertThrottle(admin, journal.configs));
    session.note('No reassignments in progress; removed the throttle.');
  }
}

/** Reverts a throttle that an interrupted command left behind, if there is one. */
export async function revertLeftoverThrottle(session: Session): Promise<void> {
  const journal = await ThrottleJournal.open(session);
  if (journal.configs.length > 0) await revertThrottleIfIdle(session, journal);
}

/** Implements `--remove-throttle`, which deletes the throttle configs of all topics and live brokers. */
export async function removeThrottle(session: Session, isDryRun: boolean): Promise<void> {
  const removed = await removeAllThrottles(session.admin, { validateOnly: isDryRun });
  if (!isDryRun) (await ThrottleJournal.open(session)).save([]);
  if (session.json) return session.out(JSON.stringify(removed, null, 2));
  const names = [
    ...removed.topics.map((name) => `topic ${name}`),
    ...removed.brokers.map((id) => `broker ${id}`),
  ];
  if (names.length === 0) return session.note('Replication is not throttled.');
  return session.out(`${isDryRun ? 'Would remove' : 'Removed'} the throttle from ${names.join(', ')}.`);
}
