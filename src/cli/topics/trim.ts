import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import type { DeletedRecords } from '../../client/delete-records.ts';
import { exit } from '../../io/node/process.ts';
import { type ConfirmationFlags, type ConnectionFlags, UsageError } from '../command-options.ts';
import { EndRequest } from '../end-request.ts';
import { progress } from '../progress.ts';
import { confirmed, inSession, type Session } from '../session.ts';
import { counted, tableLines } from '../table.ts';
import { parseTrimTarget, type PlannedTrim, planTrim, type TrimTargetFlags } from './trim-target.ts';

export interface TrimFlags extends ConnectionFlags, ConfirmationFlags, TrimTargetFlags {
  readonly dryRun?: boolean;
}

/** Partitions per DeleteRecords request. The command can be interrupted between requests. */
const MAX_REQUEST_PARTITIONS = 100;

/** Implements `odradek topics trim`. */
export async function trimTopics(texts: readonly string[], flags: TrimFlags): Promise<void> {
  const target = parseTrimTarget(flags);
  if (target.kind !== 'offsets' && texts.length === 0)
    throw new UsageError('no topics specified; pass one or more topics (use topic:0,1 to select partitions)');
  if (target.kind === 'offsets' && texts.length > 0)
    throw new UsageError(
      '--from-file already lists the partitions and cannot be combined with topic arguments',
    );
  await inSession(flags, async (session) => {
    const planned = await planTrim(session, texts, target);
    const affected = planned.filter(({ first, offset }) => offset > first);
    if (flags.dryRun === true) {
      print(session, planned, 'TO DELETE');
      return;
    }
    if (affected.length > 0 && !(await confirmed(flags, `Delete ${amount(affected)}`))) return;
    const outcomes = await trim(session, affected);
    for (const { error } of outcomes) if (error !== null) session.fail(explained(error));
    if (session.json) {
      const rows = outcomes.map((outcome) => ({ ...outcome, error: outcome.error?.message ?? null }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const deleted = affected.filter((_, i) => outcomes[i]?.error === null);
    if (affected.length === 0) session.out('No records to delete.');
    else if (deleted.length > 0) session.out(`Deleted ${amount(deleted)}.`);
  });
}

/** Gives an upper bound, because compaction and transaction markers also consume offsets. */
function amount(trims: readonly PlannedTrim[]): string {
  const offsets = trims.reduce((sum, { first, offset }) => sum + offset - first, 0);
  const topics = [...new Set(trims.map(({ topic }) => topic))].join(', ');
  return `up to ${counted(offsets, 'record')} from ${counted(trims.length, 'partition')} of ${topics}`;
}

/** Deletes records in batches of partitions, checking for a signal between requests. */
async function trim(session: Session, trims: readonly PlannedTrim[]): Promise<DeletedRecords[]> {
  const end = new EndRequest();
  const outcomes: DeletedRecords[] = [];
  while (outcomes.length < trims.length) {
    if (end.came) {
      session.note(`Interrupted after trimming ${outcomes.length} of ${counted(trims.length, 'partition')}.`);
      exit(end.exitCode);
    }
    progress(`${outcomes.length} of ${counted(trims.length, 'partition')} trimmed`);
    const next = trims.slice(outcomes.length, outcomes.length + MAX_REQUEST_PARTITIONS);
    const deletions = next.map(({ topic, partition, offset }) => ({ topic, partition, offset }));
    outcomes.push(...(await session.admin.deleteRecords(deletions)));
  }
  return outcomes;
}

function explained(error: ClientError): ClientError {
  if (error.errorCode !== ErrorCode.POLICY_VIOLATION) return error;
  const { reason, errorCode } = error;
  const remedy = 'only topics whose cleanup.policy includes "delete" can be trimmed';
  return new ClientError(reason, `${error.message}: ${remedy}`, { errorCode });
}

function print(session: Session, trims: readonly (TopicPartition & PlannedTrim)[], column: string): void {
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
  const head = ['TOPIC', 'PARTITION', 'EARLIEST', 'NEW EARLIEST', 'LATEST', column];
  for (const line of tableLines(head, rows)) session.out(line);
}
