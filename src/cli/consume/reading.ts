import type { Consumer } from '../../client/consumer.ts';
import { progress } from '../progress.ts';
import type { Session } from '../session.ts';
import type { Span } from './places.ts';
import type { Printer } from './printer.ts';

/** Maximum time a poll blocks before the command checks whether it should stop. */
export const POLL_MS = 200;

/** State shared by group and standalone consumption. */
export interface Reading {
  readonly session: Session;
  readonly consumer: Consumer;
  readonly printer: Printer;
  readonly follow: boolean;
  readonly readCommitted: boolean;
  /** Whether a signal was received, the output was closed or the record limit was reached. */
  readonly over: () => boolean;
}

/** Polls once and prints the fetched records. @throws ClientError */
export async function readOnce({ consumer, printer }: Reading): Promise<void> {
  for (const chunk of await consumer.fetch(POLL_MS)) await printer.print(chunk);
  progress(`${printer.count} records read`, { printing: true });
}

/** Whether every partition has reached its end offset. Always false with `--follow`. */
export function isRead({ consumer, follow }: Reading, spans: readonly Span[]): boolean {
  if (follow) return false;
  return spans.every(({ topic, partition, offset, end }) => {
    const position = Math.max(consumer.position(topic, partition), typeof offset === 'number' ? offset : 0);
    return position >= (end ?? 0);
  });
}

/** Assigns the consumer the partitions whose range is not empty. */
export function assignSpans({ consumer }: Reading, spans: readonly Span[]): void {
  consumer.assign(
    spans.filter(({ offset, end }) => end === null || typeof offset !== 'number' || offset < end),
  );
}
