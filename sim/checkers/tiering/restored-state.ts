import { type HistoryBatch, lineageOf } from '../../tiering/partition-history.ts';
import type { ReplicaState } from '../../tiering/replica-tracker.ts';
import { Violation } from '../checker.ts';

const EPOCHS = 'a replica knows the leader epochs of its entire log';
const PRODUCERS = 'a replica has the producer state of its entire log';

/**
 * Compares a replica's leader epochs and producer state with what a replay of its entire log would yield,
 * although it may have only the tail.
 * @param fromOffset records below it may have been deleted before the replica saw them
 * @throws Violation
 */
export function checkRestoredState(name: string, { log, last }: ReplicaState, fromOffset: number): void {
  const lastBatches = new Map<number, HistoryBatch>();
  for (const batch of lineageOf(last, fromOffset)) {
    const offset = batch.endOffset - 1;
    const epoch = log.epochOfOffset(offset);
    if (epoch !== batch.leaderEpoch)
      throw new Violation(EPOCHS, `${name} has epoch ${epoch} at offset ${offset}, not ${batch.leaderEpoch}`);
    if (batch.header.hasProducerId) lastBatches.set(batch.header.producerId, batch);
  }
  // Recovery cannot apply a corrupt batch, so the state is incomplete until the repair.
  if (log.hasFoundLoss && log.corruption.repairCount === 0) return;
  for (const [producerId, { header }] of lastBatches) {
    const entry = log.producer(producerId);
    const expect = (field: string, actual: number | undefined, expected: number): void => {
      if (actual === expected) return;
      const detail = `the ${field} of producer ${producerId} is ${actual ?? 'unknown'}, not ${expected}`;
      throw new Violation(PRODUCERS, `${name}: ${detail}`);
    };
    expect('epoch', entry?.epoch, header.producerEpoch);
    if (!header.isControl) expect('last sequence', entry?.lastSequence, header.lastSequence);
    const firstOffset = last?.openTransactions.get(producerId) ?? -1;
    if (firstOffset < 0 || firstOffset >= fromOffset)
      expect('transaction start', entry?.currentTxnFirstOffset, firstOffset);
  }
}
