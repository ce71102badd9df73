/** A broker that is waiting for remote storage returns no records, just as at the end of a partition. */
import { partitionKeyOf } from '../../base/partition-key.ts';
import { BestEffortAdmin } from '../../client/admin/best-effort-admin.ts';
import type { Position } from '../../client/admin/groups/next-record.ts';
import { findRemotePositions } from '../../client/admin/remote-positions.ts';
import { ClientError } from '../../client/client-error.ts';
import type { Consumer } from '../../client/consumer/consumer.ts';
import { formatSomePartitions } from '../../client/format-partitions.ts';
import type { Session } from '../session.ts';

/** Reports the partitions of a consumer that remote storage holds up for longer than `--timeout`. */
export class RemoteWait {
  readonly #session: Session;
  readonly #consumer: Consumer;
  /** By `partitionKey`, as of the previous check. */
  #offsets = new Map<string, number>();
  #polledMs = 0;

  constructor(session: Session, consumer: Consumer) {
    this.#session = session;
    this.#consumer = consumer;
  }

  /**
   * @param durationMs excludes the time spent printing, because a slow pipe also stops the positions
   * @throws ClientError unless `follow` is set
   */
  async onPoll(durationMs: number, follow: boolean): Promise<void> {
    this.#polledMs += durationMs;
    if (this.#offsets.size > 0 && this.#polledMs < this.#session.timeoutMs) return;
    const positions = this.#consumer.unreadPositions();
    const unchanged = new Set<Position>(
      positions.filter((each) => this.#offsets.get(partitionKeyOf(each)) === each.offset),
    );
    this.#offsets = new Map(positions.map((each) => [partitionKeyOf(each), each.offset]));
    this.#polledMs = 0;
    const remote = unchanged.size === 0 ? [] : await remotePositions(this.#session, positions);
    const stalled = remote.filter((each) => unchanged.has(each));
    if (stalled.length === 0) return;
    // While other remote partitions advance, they may be using all of the broker's downloads.
    if (!follow && stalled.length === remote.length) throw new RemoteTimeoutError(stalled);
    this.#session.note(
      `odradek: still waiting for remote storage to return ${formatSomePartitions(stalled)}`,
    );
  }

  /** @throws ClientError if the consumer is idle only because of remote storage */
  async onIdleTimeout(): Promise<void> {
    const stalled = await remotePositions(this.#session, this.#consumer.unreadPositions());
    if (stalled.length > 0) throw new RemoteTimeoutError(stalled);
  }
}

/** Returns none if the cluster is unreachable, which the consumers handle themselves. */
export async function remotePositions(session: Session, positions: readonly Position[]): Promise<Position[]> {
  if (positions.length === 0) return [];
  const admin = new BestEffortAdmin(session.ports, session.clientOptions);
  try {
    const metadata = await admin.metadata([...new Set(positions.map(({ topic }) => topic))]);
    return await findRemotePositions(admin, metadata, positions);
  } catch (error) {
    if (error instanceof ClientError && error.retriable) return [];
    throw error;
  } finally {
    admin.close();
  }
}

export class RemoteTimeoutError extends ClientError {
  constructor(positions: readonly Position[], otherCause = '') {
    super(
      'REQUEST_TIMEOUT',
      `timed out waiting for remote storage to return ${formatSomePartitions(positions)}${otherCause}; run "odradek cluster health"`,
    );
  }
}
