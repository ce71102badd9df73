import { parsePointInTime, toEpochMs } from '../../base/time.ts';
import { type OffsetLookupResult, OffsetSpec } from '../../client/list-offsets.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { resolveTopicArguments } from '../groups/topic-argument.ts';
import { withSession } from '../session.ts';
import { formatTable } from '../output/table.ts';

export interface TopicOffsetsFlags extends ConnectionFlags {
  readonly at?: string;
}

/** Implements `odradek topics offsets`. */
export async function printTopicOffsets(args: readonly string[], flags: TopicOffsetsFlags): Promise<void> {
  const at = flags.at === undefined ? null : parsePointInTime('--at', flags.at);
  await withSession(flags, async (session) => {
    const partitions = await resolveTopicArguments(session, args);
    const fetchOffsets = async (timestampMs: number) =>
      await session.admin.listOffsets(
        partitions.map((topicPartition) => ({ ...topicPartition, timestampMs })),
        undefined,
        { allowLeaderless: true },
      );
    const earliest = await fetchOffsets(OffsetSpec.EARLIEST);
    const latest = await fetchOffsets(OffsetSpec.LATEST);
    const offsetsForTime =
      at === null ? null : await fetchOffsets(toEpochMs(at, session.ports.clock.wallMs()));
    const rows = partitions.map(({ topic, partition }, i) => ({
      topic,
      partition,
      earliest: offsetOrNull(earliest[i]),
      latest: offsetOrNull(latest[i]),
      // The `at` column is null if no record is at or after the timestamp.
      ...(offsetsForTime === null ? {} : { at: offsetOrNull(offsetsForTime[i]) }),
    }));
    for (const [i, result] of latest.entries()) {
      const error = result.error ?? offsetsForTime?.[i]?.error ?? null;
      if (error !== null) session.fail(error);
    }
    if (session.json) {
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const header = ['TOPIC', 'PARTITION', 'EARLIEST', 'LATEST', ...(offsetsForTime === null ? [] : ['AT'])];
    for (const line of formatTable(
      header,
      rows.map((row) => Object.values(row)),
    ))
      session.out(line);
  });
}

/** Returns null if there is no such offset or the partition has no leader. */
function offsetOrNull(result: OffsetLookupResult | undefined): number | null {
  return result === undefined || result.offset < 0 ? null : result.offset;
}
