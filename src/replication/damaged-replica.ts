/**
 * What is to be done about a replica with a damaged log, by what the metadata says of its partition. Pure.
 *
 *     metadata                              log              step
 *     a directory, others are in sync       damaged          report   as LOST: it leaves the ISR, another leads
 *     a directory, nobody else has it all   damaged          alone    goes on with what is intact
 *     LOST, another broker leads            damaged          repair   with the leader's batches
 *     LOST, and in sync                     damaged          report   once more
 *     LOST, another broker leads            whole            wait     until the leader finds it in sync
 *     LOST, and in sync                     whole            return   its directory is reported
 *     LOST, nobody leads                    has all records  return   it may have to lead
 *     LOST, nobody leads                    may lack some    wait     for those that lack none
 *     a directory                           whole            done
 *
 * A replica that is LOST is never elected, whatever its log lacks, and the controller remembers that over a
 * crash.
 */
import type { Uuid } from '../base/uuid.ts';
import { LOST_DIRECTORY } from '../metadata/directory-id.ts';
import { directoryOf, NO_LEADER, type PartitionRegistration } from '../metadata/partition-registration.ts';

/** See the table at the top of the file. */
export type DamageStep = 'report' | 'alone' | 'repair' | 'wait' | 'return' | 'done';

export interface DamagedLog {
  /** Whether the log has no repairable corruption left. */
  readonly isWhole: boolean;
  /** Whether acknowledged records may be missing from the end of the log. */
  readonly mayLackRecords: boolean;
}

/** Returns the next step for the replica on broker `localId`. */
export function damageStep(
  log: DamagedLog,
  localId: number,
  registration: PartitionRegistration,
): DamageStep {
  const { isr, leader } = registration;
  const isInSync = isr.includes(localId);
  if (!isLost(directoryOf(registration, localId))) {
    if (log.isWhole) return 'done';
    return leader !== NO_LEADER && isr.some((id) => id !== localId) ? 'report' : 'alone';
  }
  if (leader === NO_LEADER) return mayHaveToLead(log, localId, registration) ? 'return' : 'wait';
  if (log.isWhole) return isInSync ? 'return' : 'wait';
  return isInSync ? 'report' : 'repair';
}

/** Whether the replica assigned to `directory` has been reported as lost. */
export function isLost(directory: Uuid): boolean {
  return directory === LOST_DIRECTORY;
}

/**
 * Whether the replica is eligible for a clean election and no other candidate is more likely to be complete.
 */
function mayHaveToLead(
  { mayLackRecords }: DamagedLog,
  localId: number,
  { isr, elr, lastKnownElr }: PartitionRegistration,
): boolean {
  const eligible = [...isr, ...elr];
  if (eligible.length === 0) return lastKnownElr.includes(localId);
  return eligible.includes(localId) && (!mayLackRecords || eligible.every((id) => id === localId));
}
