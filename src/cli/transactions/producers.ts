import type { PartitionProducer } from '../../client/admin/transaction-admin.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { resolveTopicArguments } from '../groups/topic-argument.ts';
import type { Session } from '../session.ts';
import { formatTable } from '../output/table.ts';
import { formatTimestamp } from './time-format.ts';
import { withTransactionSession } from './transaction-session.ts';

/** Implements `odradek transactions producers`. */
export async function listProducers(args: readonly string[], flags: ConnectionFlags): Promise<void> {
  await withTransactionSession(flags, async (session) => {
    const producers = await session.transactions.producers(await resolveTopicArguments(session, args));
    if (producers.length === 0 && !session.json)
      session.note('No idempotent or transactional producers found.');
    else printProducers(session, producers);
  });
}

export function printProducers(session: Session, producers: readonly PartitionProducer[]): void {
  if (session.json) {
    session.out(JSON.stringify(producers, null, 2));
    return;
  }
  const rows = producers.map((producer) => [
    producer.topic,
    producer.partition,
    producer.producerId,
    producer.producerEpoch,
    producer.lastSequence < 0 ? null : producer.lastSequence,
    formatTimestamp(producer.lastTimeMs),
    producer.transactionStart,
  ]);
  const header = ['TOPIC', 'PARTITION', 'PRODUCER', 'EPOCH', 'SEQUENCE', 'LAST WRITE', 'OPEN FROM OFFSET'];
  for (const line of formatTable(header, rows)) session.out(line);
}
