/** The broker side of client telemetry (KIP-714), following Kafka's `ClientMetricsManager`. */
import { ErrorCode, errorName } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import type { Random } from '../../../base/random.ts';
import { limitRepeats } from '../../../base/repeat-limiter.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import { METADATA_TOPIC_ID, randomUuid, type Uuid, ZERO_UUID } from '../../../base/uuid.ts';
import type { CompressionCodec, Compute, ComputeError } from '../../../io/compute.ts';
import type {
  GetTelemetrySubscriptionsRequest,
  GetTelemetrySubscriptionsResponse,
} from '../../../protocol/messages/get-telemetry-subscriptions.ts';
import type { PushTelemetryRequest } from '../../../protocol/messages/push-telemetry.ts';
import { encodeAddress } from '../../../protocol/principal-bytes.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { ClientInstance, ClientInstances, retentionMs } from './client-instances.ts';
import { ClientSeries, type DropReason, type ExportedClient } from './client-series.ts';
import { decodeMetrics } from './otlp.ts';
import { computeSubscriptionId } from './subscription-id.ts';
import { type ClientAttributes, Subscriptions } from './subscriptions.ts';
import { TimeBudget } from './time-budget.ts';

export interface ClientTelemetryOptions {
  readonly compute: Compute;
  readonly random: Random;
  /** Maximum size of a push, both before and after decompression. */
  readonly maxBytes: number;
  /** Maximum exported series of all clients together. */
  readonly maxSeries: number;
}

export interface TelemetrySample {
  readonly subscriptions: number;
  readonly unusableSubscriptions: readonly string[];
  readonly instances: number;
  /** By the name of the error code in the response. */
  readonly pushes: ReadonlyMap<string, number>;
  readonly dropped: ReadonlyMap<DropReason, number>;
  readonly series: number;
  readonly clients: readonly ExportedClient[];
}

type Dependencies = Pick<Services, 'clock' | 'timerWheel' | 'metadataCache' | 'logger'>;

/** zstd, LZ4, gzip and Snappy, in Kafka's order of preference. Uncompressed pushes are always accepted. */
const ACCEPTED_CODECS = [4, 3, 1, 2];
const UNCOMPRESSED = 0;
/** Kafka's `Uuid.RESERVED`. */
const RESERVED_IDS: readonly Uuid[] = [ZERO_UUID, METADATA_TOPIC_ID];
/** How long the values of a terminating push stay on the metrics page, so that a scrape can read them. */
const FINAL_PUSH_RETENTION_MS = 60_000;
const EXPIRY_INTERVAL_MS = 30_000;
const LOG_LIMIT = { maxPerInterval: 5, intervalMs: 60_000 };

/** Clients stop pushing until they restart after INVALID_RECORD, so only corruption may produce it. */
const PAYLOAD_ERRORS: Readonly<Record<ComputeError['reason'], ErrorCode>> = {
  corrupt: ErrorCode.INVALID_RECORD,
  'limit-exceeded': ErrorCode.TELEMETRY_TOO_LARGE,
  unsupported: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
};

export class ClientTelemetry {
  readonly #services: Dependencies;
  readonly #options: ClientTelemetryOptions;
  readonly #logger: Logger;
  readonly #subscriptions = new Subscriptions();
  readonly #instances = new ClientInstances();
  readonly #series: ClientSeries;
  readonly #budget: TimeBudget;
  readonly #pushes = new Map<string, number>();
  /** Scheduled only while there is something to expire. */
  readonly #expiryTimer = new CallbackTimer(() => this.#expire());
  #isClosed = false;

  constructor(services: Dependencies, options: ClientTelemetryOptions) {
    const monotonicMs = () => services.clock.monotonicMs();
    this.#services = services;
    this.#options = options;
    this.#logger = limitRepeats(services.logger, { ...LOG_LIMIT, monotonicMs }).logger;
    this.#series = new ClientSeries(options.maxSeries);
    this.#budget = new TimeBudget(services.clock);
  }

  getSubscription(
    context: RequestContext,
    request: GetTelemetrySubscriptionsRequest,
  ): InputOf<typeof GetTelemetrySubscriptionsResponse> {
    const clientInstanceId =
      request.clientInstanceId === ZERO_UUID ? randomUuid(this.#options.random) : request.clientInstanceId;
    const instance = this.#instance(context, clientInstanceId);
    if (!instance.admitGet(context.receivedMs)) return THROTTLED;
    const { id, prefixes, pushIntervalMs } = instance.subscription;
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      clientInstanceId,
      subscriptionId: id,
      acceptedCompressionTypes: ACCEPTED_CODECS,
      pushIntervalMs,
      telemetryMaxBytes: this.#options.maxBytes,
      deltaTemporality: true,
      requestedMetrics: prefixes,
    };
  }

  /** `request.metrics` must stay valid until `done` is called, which may happen synchronously. */
  push(context: RequestContext, request: PushTelemetryRequest, done: (errorCode: ErrorCode) => void): void {
    const { clientInstanceId, compressionType, metrics } = request;
    const instance = RESERVED_IDS.includes(clientInstanceId)
      ? null
      : this.#instance(context, clientInstanceId);
    const finish = (errorCode: ErrorCode): void => {
      if (instance !== null) instance.lastPushError = errorCode;
      this.#report(context, request, errorCode);
      done(errorCode);
    };
    if (instance === null) return finish(ErrorCode.INVALID_REQUEST);
    const errorCode = this.#validatePush(instance, request, context.receivedMs);
    instance.isTerminating = request.terminating;
    // A client without a subscription must not be able to add series to the metrics page.
    if (errorCode !== ErrorCode.NONE || instance.subscription.prefixes.length === 0) return finish(errorCode);
    const retainMs = request.terminating
      ? FINAL_PUSH_RETENTION_MS
      : retentionMs(instance.subscription.pushIntervalMs);
    const record = (payload: Buffer) =>
      this.#budget.run(() => this.#record(context, clientInstanceId, payload, retainMs)) ??
      ErrorCode.THROTTLING_QUOTA_EXCEEDED;
    if (compressionType === UNCOMPRESSED || metrics.length === 0) return finish(record(metrics));
    const { compute, maxBytes } = this.#options;
    const codec = compressionType as CompressionCodec;
    return compute.decompress(codec, metrics, 0, metrics.length, maxBytes, (error, payload) =>
      context.guard(() => finish(error === null ? record(payload as Buffer) : PAYLOAD_ERRORS[error.reason])),
    );
  }

  sample(): TelemetrySample {
    this.#subscriptions.update(this.#services.metadataCache.image.configs);
    this.#expire();
    return {
      subscriptions: this.#subscriptions.size,
      unusableSubscriptions: this.#subscriptions.unusable(),
      instances: this.#instances.size,
      pushes: this.#pushes,
      dropped: this.#series.dropped,
      series: this.#series.size,
      clients: this.#series.clients(),
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#services.timerWheel.cancel(this.#expiryTimer);
  }

  /** As in Kafka, a change to any subscription replaces the instance, which also resets its throttling. */
  #instance(context: RequestContext, clientInstanceId: Uuid): ClientInstance {
    const subscriptions = this.#subscriptions;
    subscriptions.update(this.#services.metadataCache.image.configs);
    const { version } = subscriptions;
    let instance = this.#instances.get(clientInstanceId, context.receivedMs);
    if (instance?.subscription.version !== version) {
      const requested = subscriptions.resolve(attributesOf(context, clientInstanceId));
      const id = computeSubscriptionId(this.#options.compute, clientInstanceId, requested);
      instance = new ClientInstance({ ...requested, id, version }, context.connection);
    }
    this.#instances.touch(clientInstanceId, instance, context.receivedMs);
    this.#scheduleExpiry();
    return instance;
  }

  #validatePush(instance: ClientInstance, request: PushTelemetryRequest, nowMs: number): ErrorCode {
    const { subscriptionId, terminating, compressionType, metrics } = request;
    if (instance.isTerminating) return ErrorCode.INVALID_REQUEST;
    if (!instance.admitPush(nowMs) && !terminating) return ErrorCode.THROTTLING_QUOTA_EXCEEDED;
    if (subscriptionId !== instance.subscription.id) return ErrorCode.UNKNOWN_SUBSCRIPTION_ID;
    if (compressionType !== UNCOMPRESSED && !ACCEPTED_CODECS.includes(compressionType))
      return ErrorCode.UNSUPPORTED_COMPRESSION_TYPE;
    return metrics.length > this.#options.maxBytes ? ErrorCode.TELEMETRY_TOO_LARGE : ErrorCode.NONE;
  }

  #record(context: RequestContext, instanceId: Uuid, payload: Buffer, retainMs: number): ErrorCode {
    const nowMs = context.receivedMs;
    const pushed = decodeMetrics(payload);
    if (typeof pushed === 'string') return PAYLOAD_ERRORS[pushed];
    const { clientSoftwareName: softwareName, clientSoftwareVersion: softwareVersion } = context.connection;
    const client = { instanceId, clientId: context.clientId, softwareName, softwareVersion };
    this.#series.record(client, pushed, nowMs, nowMs + retainMs);
    this.#scheduleExpiry();
    return ErrorCode.NONE;
  }

  #report(context: RequestContext, request: PushTelemetryRequest, errorCode: ErrorCode): void {
    const error = errorName(errorCode);
    this.#pushes.set(error, (this.#pushes.get(error) ?? 0) + 1);
    // Clients recover from the other errors without losing more than one push.
    if (!Object.values(PAYLOAD_ERRORS).includes(errorCode)) return;
    this.#logger.warn('Rejected the payload of a client telemetry push', {
      event: 'telemetry.push_rejected',
      error,
      clientId: context.clientId,
      clientInstanceId: request.clientInstanceId,
      sizeBytes: request.metrics.length,
      maxBytes: this.#options.maxBytes,
    });
  }

  #expire(): void {
    const nowMs = this.#services.clock.monotonicMs();
    this.#instances.expire(nowMs);
    this.#series.expire(nowMs);
    if (this.#instances.size > 0 || this.#series.size > 0) this.#scheduleExpiry();
  }

  #scheduleExpiry(): void {
    const { clock, timerWheel } = this.#services;
    if (!this.#isClosed && !this.#expiryTimer.scheduled)
      timerWheel.schedule(this.#expiryTimer, clock.monotonicMs() + EXPIRY_INTERVAL_MS);
  }
}

const THROTTLED: InputOf<typeof GetTelemetrySubscriptionsResponse> = {
  throttleTimeMs: 0,
  errorCode: ErrorCode.THROTTLING_QUOTA_EXCEEDED,
  clientInstanceId: ZERO_UUID,
  subscriptionId: 0,
  acceptedCompressionTypes: [],
  pushIntervalMs: 0,
  telemetryMaxBytes: 0,
  deltaTemporality: false,
  requestedMetrics: [],
};

function attributesOf({ connection, clientId }: RequestContext, clientInstanceId: Uuid): ClientAttributes {
  return new Map([
    ['client_instance_id', clientInstanceId],
    ['client_id', clientId],
    ['client_software_name', connection.clientSoftwareName || 'unknown'],
    ['client_software_version', connection.clientSoftwareVersion || 'unknown'],
    ['client_source_address', javaHostAddress(connection.peerHost)],
    ['client_source_port', String(connection.peerPort ?? '')],
  ]);
}

/** Java writes all eight groups of an IPv6 address, and an IPv4-mapped address as IPv4. */
export function javaHostAddress(host: string): string {
  if (!host.includes(':')) return host;
  const bytes = encodeAddress(host);
  const text = Array.from({ length: bytes.length / 2 }, (_, i) =>
    bytes.readUInt16BE(2 * i).toString(16),
  ).join(':');
  return bytes.length === 4 || text.startsWith('0:0:0:0:0:ffff:') ? bytes.subarray(-4).join('.') : text;
}
