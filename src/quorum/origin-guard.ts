/**
 * Keeps nodes apart whose metadata logs were created separately under one cluster ID (ADR 59). Such logs have
 * different records at the same offsets and epochs, which Raft cannot detect.
 */
import { BrokerError } from '../base/broker-error.ts';
import { ErrorCode } from '../base/errors.ts';
import { DiskError } from '../io/disk.ts';
import { SmallFileWriter } from '../log/flush/small-file-writer.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import type { LogOrigin } from '../protocol/extensions/log-origin.ts';
import type { OutboundRequest } from '../raft/raft-api.ts';
import type { RaftMachine } from '../raft/raft-machine.ts';
import { BatchView } from '../records/batch.ts';
import { readChunk } from './metadata-replay.ts';
import { formatNumberFile, readNumberFile } from './number-file.ts';
import { parseBatches } from './raft-records.ts';
import type { PeerRequest, PeerResponseCallback, RaftSendResult, RaftTransport } from './raft-transport.ts';

const ORIGIN_FILE = 'log-origin';
/** Valid as the response to every request that carries an origin. */
const REJECTION = { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, responses: [], topics: [] };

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
    const body = { ...request.body, ...this.#origin() };
    this.#options.transport.send({ ...request, body } as OutboundRequest, (result) => {
      if (this.#closed) return;
      const leaderOrigin = originOf(result.body ?? {});
      if (!this.#isForeign(this.#origin(), leaderOrigin)) {
        this.#adopt(leaderOrigin);
        return done(result);
      }
      // A broker would register with that controller. A voter may instead elect a leader that has its log.
      const { isVoter, leaderAddress } = this.#options.machine;
      const { host, port } = request.destination;
      if (!isVoter && leaderAddress?.host === host && leaderAddress.port === port) this.#fail(leaderOrigin);
      return done({ body: { ...result.body, ...REJECTION } } as RaftSendResult);
    });
  }

  serve(handler: (request: PeerRequest, done: PeerResponseCallback) => void): void {
    const { transport, machine, clusterId } = this.#options;
    transport.serve((request, done) => {
      const hasSameClusterId = 'clusterId' in request.body && request.body.clusterId === clusterId;
      if (this.#closed || !hasSameClusterId) return handler(request, done);
      const isLeaderFetch = (): boolean => request.apiKey === ApiKey.FETCH && machine.role === 'leader';
      const respond: PeerResponseCallback = (body) =>
        done(body !== null && isLeaderFetch() ? { ...body, ...this.#origin() } : body);
      const [local, peer] = [this.#origin(), originOf(request.body)];
      // A leader has all committed records, so it need not wait for a high watermark to compare its first.
      const logCreatedAtMs =
        local.logCreatedAtMs < 0 && isLeaderFetch() ? this.#readFirstTimestamp() : local.logCreatedAtMs;
      if (!this.#isForeign({ ...local, logCreatedAtMs }, peer)) return handler(request, respond);
      respond(REJECTION);
      // The sender leads a quorum that includes this node.
      if (request.apiKey === ApiKey.BEGIN_QUORUM_EPOCH) this.#fail(peer);
    });
  }

  isFailing(host: string, port: number): boolean {
    return this.#options.transport.isFailing(host, port);
  }

  close(): void {
    this.#closed = true;
    this.#file.close();
  }

  #origin(): LogOrigin {
    if (this.#createdAtMs < 0 && this.#options.hasCommitted()) this.#setCreatedAt(this.#readFirstTimestamp());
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

  /** Returns -1 if the batch at offset 0 is missing, corrupt or unreadable. */
  #readFirstTimestamp(): number {
    const { log, machine, environment } = this.#options;
    if (machine.logStartOffset > 0 || log.logStartOffset > 0 || log.logEndOffset === 0) return -1;
    try {
      const buffer = readChunk(log, 0, log.logEndOffset);
      const [first] = parseBatches(buffer, environment.compute);
      // The epoch differs while the truncation of an uncommitted batch is pending.
      return first?.epoch === machine.epochAt(0) ? new BatchView().moveTo(buffer, 0).maxTimestamp : -1;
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
      'created a second cluster with the same ID. Stop the nodes that have the unwanted log, usually the newer ' +
      'one, move their __cluster_metadata-0 away, and start them after the other controllers';
    this.#options.onFatalError(new BrokerError('METADATA_CORRUPT', message));
  }
}

function originOf(body: object): LogOrigin {
  const { logCreatedAtMs = -1, logCreatedBeforeMs = -1 } = body as Partial<LogOrigin>;
  return { logCreatedAtMs, logCreatedBeforeMs };
}

function describe({ logCreatedAtMs, logCreatedBeforeMs }: LogOrigin): string {
  const time = new Date(Math.max(logCreatedAtMs, logCreatedBeforeMs)).toJSON();
  return `${logCreatedAtMs < 0 ? 'before' : 'at'} ${time}`;
}
