/**
 * Decides how to handle a replica with a corrupt log, based on the partition's metadata. Pure.
 *
 *     directory  partition state          log                step     action
 *     assigned   other replicas in ISR    corrupt            report   report LOST to leave the ISR and resign
 *     assigned   no other replica in ISR  corrupt            serve    keep serving the valid records
 *     LOST       has leader, not in ISR   corrupt            repair   fetch valid batches from the leader
 *     LOST       has leader, in ISR       corrupt            report   report LOST again
 *     LOST       has leader, not in ISR   repaired           wait     wait to rejoin the ISR
 *     LOST       has leader, in ISR       repaired           restore  report the real directory
 *     LOST       no leader                has all records    restore  report the real directory for election
 *     LOST       no leader                may lack records   wait     wait for a replica that has all records
 *     assigned   any                      repaired           done
 *
 * The first column is the replica's directory in the metadata; "assigned" means anything but LOST. The
 * controller never elects a replica whose directory is LOST, and this state survives a broker crash.
 *
 * The table shows the usual cases. Without a leader, an assigned replica is never reported, and
 * `shouldBecomeElectable` makes the exact choice between `restore` and `wait` for a LOST one.
 */
import type { Uuid } from '../base/uuid.ts';
import { LOST_DIRECTORY } from '../metadata/cluster/directory-id.ts';
import {
  directoryOf,
  NO_LEADER,
  type PartitionRegistration,
} from '../metadata/topics/partition-registration.ts';

/** The next action for a corrupt replica, as defined by the table at the top of the file. */
export type CorruptionStep = 'report' | 'serve' | 'repair' | 'wait' | 'restore' | 'done';

export interface CorruptLogState {
  /** Whether the log has no repairable corruption left. */
  readonly isComplete: boolean;
  /** Whether acknowledged records may be missing from the end of the log. */
  readonly mayLackRecords: boolean;
}

/** Returns the next step for the replica on broker `localId`. */
export function nextCorruptionStep(
  log: CorruptLogState,
  localId: number,
  registration: PartitionRegistration,
): CorruptionStep {
  const { isr, leader } = registration;
  const isInSync = isr.includes(localId);
  if (!isLost(directoryOf(registration, localId))) {
    if (log.isComplete) return 'done';
    return leader !== NO_LEADER && isr.some((id) => id !== localId) ? 'report' : 'serve';
  }
  if (leader === NO_LEADER) return shouldBecomeElectable(log, localId, registration) ? 'restore' : 'wait';
  if (log.isComplete) return isInSync ? 'restore' : 'wait';
  return isInSync ? 'report' : 'repair';
}

/** Whether the replica assigned to `directory` has been reported as lost. */
export function isLost(directory: Uuid): boolean {
  return directory === LOST_DIRECTORY;
}

/**
 * Whether the replica is eligible for a clean election and no other candidate is more likely to be complete.
 */
function shouldBecomeElectable(
  { mayLackRecords }: CorruptLogState,
  localId: number,
  { isr, elr, lastKnownElr }: PartitionRegistration,
): boolean {
  const eligible = [...isr, ...elr];
  if (eligible.length === 0) return lastKnownElr.includes(localId);
  return eligible.includes(localId) && (!mayLackRecords || eligible.every((id) => id === localId));
}
