import type { Consumer } from '../../client/consumer/consumer.ts';
import { showProgress } from '../output/progress.ts';
import type { Session } from '../session.ts';
import type { OffsetRange } from './offset-ranges.ts';
import type { RecordPrinter } from './printer.ts';

/** Maximum time a poll blocks before the command checks whether it should stop. */
export const POLL_TIMEOUT_MS = 200;

/** State shared by group and standalone consumption. */
export interface ConsumeContext {
  readonly session: Session;
  readonly consumer: Consumer;
  readonly printer: RecordPrinter;
  readonly follow: boolean;
  readonly readCommitted: boolean;
  /** Whether a signal was received, the output was closed or the record limit was reached. */
  readonly shouldStop: () => boolean;
}

/**
 * Polls once and prints the fetched records.
 * @throws ClientError
 */
export async function pollAndPrint({ consumer, printer }: ConsumeContext): Promise<void> {
  for (const chunk of await consumer.fetch(POLL_TIMEOUT_MS)) await printer.print(chunk);
  showProgress(`${printer.count} records read`, { printing: true });
}

/** Whether every partition has reached its end offset. Always false with `--follow`. */
export function hasReachedEnd({ consumer, follow }: ConsumeContext, ranges: readonly OffsetRange[]): boolean {
  if (follow) return false;
  return ranges.every(({ topic, partition, offset, end }) => {
    // A partition with an empty range is never assigned, so its start offset stands in for its position.
    const position = Math.max(consumer.position(topic, partition), typeof offset === 'number' ? offset : 0);
    return position >= (end ?? 0);
  });
}

/** Assigns the consumer the partitions whose range is not empty. */
export function assignRanges({ consumer }: ConsumeContext, ranges: readonly OffsetRange[]): void {
  consumer.assign(
    ranges.filter(({ offset, end }) => end === null || typeof offset !== 'number' || offset < end),
  );
}
