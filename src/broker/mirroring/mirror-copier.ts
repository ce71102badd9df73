import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { runSteps, type Steps, stepsWhile } from '../../base/steps.ts';
import { Cluster } from '../../client/cluster.ts';
import type { MirrorSettings } from '../../config/mirror/mirror-settings.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import { BucketSource } from '../../mirroring/bucket/bucket-source.ts';
import { ByteThrottle } from '../../mirroring/byte-throttle.ts';
import type { CopyHost, MirrorReplica } from '../../mirroring/copy/mirror-replica.ts';
import { StateWriter } from '../../mirroring/copy/state-writer.ts';
import { ClusterSource } from '../../mirroring/fetch/cluster-source.ts';
import type { RecordSource } from '../../mirroring/record-source.ts';
import { Sleeper } from '../../mirroring/sleeper.ts';
import type { PartitionUpdate } from '../../protocol/mirrors/mirror-commands.ts';
import type { MirrorDefinition } from '../../protocol/mirrors/mirror-state.ts';
import type { Partitions } from '../replicas/partitions.ts';
import { LedPartitions } from './led-partitions.ts';
import type { MirrorContext } from './mirror-context.ts';

const MAINTENANCE_INTERVAL_MS = 30_000;
const RETRY_BYTES_PER_SECOND = 8 << 20;

/** Copies the records of one mirror's partitions that this broker leads. */
export class MirrorCopier implements CopyHost {
  readonly brokerId: number;
  readonly clock: Clock;
  readonly compute: Compute;
  readonly partitions: LedPartitions;
  readonly retryThrottle: ByteThrottle;
  copiedBytes = 0;
  readonly #writer: StateWriter;
  readonly #sleeper: Sleeper;
  #context: MirrorContext;
  /** Opened on first use. */
  #source: RecordSource | string | null = null;
  #isClosed = false;

  constructor(context: MirrorContext, partitions: Partitions) {
    this.brokerId = context.brokerId;
    this.clock = context.ports.clock;
    this.compute = context.ports.compute;
    this.#context = context;
    this.retryThrottle = new ByteThrottle(this.clock, RETRY_BYTES_PER_SECOND);
    this.#sleeper = new Sleeper(this.clock);
    this.#writer = new StateWriter(this.clock, (updates, done) => this.#submit(updates, done));
    this.partitions = new LedPartitions(this, { metadataCache: context.metadataCache, partitions });
    runSteps(
      this.clock,
      stepsWhile(() => !this.#isClosed, this.#maintain()),
      (error) => {
        if (error !== null) throw error;
      },
    );
  }

  get definition(): MirrorDefinition {
    return this.#context.definition;
  }

  get settings(): MirrorSettings {
    return this.#context.settings;
  }

  get schemasTopic(): string {
    return this.#context.config.get('odradek.schema.registry.topic');
  }

  get logger(): Logger {
    return this.#context.logger;
  }

  redefine(context: MirrorContext): void {
    this.#context = context;
    this.#reopenSource();
  }

  close(): void {
    this.#isClosed = true;
    this.#sleeper.close();
    this.#writer.close();
    this.partitions.close();
    this.#reopenSource();
  }

  source(): RecordSource | string {
    return (this.#source ??= this.#openSource());
  }

  propose(replica: MirrorReplica): void {
    this.#writer.add(replica);
  }

  #openSource(): RecordSource | string {
    const { ports, settings, definition, openSource } = this.#context;
    const throttle = new ByteThrottle(ports.clock, settings.throttleBytesPerSecond);
    try {
      const access = openSource();
      if (access.kind === 'cluster')
        return new ClusterSource(new Cluster(ports, access.options), definition.sourceClusterId, throttle);
      return new BucketSource({
        ...access,
        ports,
        throttle,
        backupId: definition.sourceClusterId,
        pollMs: settings.syncIntervalMs,
      });
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      return `Broker ${this.brokerId} cannot use the mirror's settings: ${error.message}`;
    }
  }

  #reopenSource(): void {
    const previous = this.#source;
    this.#source = null;
    for (const partition of this.partitions.all()) partition.restart();
    if (typeof previous !== 'string') previous?.close();
  }

  #submit(updates: PartitionUpdate[], done: () => void): void {
    const { name: mirror, salt } = this.definition;
    this.#context.submit({ type: 'update-partitions', mirror, salt, updates }, (errorCode, errorMessage) => {
      if (errorCode !== ErrorCode.NONE && !this.#isClosed)
        this.logger.warn('Failed to store the state of mirrored partitions; retrying', {
          event: 'mirror.state_write_failed',
          error: errorName(errorCode),
          why: errorMessage,
        });
      done();
    });
  }

  *#maintain(): Steps<void> {
    for (;;) {
      yield* this.#sleeper.sleep(MAINTENANCE_INTERVAL_MS);
      const nowMs = this.clock.wallMs();
      let isInUse = false;
      for (const partition of this.partitions.all()) {
        partition.checkpoint(nowMs);
        isInUse ||= partition.isUsingSource;
        yield;
      }
      // This closes idle connections, and reads rotated secrets.
      if (!isInUse && this.#source !== null) this.#reopenSource();
    }
  }
}
