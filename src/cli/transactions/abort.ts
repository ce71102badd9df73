import { type ConfirmationFlags, type ConnectionFlags, UsageError, wholeNumber } from '../command-options.ts';
import { partitionsOf } from '../groups/topic-argument.ts';
import { confirmed } from '../session.ts';
import { inTransactionSession } from './transaction-session.ts';

export interface AbortFlags extends ConnectionFlags, ConfirmationFlags {}

/** Implements `odradek transactions abort`. @throws UsageError if no open transaction starts at the offset */
export async function abortTransaction(place: string, offset: string, flags: AbortFlags): Promise<void> {
  const start = wholeNumber('start offset', offset, 0, Number.MAX_SAFE_INTEGER);
  const what = `Forcibly abort the transaction that starts at offset ${start} of ${place}`;
  if (!(await confirmed(flags, what))) return;
  await inTransactionSession(flags, async (session) => {
    const places = await partitionsOf(session, [place]);
    if (places.length !== 1)
      throw new UsageError(`"${place}" does not identify a single partition; use topic:partition`);
    const producers = await session.transactions.producers(places);
    const found = producers.find(({ transactionStart }) => transactionStart === start);
    if (found === undefined) {
      const open = producers.flatMap(({ transactionStart }) => transactionStart ?? []);
      const others =
        open.length === 0
          ? 'the partition has no open transactions'
          : `open transactions start at ${open.join(', ')}`;
      throw new UsageError(`no open transaction starts at offset ${start} of ${place}; ${others}`);
    }
    await session.transactions.abort(found);
    const { topic, partition, producerId } = found;
    if (session.json) session.out(JSON.stringify({ topic, partition, producerId, aborted: true }, null, 2));
    else session.out(`Aborted the transaction of producer ${producerId} in ${topic}:${partition}.`);
  });
}
