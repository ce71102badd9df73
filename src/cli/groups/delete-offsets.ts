import { type ConfirmationFlags, type ConnectionFlags, UsageError } from '../command-options.ts';
import { confirm } from '../session.ts';
import { formatTable } from '../output/table.ts';
import { withGroupSession } from './group-session.ts';
import { resolveTopicArguments } from './topic-argument.ts';

export interface DeleteOffsetsFlags extends ConnectionFlags, ConfirmationFlags {
  readonly topic: readonly string[];
}

/** Implements `odradek groups delete-offsets`. */
export async function deleteOffsets(groupId: string, flags: DeleteOffsetsFlags): Promise<void> {
  const question = `Delete the committed offsets of group ${groupId} for ${flags.topic.join(', ')}`;
  if (!(await confirm(flags, question))) return;
  await withGroupSession(flags, async (session) => {
    const partitions = await resolveTopicArguments(session, flags.topic);
    const { groups } = session;
    const [group] = await groups.describeGroups([groupId]);
    const isShare = group?.type === 'share';
    if (isShare && flags.topic.some((argument) => argument.includes(':')))
      throw new UsageError(
        `${groupId} is a share group, whose offsets can be deleted only for entire topics`,
      );
    const results = await (isShare
      ? groups.shareOffsets.delete(groupId, partitions)
      : groups.deleteOffsets(groupId, partitions));
    for (const { error } of results) if (error !== null) session.fail(error);
    if (session.json) {
      const rows = results.map(({ topic, partition, error }) => ({
        topic,
        partition,
        deleted: error === null,
        error: error?.message ?? null,
      }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const rows = results.map(({ topic, partition, error }) => [
      topic,
      partition,
      error === null ? 'deleted' : 'kept',
    ]);
    for (const line of formatTable(['TOPIC', 'PARTITION', 'OFFSET'], rows)) session.out(line);
  });
}
