/** An open transaction hides everything after it, including the committed records of other producers. */
import { IsolationLevel, OffsetSpec } from '../../client/list-offsets.ts';
import { sleep } from '../../io/sleep.ts';
import type { TopicReader } from './topic-reader.ts';

/** Long enough for the markers of a completed transaction, and for a stream processor's commit interval. */
const MAX_WAIT_MS = 2000;
const POLL_INTERVAL_MS = 100;

/**
 * Waits until the records that the topic has now are stable. A busy topic always has open transactions, so
 * only one that outlasts the wait hides anything. Unavailable partitions are left for the read to report.
 * @param reader with `read_committed`
 * @param selected empty for all partitions
 * @returns the partitions whose end is still hidden
 */
export async function awaitStableEnds(reader: TopicReader, selected: readonly number[]): Promise<number[]> {
  const { clock } = reader.ports;
  const deadlineMs = clock.monotonicMs() + MAX_WAIT_MS;
  const all = Array.from({ length: reader.partitionCount }, (_, i) => i);
  const partitions = selected.length === 0 ? all : selected.filter((partition) => partition < all.length);
  const ends = await reader.offsets(partitions, OffsetSpec.LATEST, IsolationLevel.READ_UNCOMMITTED);
  let blocked = partitions.filter((partition) => typeof ends.get(partition) === 'number');
  for (;;) {
    const stable = await reader.offsets(blocked, OffsetSpec.LATEST);
    blocked = blocked.filter((partition) => {
      const offset = stable.get(partition);
      return typeof offset === 'number' && offset < (ends.get(partition) as number);
    });
    if (blocked.length === 0 || clock.monotonicMs() >= deadlineMs) return blocked;
    await sleep(clock, POLL_INTERVAL_MS, reader.signal);
  }
}
