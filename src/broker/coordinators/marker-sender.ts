import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { ClientError } from '../../client/client-error.ts';
import { isSameAddress, type PeerAddress, type PeerLinks } from '../../client/peer-links.ts';
import { WRITE_TXN_MARKERS } from '../../client/transaction-apis.ts';
import type { EndedTransaction } from '../../coordinator/transaction/transaction-shard.ts';
import type { Clock } from '../../io/clock.ts';
import type {
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from '../../protocol/messages/write-txn-markers.ts';
import type { InputOf, MessageOf } from '../../protocol/schema.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';

/** Maximum number of partitions per request. */
const MAX_MARKERS = 10_000;
const RETRY_MS = 50;
/**
 * The producer has started a later transaction or another coordinator has taken over, so the remaining
 * markers are obsolete.
 */
const FINAL: ReadonlySet<number> = new Set([
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.TRANSACTION_COORDINATOR_FENCED,
]);

/**
 * Errors expected after a leader change or with a lagging follower. Other errors are also retried, but
 * logged.
 */
const RETRIABLE: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);

type Marker = InputOf<typeof WriteTxnMarkersRequest>['markers'][number];
type Answer = MessageOf<typeof WriteTxnMarkersResponse>;

/** A transaction whose markers have not all been written yet. */
interface Ending {
  readonly statePartition: number;
  readonly coordinatorEpoch: number;
  readonly ended: EndedTransaction;
  missing: number;
  cancelled: boolean;
  hasWarned: boolean;
}

interface Due {
  readonly ending: Ending;
  readonly topic: string;
  readonly partition: number;
}

/** An in-flight request and the markers that still depend on its response. */
interface Request {
  readonly address: PeerAddress;
  due: readonly Due[];
}

interface Queue {
  due: Due[];
  inFlight: Request | null;
}

export interface MarkerSenderOptions {
  readonly view: MetadataCache;
  readonly addressOf: (brokerId: number) => PeerAddress | null;
  /** Dedicated connections. Their request timeout bounds each WriteTxnMarkers request. */
  readonly links: PeerLinks;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when all markers of a transaction have been written. */
  readonly onWritten: (statePartition: number, ended: EndedTransaction) => void;
}

/**
 * Sends the markers of ended transactions to the partition leaders (WriteTxnMarkers) and retries until they
 * are written. Markers are batched per broker, so an unresponsive broker delays only its own markers.
 */
export class MarkerSender {
  readonly #options: MarkerSenderOptions;
  readonly #queues = new Map<number, Queue>();
  readonly #endings = new Set<Ending>();
  #closed = false;

  constructor(options: MarkerSenderOptions) {
    this.#options = options;
    options.view.wait(() => {
      this.#followLeaders();
      return this.#closed;
    });
  }

  /** Number of transactions with unwritten markers. */
  get size(): number {
    return this.#endings.size;
  }

  /** Writes the markers of a transaction that the coordinator of `statePartition` has ended. */
  send(statePartition: number, coordinatorEpoch: number, ended: EndedTransaction): void {
    const ending: Ending = {
      statePartition,
      coordinatorEpoch,
      ended,
      missing: 1,
      cancelled: false,
      hasWarned: false,
    };
    this.#endings.add(ending);
    for (const [topic, partitions] of ended.partitions)
      for (const partition of partitions) {
        ending.missing++;
        this.#route({ ending, topic, partition });
      }
    this.#written(ending);
  }

  /**
   * Cancels the markers of a `__transaction_state` partition that has moved. The new coordinator resends
   * them.
   */
  forget(statePartition: number): void {
    for (const ending of this.#endings) if (ending.statePartition === statePartition) this.#cancel(ending);
  }

  close(): void {
    this.#closed = true;
    for (const ending of this.#endings) this.#cancel(ending);
  }

  #cancel(ending: Ending): void {
    ending.cancelled = true;
    this.#endings.delete(ending);
  }

  #written(ending: Ending): void {
    if (--ending.missing > 0 || ending.cancelled) return;
    this.#endings.delete(ending);
    this.#options.clock.defer(() => {
      if (!ending.cancelled) this.#options.onWritten(ending.statePartition, ending.ended);
    });
  }

  #route(due: Due): void {
    const { view, clock } = this.#options;
    if (due.ending.cancelled || this.#closed) return undefined;
    // A partition can join a transaction only if the coordinator's metadata has it, so an unknown partition
    // has been deleted.
    if (!view.hasPartition(due.topic, due.partition)) return this.#written(due.ending);
    const { leaderId } = view.leader(due.topic, due.partition);
    if (leaderId < 0) return this.#retry([due]);
    const queue = this.#queues.get(leaderId) ?? { due: [], inFlight: null };
    this.#queues.set(leaderId, queue);
    if (queue.due.push(due) === 1 && queue.inFlight === null) clock.defer(() => this.#ask(leaderId, queue));
    return undefined;
  }

  #retry(due: readonly Due[]): void {
    const { clock } = this.#options;
    if (due.length > 0)
      clock.schedule(clock.monotonicMs() + RETRY_MS, () => due.forEach((one) => this.#route(one)));
  }

  #ask(brokerId: number, queue: Queue): void {
    if (queue.inFlight !== null || this.#closed) return undefined;
    queue.due = queue.due.filter(({ ending }) => !ending.cancelled);
    if (queue.due.length === 0) return undefined;
    const address = this.#options.addressOf(brokerId);
    if (address === null) return this.#retry(queue.due.splice(0));
    const request: Request = { address, due: queue.due.splice(0, MAX_MARKERS) };
    queue.inFlight = request;
    const markers = markersOf(request.due);
    return this.#options.links.send(address, WRITE_TXN_MARKERS, { markers }, {}, (outcome) => {
      if (queue.inFlight !== request) return;
      queue.inFlight = null;
      if (outcome instanceof ClientError) this.#retry(request.due);
      else this.#answered(request.due, outcome);
      this.#ask(brokerId, queue);
    });
  }

  /**
   * Reroutes the markers of partitions whose leader has changed, since the previous leader may never respond.
   * Other markers stay in flight, because a duplicate marker could end the producer's next transaction.
   */
  #followLeaders(): void {
    const { view, addressOf, links } = this.#options;
    const moved: Due[] = [];
    for (const [brokerId, queue] of this.#queues) {
      const request = queue.inFlight;
      if (request === null) continue;
      const isReachable = isSameAddress(request.address, addressOf(brokerId));
      const keep = (due: readonly Due[]): Due[] =>
        due.filter((one) => {
          const stays = isReachable && view.leader(one.topic, one.partition).leaderId === brokerId;
          if (!stays) moved.push(one);
          return stays;
        });
      request.due = keep(request.due);
      queue.due = keep(queue.due);
      if (request.due.length > 0) continue;
      queue.inFlight = null;
      links.disconnect(request.address);
      this.#ask(brokerId, queue);
    }
    for (const due of moved) this.#route(due);
  }

  #answered(due: readonly Due[], answer: Answer): void {
    const codes = new Map<string, number>();
    for (const { producerId, topics } of answer.markers)
      for (const { name, partitions } of topics)
        for (const { partitionIndex, errorCode } of partitions)
          codes.set(`${producerId}:${name}-${partitionIndex}`, errorCode);
    const again: Due[] = [];
    for (const one of due) {
      const { ending, topic, partition } = one;
      const code =
        codes.get(`${ending.ended.producerId}:${topic}-${partition}`) ?? ErrorCode.UNKNOWN_SERVER_ERROR;
      if (code === ErrorCode.NONE) this.#written(ending);
      else if (FINAL.has(code)) this.#fenced(ending, code);
      else {
        if (!RETRIABLE.has(code)) this.#warn(one, code);
        again.push(one);
      }
    }
    this.#retry(again);
  }

  #warn({ ending, topic, partition }: Due, errorCode: number): void {
    if (ending.hasWarned) return;
    ending.hasWarned = true;
    this.#options.logger.warn('Failed to write transaction marker; retrying', {
      event: 'transaction.marker_write_failed',
      transactionalId: ending.ended.transactionalId,
      topic,
      partition,
      error: errorName(errorCode),
    });
  }

  #fenced(ending: Ending, errorCode: number): void {
    if (ending.cancelled) return;
    const { transactionalId } = ending.ended;
    this.#options.logger.info(
      'Transaction marker was fenced by a newer epoch; cancelling the remaining markers',
      { event: 'transaction.marker_fenced', transactionalId, error: errorName(errorCode) },
    );
    this.#cancel(ending);
  }
}

/** Builds one request entry per transaction, listing all of its partitions. */
function markersOf(due: readonly Due[]): Marker[] {
  const byEnding = new Map<Ending, Map<string, number[]>>();
  for (const { ending, topic, partition } of due) {
    const topics = byEnding.get(ending) ?? new Map<string, number[]>();
    byEnding.set(ending, topics);
    const partitions = topics.get(topic);
    if (partitions === undefined) topics.set(topic, [partition]);
    else partitions.push(partition);
  }
  return [...byEnding].map(([{ ended, coordinatorEpoch }, topics]) => ({
    producerId: ended.producerId,
    producerEpoch: ended.producerEpoch,
    transactionResult: ended.isCommitted,
    topics: [...topics].map(([name, partitionIndexes]) => ({ name, partitionIndexes })),
    coordinatorEpoch,
    transactionVersion: ended.version,
  }));
}
