import { ErrorCode } from '../../src/base/errors.ts';
import type { TopicPartition } from '../../src/client/consumer-protocol.ts';
import type { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import type { CommittedValue } from '../groups/group-events.ts';
import { type GroupLedger, toCommittedValue } from '../groups/ledger.ts';
import type { ClientHost } from './client-host.ts';

export interface GroupOffset extends TopicPartition {
  readonly offset: number;
}

/**
 * Fetches and commits a group's offsets with the built-in client, and reports the results to the checkers.
 */
export class GroupOffsets {
  readonly #group: string;
  readonly #host: ClientHost;
  readonly #ledger: GroupLedger;

  constructor(group: string, host: ClientHost, ledger: GroupLedger) {
    this.#group = group;
    this.#host = host;
    this.#ledger = ledger;
  }

  /**
   * Returns the committed offsets by partition name. Partitions without a committed offset are omitted.
   * @throws ClientError
   */
  async fetch(admin: GroupAdmin, partitions: readonly TopicPartition[]): Promise<Map<string, number>> {
    const request = this.#ledger.recordRequest({ api: 'fetch', group: this.#group, actor: this.#host.name });
    const committed = await admin.committedOffsets(this.#group);
    const offsets = new Map(committed.map((entry) => [partitionName(entry), entry.offset]));
    const found = new Map<string, CommittedValue | null>();
    for (const entry of partitions)
      found.set(partitionName(entry), toCommittedValue(offsets.get(partitionName(entry)) ?? -1, ''));
    this.#ledger.recordResponse(request, ErrorCode.NONE, { found });
    return offsets;
  }

  /**
   * Commits offsets through `send` and returns its result, which is whether the commit succeeded.
   * @throws ClientError if `send` does
   */
  async commit(offsets: readonly GroupOffset[], send: () => Promise<boolean>): Promise<boolean> {
    const { world, options, name: actor } = this.#host;
    const values = new Map(
      offsets.map((entry) => [partitionName(entry), toCommittedValue(entry.offset, '') as CommittedValue]),
    );
    const commitRequest = { api: 'commit', group: this.#group, actor, values } as const;
    const request = this.#ledger.recordRequest(commitRequest);
    const startedMs = world.clock.monotonicMs();
    const isCommitted = await send();
    // Record a rejection as an unknown outcome, because an earlier attempt whose response was lost may have
    // succeeded.
    this.#ledger.recordResponse(request, isCommitted ? ErrorCode.NONE : null);
    // The client may have retried, and the first attempt may still be in flight to a frozen broker. Record
    // that attempt as a request that never completes.
    if (world.clock.monotonicMs() - startedMs >= options.requestTimeoutMs)
      this.#ledger.recordRequest(commitRequest);
    return isCommitted;
  }
}

/** Formats a partition name for the checkers. */
export function partitionName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}
