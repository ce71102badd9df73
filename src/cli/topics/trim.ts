import { topicsOf } from '../../base/partition-key.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import type { DeleteRecordsResult } from '../../client/admin/delete-records.ts';
import { exitAfterOutput } from '../../io/process/output.ts';
import {
  type ConfirmationFlags,
  type ConnectionFlags,
  type ForceFlags,
  UsageError,
} from '../command-options.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { showProgress } from '../output/progress.ts';
import { confirm, withSession, type Session } from '../session.ts';
import { formatTable } from '../output/table.ts';
import { pluralize } from '../../base/units.ts';
import { checkRisks } from './risks.ts';
import { parseTrimTarget, type PlannedTrim, planTrim, type TrimTargetFlags } from './trim-target.ts';

export interface TrimFlags extends ConnectionFlags, ForceFlags, ConfirmationFlags, TrimTargetFlags {
  readonly dryRun?: boolean;
}

/** Partitions per DeleteRecords request. The command can be interrupted between requests. */
const MAX_REQUEST_PARTITIONS = 100;

/** Implements `odradek topics trim`. */
export async function trimTopics(args: readonly string[], flags: TrimFlags): Promise<void> {
  const target = parseTrimTarget(flags);
  if (target.kind !== 'offsets' && args.length === 0)
    throw new UsageError('no topics specified; pass one or more topics (use topic:0,1 to select partitions)');
  if (target.kind === 'offsets' && args.length > 0)
    throw new UsageError(
      '--from-file already lists the partitions and cannot be combined with topic arguments',
    );
  await withSession(flags, async (session) => {
    const planned = await planTrim(session, args, target);
    const affected = planned.filter(({ first, offset }) => offset > first);
    await checkRisks(session, [{ kind: 'delete-records', topics: topicsOf(affected) }], flags);
    if (flags.dryRun === true) {
      printPlan(session, planned, 'TO DELETE');
      return;
    }
    if (affected.length > 0 && !(await confirm(flags, `Delete ${describeDeletion(affected)}`))) return;
    const results = await deleteInBatches(session, affected);
    for (const { error } of results) if (error !== null) session.fail(error);
    if (session.json) {
      const rows = results.map((outcome) => ({ ...outcome, error: outcome.error?.message ?? null }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const deleted = affected.filter((_, i) => results[i]?.error === null);
    if (affected.length === 0) session.out('No records to delete.');
    else if (deleted.length > 0) session.out(`Deleted ${describeDeletion(deleted)}.`);
  });
}

/**
 * Describes the records to delete. The count is an upper bound, because compaction leaves gaps in the offsets
 * and transaction markers also occupy offsets.
 */
function describeDeletion(trims: readonly PlannedTrim[]): string {
  const offsetCount = trims.reduce((sum, { first, offset }) => sum + offset - first, 0);
  const topics = topicsOf(trims).join(', ');
  return `up to ${pluralize(offsetCount, 'record')} from ${pluralize(trims.length, 'partition')} of ${topics}`;
}

/** Deletes records in batches of partitions, checking for a signal between requests. */
async function deleteInBatches(
  session: Session,
  trims: readonly PlannedTrim[],
): Promise<DeleteRecordsResult[]> {
  const shutdown = new ShutdownSignal();
  const results: DeleteRecordsResult[] = [];
  while (results.length < trims.length) {
    if (shutdown.isRequested) {
      session.note(
        `Interrupted after trimming ${results.length} of ${pluralize(trims.length, 'partition')}.`,
      );
      await exitAfterOutput(shutdown.exitCode);
    }
    showProgress(`${results.length} of ${pluralize(trims.length, 'partition')} trimmed`);
    const next = trims.slice(results.length, results.length + MAX_REQUEST_PARTITIONS);
    const deletions = next.map(({ topic, partition, offset }) => ({ topic, partition, offset }));
    results.push(...(await session.admin.deleteRecords(deletions)));
  }
  return results;
}

function printPlan(
  session: Session,
  trims: readonly (TopicPartition & PlannedTrim)[],
  countHeader: string,
): void {
  if (session.json) {
    session.out(JSON.stringify(trims, null, 2));
    return;
  }
  const rows = trims.map(({ topic, partition, first, offset, end }) => [
    topic,
    partition,
    first,
    offset,
    end,
    offset - first,
  ]);
  const header = ['TOPIC', 'PARTITION', 'EARLIEST', 'NEW EARLIEST', 'LATEST', countHeader];
  for (const line of formatTable(header, rows)) session.out(line);
}
