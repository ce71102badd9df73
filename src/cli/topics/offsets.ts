import { type FoundOffset, OffsetSpec } from '../../client/list-offsets.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { parsePointInTime, wallTimeMs } from '../groups/reset-target.ts';
import { partitionsOf } from '../groups/topic-argument.ts';
import { inSession } from '../session.ts';
import { tableLines } from '../table.ts';

export interface OffsetsFlags extends ConnectionFlags {
  readonly at?: string;
}

/** Implements `odradek topics offsets`. */
export async function topicOffsets(texts: readonly string[], flags: OffsetsFlags): Promise<void> {
  const at = flags.at === undefined ? null : parsePointInTime('--at', flags.at);
  await inSession(flags, async (session) => {
    const places = await partitionsOf(session, texts);
    const lookUp = async (timestampMs: number) =>
      await session.admin.listOffsets(
        places.map((place) => ({ ...place, timestampMs })),
        undefined,
        { passesLeaderless: true },
      );
    const earliest = await lookUp(OffsetSpec.EARLIEST);
    const latest = await lookUp(OffsetSpec.LATEST);
    const timed = at === null ? null : await lookUp(wallTimeMs(at, session.ports.clock.wallMs()));
    const rows = places.map(({ topic, partition }, i) => ({
      topic,
      partition,
      earliest: known(earliest[i]),
      latest: known(latest[i]),
      // `at` is null if no record is at or after the timestamp.
      ...(timed === null ? {} : { at: known(timed[i]) }),
    }));
    for (const { error } of latest) if (error !== null) session.fail(error);
    if (session.json) {
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const head = ['TOPIC', 'PARTITION', 'EARLIEST', 'LATEST', ...(timed === null ? [] : ['AT'])];
    for (const line of tableLines(
      head,
      rows.map((row) => Object.values(row)),
    ))
      session.out(line);
  });
}

/** Returns null if there is no such offset or the partition has no leader. */
function known(found: FoundOffset | undefined): number | null {
  return found === undefined || found.offset < 0 ? null : found.offset;
}
