/** Ranks the logs that the replicas of a leaderless partition have reported (ADR 49, ADR 57). */
import type { ReplicaLogReport } from '../../protocol/extensions/replica-logs.ts';

/** A replica's log as reported by one incarnation of its broker. */
export interface ReplicaLog extends Omit<ReplicaLogReport, 'topicId' | 'partitionIndex' | 'wantIneligible'> {
  readonly brokerId: number;
  readonly brokerEpoch: number;
}

/** Accepts an epoch that the batches of two replicas claim at the same offset. */
export function confirmClaims(logs: readonly ReplicaLog[]): ReplicaLog[] {
  return logs.map((log) => {
    const agrees = (other: ReplicaLog): boolean =>
      other !== log && other.claimedEpoch === log.claimedEpoch && other.logEndOffset === log.logEndOffset;
    return log.claimedEpoch >= 0 && logs.some(agrees)
      ? { ...log, lastEpoch: log.claimedEpoch, claimedEpoch: -1 }
      : log;
  });
}

/** Returns the first of the most complete logs, assuming that the claimed epochs are corrupt. */
export function mostComplete(logs: readonly ReplicaLog[]): ReplicaLog | null {
  let best: ReplicaLog | null = null;
  // Logs without an epoch come last, so that they are never measured against a divergent tail.
  for (const hasEpoch of [true, false])
    for (const log of logs)
      if (log.lastEpoch >= 0 === hasEpoch && (best === null || compareLogs(log, best) > 0)) best = log;
  if (best === null) return null;
  // A claim wins a tie: the log is newer if the epoch is real, and has the same records if it is corrupt.
  const { lastEpoch, logEndOffset } = best;
  const isTied = (log: ReplicaLog): boolean =>
    log.lastEpoch === lastEpoch && log.claimedEndOffset >= logEndOffset;
  return logs.find((log) => hasClaim(log) && isTied(log)) ?? best;
}

export function isEquallyComplete(a: ReplicaLog, b: ReplicaLog): boolean {
  return a.lastEpoch === b.lastEpoch && highestEpoch(a) === highestEpoch(b) && compareLogs(a, b) === 0;
}

/** Returns a log that outranks `best` if its claimed epoch is real. */
export function findChallenger(logs: readonly ReplicaLog[], best: ReplicaLog): ReplicaLog | undefined {
  if (best.lastEpoch < 0 && !hasClaim(best)) return undefined;
  return logs.find((log) => log !== best && hasClaim(log) && highestEpoch(log) > best.lastEpoch);
}

/** The highest epoch that the last batch may have, according to its header or the header evidence. */
export function highestEpoch({ lastEpoch, claimedEpoch, expectedEpoch }: ReplicaLog): number {
  return Math.max(lastEpoch, claimedEpoch, expectedEpoch);
}

function hasClaim(log: ReplicaLog): boolean {
  return highestEpoch(log) > log.lastEpoch;
}

/** Positive if `a` is more complete. A log that retention has emptied has an end offset but no epoch. */
function compareLogs(a: ReplicaLog, b: ReplicaLog): number {
  const byEpoch = a.lastEpoch < 0 || b.lastEpoch < 0 ? 0 : a.lastEpoch - b.lastEpoch;
  return byEpoch || a.logEndOffset - b.logEndOffset || Number(b.isIncomplete) - Number(a.isIncomplete);
}
