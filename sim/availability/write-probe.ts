import { ErrorCode } from '../../src/base/errors.ts';
import { PRODUCE } from '../../src/client/apis.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { PeerConnections } from '../../src/client/connection/peer-connections.ts';
import type { TimerHandle } from '../../src/io/clock.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { BROKER_PORT, hostOf } from '../cluster/cluster-node.ts';
import { recordKey } from '../core/events.ts';
import type { ClientHost } from '../replication/client-host.ts';

const INTERVAL_MS = 2_000;
const RETRY_MS = 250;
const TIMEOUT_MS = 5_000;
/** The last version that addresses topics by name. */
const MAX_PRODUCE_VERSION_BY_NAME = 12;

export interface WriteProbePlan {
  /** Producer ID used in the record keys. */
  readonly id: number;
  readonly topic: string;
  readonly partition: number;
  readonly minInsyncReplicas: number;
}

/**
 * Measures the write outages of one partition with acks=all. The probe looks up the leader in the newest
 * metadata on any node and never waits for a former leader, so client timeouts do not affect the result.
 */
export class WriteProbe {
  readonly name: string;
  readonly #plan: WriteProbePlan;
  readonly #host: ClientHost;
  readonly #newestImage: () => MetadataImage | null;
  readonly #peerConnections: PeerConnections;
  readonly #inFlightTo = new Set<number>();
  #nextNumber = 0;
  #timer: TimerHandle | null = null;
  #burstEndMs = 0;
  /** When the first write since the last acknowledgement was due, or null if no write is due. */
  #pendingSinceMs: number | null = null;
  #isStopped = false;

  constructor(plan: WriteProbePlan, host: ClientHost, newestImage: () => MetadataImage | null) {
    this.name = `${plan.topic}-${plan.partition}`;
    this.#plan = plan;
    this.#host = host;
    this.#newestImage = newestImage;
    this.#peerConnections = new PeerConnections({
      ...host.ports,
      ...host.options,
      requestTimeoutMs: TIMEOUT_MS,
    });
  }

  /** Whether a write is due and has not been acknowledged. */
  get isPending(): boolean {
    return this.#pendingSinceMs !== null;
  }

  /** Writes back to back for `durationMs`, then at intervals. The first call starts the probe. */
  burst(durationMs: number): void {
    this.#burstEndMs = this.#host.world.clock.monotonicMs() + durationMs;
    this.#tick();
  }

  stop(): void {
    this.#isStopped = true;
    this.#peerConnections.close();
  }

  #tick(): void {
    if (this.#isStopped) return;
    const { world } = this.#host;
    const { topic, partition, minInsyncReplicas } = this.#plan;
    const registration = this.#newestImage()?.topics.byName(topic)?.partitions.get(partition);
    const { leader = -1, replicas = [] } = registration ?? {};
    const nowMs = world.clock.monotonicMs();
    const waitedMs = nowMs - (this.#pendingSinceMs ??= nowMs);
    if (waitedMs > 0)
      world.emit({ kind: 'write-pending', partition: this.name, replicas, minInsyncReplicas, waitedMs });
    if (leader >= 0 && !this.#inFlightTo.has(leader)) this.#write(leader);
    this.#tickAfter(RETRY_MS);
  }

  #tickAfter(delayMs: number): void {
    const { clock } = this.#host.world;
    if (this.#timer !== null) clock.cancel(this.#timer);
    this.#timer = clock.schedule(clock.monotonicMs() + delayMs, () => this.#tick());
  }

  #write(leader: number): void {
    const { world, ports } = this.#host;
    const { id, topic, partition: index } = this.#plan;
    const record = { producer: id, number: this.#nextNumber++ };
    const input = { key: Buffer.from(recordKey(record)), value: null, timestampMs: world.clock.wallMs() };
    const records = buildBatch({ records: [input] }, ports.compute);
    const topicData = [{ name: topic, partitionData: [{ index, records }] }];
    const request = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData };
    const address = { host: hostOf(leader), port: BROKER_PORT };
    this.#inFlightTo.add(leader);
    this.#peerConnections.send(
      address,
      PRODUCE,
      request,
      { maxVersion: MAX_PRODUCE_VERSION_BY_NAME },
      (outcome) => {
        this.#inFlightTo.delete(leader);
        const result =
          outcome instanceof ClientError ? undefined : outcome.responses[0]?.partitionResponses[0];
        const partition = this.name;
        if (result?.errorCode !== ErrorCode.NONE) return world.emit({ kind: 'abandoned', partition, record });
        world.emit({ kind: 'acknowledged', partition, offset: result.baseOffset, record, durable: true });
        this.#pendingSinceMs = null;
        return this.#tickAfter(world.clock.monotonicMs() < this.#burstEndMs ? 0 : INTERVAL_MS);
      },
    );
  }
}
