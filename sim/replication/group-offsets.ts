import { ErrorCode } from '../../src/base/errors.ts';
import type { TopicPartition } from '../../src/client/consumer-protocol.ts';
import type { GroupAdmin } from '../../src/client/group-admin.ts';
import type { CommittedValue } from '../groups/group-events.ts';
import { type GroupLedger, valueOf } from '../groups/ledger.ts';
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
  async find(admin: GroupAdmin, partitions: readonly TopicPartition[]): Promise<Map<string, number>> {
    const ask = this.#ledger.ask({ api: 'fetch', group: this.#group, actor: this.#host.name });
    const committed = await admin.committedOffsets(this.#group);
    const offsets = new Map(committed.map((one) => [nameOf(one), one.offset]));
    const found = new Map<string, CommittedValue | null>();
    for (const one of partitions) found.set(nameOf(one), valueOf(offsets.get(nameOf(one)) ?? -1, ''));
    this.#ledger.told(ask, ErrorCode.NONE, { found });
    return offsets;
  }

  /**
   * Commits offsets through `send` and returns its result, which is whether the commit succeeded.
   * @throws ClientError if `send` does
   */
  async commit(offsets: readonly GroupOffset[], send: () => Promise<boolean>): Promise<boolean> {
    const { world, options, name: actor } = this.#host;
    const values = new Map(offsets.map((one) => [nameOf(one), valueOf(one.offset, '') as CommittedValue]));
    const what = { api: 'commit', group: this.#group, actor, values } as const;
    const ask = this.#ledger.ask(what);
    const startedMs = world.clock.monotonicMs();
    const isCommitted = await send();
    // A commit that was finally rejected may have succeeded on an earlier attempt whose response was lost.
    this.#ledger.told(ask, isCommitted ? ErrorCode.NONE : null);
    // The client has retried, and the first attempt may still be in flight to a frozen broker.
    if (world.clock.monotonicMs() - startedMs >= options.requestTimeoutMs) this.#ledger.ask(what);
    return isCommitted;
  }
}

/** Formats a partition name for the checkers. */
export function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}
