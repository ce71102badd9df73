import type { Steps } from '../../../base/steps.ts';
import { isBrokerOwnedTopic } from '../../../metadata/topics/internal-topics.ts';
import { copyName } from '../../../mirroring/bucket/backup-keys.ts';
import { forEachConcurrently } from '../../../mirroring/bucket/bucket-steps.ts';
import type { Partition } from '../../../replication/partition.ts';
import { attempt, TieringError } from '../../../tiering/tasks/tiering-error.ts';
import type { BackupContext } from './backup-context.ts';
import type { BackupStore } from './backup-store.ts';
import { PartitionCopy } from './partition-copy.ts';

/** Each holds one part in memory. */
const MAX_CONCURRENT_COPIES = 4;

/** Backs up the compacted partitions that this broker leads. */
export class CompactedBackup {
  readonly #context: BackupContext;
  readonly #store: BackupStore;
  #copies = new Map<Partition, PartitionCopy>();

  constructor(context: BackupContext, store: BackupStore) {
    this.#context = context;
    this.#store = store;
  }

  *run(): Steps<void> {
    const copies = new Map<Partition, PartitionCopy>();
    for (const replica of this.#context.partitions.all()) {
      yield;
      const { log } = replica;
      if (log === null || !replica.isLeader || isBrokerOwnedTopic(replica.topic)) continue;
      const needsCopy = log.logEndOffset > 0 && log.config.cleanupPolicy.includes('compact');
      if (!needsCopy && !this.#store.documents.has(copyName(replica))) continue;
      const copy = this.#copies.get(replica);
      copies.set(
        replica,
        copy?.isCurrent === true ? copy : new PartitionCopy(this.#context, this.#store, replica, log),
      );
    }
    this.#copies = copies;
    const failures: string[] = [];
    yield* forEachConcurrently(
      this.#context.ports.clock,
      [...copies],
      MAX_CONCURRENT_COPIES,
      function* ([replica, copy]) {
        const failure = yield* attempt(copy.update());
        if (failure instanceof TieringError && copy.isCurrent)
          failures.push(`${replica.topic}-${replica.partition}: ${failure.message}`);
      },
    );
    const total = failures.length > 1 ? ` (${failures.length} partitions failed)` : '';
    if (failures.length > 0) throw new TieringError('store', `cannot copy ${failures[0]}${total}`);
  }
}
