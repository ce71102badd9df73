import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { FETCH, LIST_OFFSETS } from '../../src/client/apis.ts';
import type { Call } from '../../src/client/call.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { Violation } from '../checkers/checker.ts';
import type { TieredPartitionChecker } from '../checkers/tiering/tiered-partition.ts';
import {
  checkBatches,
  checkIsolation,
  checkLookup,
  EXACT_READS,
  IN_RANGE,
  visibleBatches,
} from '../checkers/tiering/tiered-reads.ts';
import { parseRecordKey } from '../core/events.ts';
import { type ClientHost, scheduleRandomly } from '../replication/client-host.ts';
import type { ReadRecord } from '../replication/reader.ts';
import { type HistoryBatch, lineageOf, splitBatches } from './partition-history.ts';
import type { ReplicaState, ReplicaTracker } from './replica-tracker.ts';
import type { TieringMonitor } from './tiering-monitor.ts';

const LOOKUP_SHARE = 0.25;
const FOLLOWER_SHARE = 0.2;
const MAX_SEQUENTIAL_FETCHES = 5;
const MAX_BYTES = 1_048_576;
const TIMEOUT_MS = 500;
const RETRY_MS = 50;

/** A replica, and its state when a request was sent. */
interface Target {
  readonly partition: TieredPartitionChecker;
  readonly replica: ReplicaTracker;
  readonly before: ReplicaState;
}

interface FetchOptions {
  readonly offset: number;
  readonly readCommitted: boolean;
  readonly maxBytes: number;
}

interface Fetched {
  readonly nextOffset: number;
  readonly visible: readonly HistoryBatch[];
}

/** Fetches and looks up timestamps anywhere in the logs, and compares each response with the history. */
export class Prober {
  readonly #host: ClientHost;
  readonly #monitor: TieringMonitor;
  readonly #cluster: Cluster;
  #isStopped = false;

  constructor(host: ClientHost, monitor: TieringMonitor) {
    this.#host = host;
    this.#monitor = monitor;
    this.#cluster = new Cluster(host.ports, host.options);
  }

  start(pauseMs: number): void {
    scheduleRandomly(this.#host, pauseMs, () => {
      if (this.#isStopped) return;
      this.#probe().then(
        () => this.start(pauseMs),
        (error: Error) => this.#host.world.fail(error),
      );
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Reads the committed records of an idle partition from its leader, and reports them to the checkers. */
  async audit(partition: TieredPartitionChecker): Promise<void> {
    const records: ReadRecord[] = [];
    let start = 0;
    for (let offset = 0; ;) {
      const target = targetOf(partition, this.#monitor.leaderOf(partition));
      if (target !== null && target.before.startOffset > offset) offset = start = target.before.startOffset;
      if (target !== null && offset >= target.before.endOffset) break;
      const options = { offset, readCommitted: true, maxBytes: MAX_BYTES };
      const fetched = target === null ? null : await this.#fetch(target, options);
      if (fetched === null)
        await new Promise<void>((resolve) => scheduleRandomly(this.#host, RETRY_MS, resolve));
      records.push(...identify(fetched?.visible ?? []));
      offset = fetched?.nextOffset ?? offset;
    }
    this.#host.world.emit({ kind: 'audit', partition: partition.history.name, start, records });
  }

  async #probe(): Promise<void> {
    const { random } = this.#host;
    const partitions = this.#monitor.livePartitions;
    if (partitions.length === 0) return;
    const partition = random.pick(partitions);
    const replica = random.chance(FOLLOWER_SHARE)
      ? random.pick(partition.replicas)
      : this.#monitor.leaderOf(partition);
    let target = targetOf(partition, replica);
    if (target === null || target.before.highWatermark <= target.before.startOffset) return;
    const { startOffset, localStartOffset, highWatermark } = target.before;
    const anywhere = random.between(startOffset, highWatermark - 1);
    let offset = random.pick([startOffset, Math.max(startOffset, localStartOffset - 1), anywhere, anywhere]);
    if (random.chance(LOOKUP_SHARE)) return this.#lookUp(target, offset);
    const options = { readCommitted: random.chance(0.6), maxBytes: random.pick([1, 500, MAX_BYTES]) };
    for (let i = random.between(1, MAX_SEQUENTIAL_FETCHES); i > 0 && target !== null; i--) {
      const fetched = await this.#fetch(target, { ...options, offset });
      if (fetched === null || fetched.nextOffset >= highWatermark) return;
      offset = fetched.nextOffset;
      target = targetOf(partition, replica);
    }
  }

  /** Returns null if the fetch fails. */
  async #fetch(target: Target, { offset, readCommitted, maxBytes }: FetchOptions): Promise<Fetched | null> {
    const { world, random, name } = this.#host;
    const { replica, before } = target;
    const { topic, topicId, partition } = replica.history;
    const response = await this.#send(replica, FETCH, {
      maxWaitMs: random.pick([0, 100, TIMEOUT_MS]),
      minBytes: 1,
      maxBytes,
      isolationLevel: readCommitted ? 1 : 0,
      topics: [
        { topic, topicId, partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: maxBytes }] },
      ],
    });
    const result = response?.responses[0]?.partitions[0];
    if (result === undefined) return null;
    const request = `a fetch from offset ${offset} of ${replica.name}`;
    world.note(`${name}: ${request}: ${errorName(result.errorCode)}, ${result.records?.length ?? 0} bytes`);
    if (result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && isRetained(target, offset))
      throw new Violation(IN_RANGE, `${request} failed`);
    if (result.errorCode !== ErrorCode.NONE) return null;
    const isRemote = offset < before.localStartOffset;
    const fetched = this.#recognize(request, replica, result.records ?? Buffer.alloc(0), isRemote);
    const visible = visibleBatches(fetched, result.abortedTransactions ?? []);
    const lineage = lineageDuring(target, offset);
    if (lineage !== null) checkBatches(request, fetched, lineage);
    if (lineage !== null && readCommitted) checkIsolation(request, fetched.length, visible, lineage);
    if (isRemote && fetched.length > 0) world.cover('remote fetch');
    if (isRemote && (result.abortedTransactions?.length ?? 0) > 0) world.cover('remote fetch with aborts');
    return { nextOffset: fetched.at(-1)?.endOffset ?? offset, visible };
  }

  #recognize(request: string, replica: ReplicaTracker, records: Buffer, isRemote: boolean): HistoryBatch[] {
    const batches: HistoryBatch[] = [];
    for (const bytes of splitBatches(records)) {
      const batch = replica.history.find(bytes);
      if (batch?.bytes.equals(bytes) === true) batches.push(batch);
      // Local batches are verified only after they have been sent.
      else if (this.#host.expectsCorruption && !isRemote) break;
      else throw new Violation(EXACT_READS, `${request} returned a corrupt batch at index ${batches.length}`);
    }
    return batches;
  }

  /** Looks up a timestamp close to that of the record at `offset`. */
  async #lookUp(target: Target, offset: number): Promise<void> {
    const { world, random, name } = this.#host;
    const { replica, before } = target;
    const { topic, partition } = replica.history;
    const timestampMs = (lineageOf(before.last, offset)[0]?.header.maxTimestamp ?? 1) + random.between(-1, 1);
    const response = await this.#send(replica, LIST_OFFSETS, {
      replicaId: -1,
      timeoutMs: TIMEOUT_MS,
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: timestampMs }] }],
    });
    const result = response?.topics[0]?.partitions[0];
    if (result === undefined) return;
    const request = `a lookup of timestamp ${timestampMs} in ${replica.name}`;
    world.note(`${name}: ${request}: ${errorName(result.errorCode)}, offset ${result.offset}`);
    const { state } = replica;
    if (result.errorCode !== ErrorCode.NONE || state?.generation !== before.generation) return;
    const readable = { startOffset: state.startOffset, endOffset: before.highWatermark };
    const lookup = { ...readable, timestampMs, foundOffset: result.offset };
    checkLookup(request, lookup, lineageOf(state.last, before.startOffset));
    if (result.offset >= 0 && result.offset < before.localStartOffset) world.cover('remote timestamp lookup');
  }

  /** Resolves to null if there is no response. */
  #send<Request, Response>(
    { node }: ReplicaTracker,
    call: Call<Request, Response>,
    request: Request,
  ): Promise<Response | null> {
    const cluster = this.#cluster;
    return new Promise((resolve) => {
      if (!cluster.metadata.brokers.has(node.id)) cluster.refresh([], false, () => resolve(null));
      else
        cluster.send(
          node.id,
          call,
          () => request,
          {},
          (outcome) => resolve(outcome instanceof ClientError ? null : outcome),
        );
    });
  }
}

function targetOf(partition: TieredPartitionChecker, replica: ReplicaTracker | null): Target | null {
  return replica === null || replica.state === null ? null : { partition, replica, before: replica.state };
}

/** Whether the offset has been in the replica's log since the request was sent. */
function isRetained({ replica: { state }, before }: Target, offset: number): boolean {
  return state?.generation === before.generation && offset >= state.startOffset && offset <= before.endOffset;
}

/** The log from which the replica responded, or null if an unclean election may have replaced it. */
function lineageDuring(
  { partition, replica: { state }, before }: Target,
  offset: number,
): HistoryBatch[] | null {
  if (!partition.plan.hasUncleanElections) return lineageOf(partition.history.committed, offset);
  return state?.generation === before.generation ? lineageOf(state.last, offset) : null;
}

function identify(batches: readonly HistoryBatch[]): ReadRecord[] {
  return batches
    .flatMap(({ records }) => records)
    .flatMap(({ offset, key }) => {
      const record = parseRecordKey(String(key));
      return record === null ? [] : [{ offset, record }];
    });
}
