/**
 * Keeps nodes apart whose metadata logs have different records at the same offsets and epochs, which Raft
 * cannot detect. That happens when the controllers are formatted again or restored from a backup (ADR 59).
 */
import { BrokerError } from '../base/broker-error.ts';
import { ErrorCode } from '../base/errors.ts';
import { formatAddress } from '../config/endpoints.ts';
import { DiskError } from '../io/disk.ts';
import { SmallFileWriter } from '../log/flush/small-file-writer.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import type { LogOrigin } from '../protocol/extensions/log-origin.ts';
import type { OutboundRequest, RaftApis } from '../raft/raft-api.ts';
import type { RaftMachine } from '../raft/raft-machine.ts';
import { BatchView } from '../records/batch.ts';
import { readChunk } from './metadata-replay.ts';
import { formatNumberFile, readNumberFile } from './number-file.ts';
import { parseBatches } from './raft-records.ts';
import type { PeerRequest, PeerResponseCallback, RaftSendResult, RaftTransport } from './raft-transport.ts';

const ORIGIN_FILE = 'log-origin';
/** Valid as the response to every request that carries an origin. */
const REJECTION = { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, responses: [], topics: [] };

type Fetch = RaftApis[typeof ApiKey.FETCH];

interface OriginGuardOptions {
  readonly environment: LogEnvironment;
  readonly transport: RaftTransport;
  readonly log: PartitionLog;
  readonly machine: RaftMachine;
  readonly clusterId: string;
  /** Whether the log's first batch is committed and written. */
  readonly hasCommitted: () => boolean;
  /** The timestamp of the last record in the loaded snapshot, or -1. */
  readonly snapshotTimestampMs: number;
  readonly onFatalError: (error: Error) => void;
}

export class OriginGuard implements RaftTransport {
  readonly #options: OriginGuardOptions;
  readonly #file: SmallFileWriter;
  readonly #foreignAddresses = new Set<string>();
  /** Whether the leader accepted the last fetch, so that the next one need not prove its log end again. */
  #isLogEndVerified = false;
  #createdAtMs: number;
  #createdBeforeMs: number;
  #closed = false;

  /** @throws DiskError */
  constructor(options: OriginGuardOptions) {
    const { disk } = options.environment;
    const path = `${options.log.path}/${ORIGIN_FILE}`;
    this.#options = options;
    if (options.machine.logEndOffset === 0 && disk.exists(path)) disk.remove(path);
    this.#createdAtMs = readNumberFile(disk, path) ?? -1;
    this.#createdBeforeMs = options.snapshotTimestampMs > 0 ? options.snapshotTimestampMs : -1;
    this.#file = new SmallFileWriter(
      disk,
      () => path,
      () => formatNumberFile(this.#createdAtMs),
    );
  }

  send(request: OutboundRequest, done: (result: RaftSendResult) => void): void {
    const isFetch = request.apiKey === ApiKey.FETCH;
    const lastFetchedTimestampMs =
      isFetch && !this.#isLogEndVerified ? this.#timestampBefore(request.body) : -1;
    const body = { ...request.body, ...this.#origin(), lastFetchedTimestampMs };
    this.#options.transport.send({ ...request, body } as OutboundRequest, (result) => {
      if (isFetch) this.#isLogEndVerified = isAcceptedFetch(result.body as Fetch['response'] | null);
      if (this.#closed || result.body === null) return done(result);
      const address = formatAddress(request.destination);
      if (result.body.errorCode === REJECTION.errorCode) this.#foreignAddresses.add(address);
      else this.#foreignAddresses.delete(address);
      this.#adopt(originOf(result.body));
      return done(result);
    });
  }

  serve(handler: (request: PeerRequest, done: PeerResponseCallback) => void): void {
    const { transport, machine, clusterId } = this.#options;
    transport.serve((request, done) => {
      const hasSameClusterId = 'clusterId' in request.body && request.body.clusterId === clusterId;
      if (this.#closed || !hasSameClusterId) return handler(request, done);
      const peer = originOf(request.body);
      if (this.#isForeign(this.#origin(), peer)) {
        done(REJECTION);
        // The sender leads a quorum that includes this node.
        return request.apiKey === ApiKey.BEGIN_QUORUM_EPOCH ? this.#fail(peer) : undefined;
      }
      if (request.apiKey !== ApiKey.FETCH || machine.role !== 'leader') return handler(request, done);
      if (this.#isForeignFetch(request.body as Fetch['request'], peer)) return done(REJECTION);
      return handler(request, (body) => done(body && { ...body, ...this.#origin() }));
    });
  }

  /** Whether the last response from this address showed that it belongs to another cluster. */
  isForeignAddress(address: { readonly host: string; readonly port: number }): boolean {
    return this.#foreignAddresses.has(formatAddress(address));
  }

  isFailing(host: string, port: number): boolean {
    return this.#options.transport.isFailing(host, port);
  }

  close(): void {
    this.#closed = true;
    this.#file.close();
  }

  #origin(): LogOrigin {
    if (this.#createdAtMs < 0 && this.#options.hasCommitted()) this.#setCreatedAt(this.#firstTimestamp());
    const logCreatedAtMs = this.#createdAtMs;
    return { logCreatedAtMs, logCreatedBeforeMs: logCreatedAtMs < 0 ? this.#createdBeforeMs : -1 };
  }

  /** Fills in what a log that starts at a snapshot cannot tell. */
  #adopt({ logCreatedAtMs, logCreatedBeforeMs }: LogOrigin): void {
    if (this.#options.log.logStartOffset === 0) return;
    if (this.#createdAtMs < 0) this.#setCreatedAt(logCreatedAtMs);
    if (this.#createdBeforeMs < 0) this.#createdBeforeMs = logCreatedBeforeMs;
  }

  /** A failed write is repeated after the next startup. */
  #setCreatedAt(timestampMs: number): void {
    this.#createdAtMs = timestampMs;
    if (timestampMs >= 0) this.#file.save();
  }

  /** The checks that only a leader can make, because it has all committed records. */
  #isForeignFetch(body: Fetch['request'], peer: LogOrigin): boolean {
    const { machine } = this.#options;
    if (this.#createdAtMs < 0 && machine.logStartOffset === 0) {
      // Nothing is committed yet in a log that this leader has just created.
      if (machine.epochAt(0) === machine.epoch && machine.highWatermark <= 0)
        return Math.max(peer.logCreatedAtMs, peer.logCreatedBeforeMs) >= 0;
      if (this.#isForeign(originOf({ logCreatedAtMs: this.#firstTimestamp() }), peer)) return true;
    }
    const { lastFetchedTimestampMs = -1 } = body as { readonly lastFetchedTimestampMs?: number };
    const partition = body.topics[0]?.partitions[0];
    if (lastFetchedTimestampMs < 0 || partition === undefined) return false;
    // Only this leader can have written records in its epoch.
    if (partition.lastFetchedEpoch === machine.epoch && partition.fetchOffset > machine.logEndOffset)
      return true;
    const timestampMs = this.#timestampBefore(body);
    return timestampMs >= 0 && timestampMs !== lastFetchedTimestampMs;
  }

  #firstTimestamp(): number {
    return this.#timestampAt(0, this.#options.machine.epochAt(0));
  }

  /** The timestamp of the local batch that precedes the fetch offset. */
  #timestampBefore(fetch: object): number {
    const partition = (fetch as Fetch['request']).topics[0]?.partitions[0];
    return partition === undefined
      ? -1
      : this.#timestampAt(partition.fetchOffset - 1, partition.lastFetchedEpoch);
  }

  /** Returns -1 if the batch is missing, corrupt, unreadable or of another epoch. */
  #timestampAt(offset: number, epoch: number): number {
    const { log, machine, environment } = this.#options;
    if (offset < Math.max(machine.logStartOffset, log.logStartOffset) || offset >= log.logEndOffset)
      return -1;
    try {
      const buffer = readChunk(log, offset, log.logEndOffset);
      const [first] = parseBatches(buffer, environment.compute);
      return first?.epoch === epoch ? new BatchView().moveTo(buffer, 0).maxTimestamp : -1;
    } catch (error) {
      if (error instanceof DiskError || error instanceof BrokerError) return -1;
      throw error;
    }
  }

  #isForeign(a: LogOrigin, b: LogOrigin): boolean {
    if (a.logCreatedAtMs >= 0 && b.logCreatedAtMs >= 0) return a.logCreatedAtMs !== b.logCreatedAtMs;
    const createdAtMs = Math.max(a.logCreatedAtMs, b.logCreatedAtMs);
    const beforeMs = Math.max(a.logCreatedBeforeMs, b.logCreatedBeforeMs);
    // A time in the future is from a wrong clock and proves nothing.
    return beforeMs >= 0 && beforeMs < createdAtMs && createdAtMs <= this.#options.environment.clock.wallMs();
  }

  #fail(leaderOrigin: LogOrigin): void {
    const message =
      `${this.#options.log.path} was created ${describe(this.#origin())}, but the quorum leader's metadata log ` +
      `${describe(leaderOrigin)}. Controllers with empty disks or a different controller.quorum.voters have ` +
      'created a second cluster with the same ID. Do not delete this log if the running cluster lacks your ' +
      'topics; see "A controller that lost its disk" in docs/guides/recovery.md';
    this.#options.onFatalError(new BrokerError('METADATA_CORRUPT', message));
  }
}

function isAcceptedFetch(response: Fetch['response'] | null): boolean {
  const partition = response?.responses[0]?.partitions[0];
  return partition?.errorCode === ErrorCode.NONE && partition.divergingEpoch.epoch < 0;
}

function originOf(body: object): LogOrigin {
  const { logCreatedAtMs = -1, logCreatedBeforeMs = -1 } = body as Partial<LogOrigin>;
  return { logCreatedAtMs, logCreatedBeforeMs };
}

function describe({ logCreatedAtMs, logCreatedBeforeMs }: LogOrigin): string {
  const time = new Date(Math.max(logCreatedAtMs, logCreatedBeforeMs)).toJSON();
  return `${logCreatedAtMs < 0 ? 'before' : 'at'} ${time}`;
}
