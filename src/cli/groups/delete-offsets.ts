import type { ConfirmationFlags, ConnectionFlags } from '../command-options.ts';
import { confirmed } from '../session.ts';
import { tableLines } from '../table.ts';
import { inGroupSession } from './group-session.ts';
import { partitionsOf } from './topic-argument.ts';

export interface DeleteOffsetsFlags extends ConnectionFlags, ConfirmationFlags {
  readonly topic: readonly string[];
}

/** Implements `odradek groups delete-offsets`. */
export async function deleteOffsets(groupId: string, flags: DeleteOffsetsFlags): Promise<void> {
  const what = `Delete the committed offsets of group ${groupId} for ${flags.topic.join(', ')}`;
  if (!(await confirmed(flags, what))) return;
  await inGroupSession(flags, async (session) => {
    const partitions = await partitionsOf(session, flags.topic);
    const outcomes = await session.groups.deleteOffsets(groupId, partitions);
    for (const { error } of outcomes) if (error !== null) session.fail(error);
    if (session.json) {
      const rows = outcomes.map(({ topic, partition, error }) => ({
        topic,
        partition,
        deleted: error === null,
        error: error?.message ?? null,
      }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const rows = outcomes.map(({ topic, partition, error }) => [
      topic,
      partition,
      error === null ? 'forgotten' : 'kept',
    ]);
    for (const line of tableLines(['TOPIC', 'PARTITION', 'OFFSET'], rows)) session.out(line);
  });
}
