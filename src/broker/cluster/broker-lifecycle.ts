/**
 * Manages a broker's cluster membership: registration, heartbeats and controlled shutdown (KIP-631).
 *
 *   state          next state
 *   starting       registered, when the controller accepts the registration; stopped, if registration fails
 *   registered     active, when a heartbeat response reports the broker as unfenced
 *   active         registered, when the broker is fenced
 *   shutting-down  stopped, when the controller approves the shutdown or cannot be reached
 *
 * `beginControlledShutdown` moves a registered or active broker to shutting-down.
 */
import { assert } from '../../base/assert.ts';
import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { CallbackTimer, type TimerWheel } from '../../base/timer-wheel.ts';
import type { Uuid } from '../../base/uuid.ts';
import { EXPECTS_CLUSTER_MARKER } from '../../metadata/cluster/default-replication.ts';
import type { NodeEndpoint } from '../../metadata/cluster/broker-registration.ts';
import { isSameDirectories } from '../../metadata/cluster/directory-id.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { hasCordonedLogDirs, hasDirectoryAssignment } from '../../metadata/features/metadata-version.ts';
import {
  ADVERTISED_FEATURES,
  BALANCER_MARKER,
  LOG_REPORTS_MARKER,
  MIRRORS_MARKER,
} from '../../metadata/features/supported-features.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';
import { type WorkerIdentity, workerFeatures } from '../../metadata/cluster/worker-identity.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { DiskReport } from '../../protocol/extensions/balancer-messages.ts';

/** Backoff after a retriable failure. */
const RETRY_MS = 100;
/**
 * For this many heartbeat intervals after a successful heartbeat, no controller will move this broker's
 * partitions because of missed heartbeats (ADR 33).
 */
const RECENT_HEARTBEAT_INTERVALS = 1.5;
/** Maximum duration of a controlled shutdown while the controller is responsive, as in Apache Kafka. */
const MAX_SHUTDOWN_MS = 300_000;
/** Minimum time a controlled shutdown waits for an unresponsive controller, long enough for an election. */
const MIN_SHUTDOWN_MS = 5000;

export interface BrokerLifecycleOptions {
  readonly brokerId: number;
  readonly clusterId: string;
  readonly incarnationId: Uuid;
  readonly worker: WorkerIdentity;
  /** Whether to register with `EXPECTS_CLUSTER_MARKER`. */
  readonly expectsCluster?: boolean;
  readonly rack: string | null;
  readonly endpoints: readonly NodeEndpoint[];
  readonly directoryIds: readonly Uuid[];
  /** Broker epoch at the last clean shutdown, or -1 if the last shutdown was unclean. */
  readonly previousBrokerEpoch: number;
  /** `broker.heartbeat.interval.ms`. */
  readonly heartbeatIntervalMs: number;
  /** `broker.session.timeout.ms`. */
  readonly sessionTimeoutMs: number;
  /** Whether too many controllers are known to be down for a leader to be elected. */
  readonly isQuorumDown: () => boolean;
  /** `initial.broker.registration.timeout.ms`. */
  readonly registrationTimeoutMs: number;
  readonly channel: Pick<ControllerChannel, 'register' | 'heartbeat'>;
  readonly timerWheel: TimerWheel;
  readonly monotonicMs: () => number;
  /** Offset of the last metadata record applied on this node. */
  readonly metadataOffset: () => number;
  readonly offlineDirectoryIds: () => readonly Uuid[];
  readonly cordonedDirectoryIds: () => readonly Uuid[];
  /** `done` is called asynchronously, with null on failure or once `isWanted` is false. */
  readonly measureDisks: (isWanted: () => boolean, done: (report: DiskReport | null) => void) => void;
  readonly logger: Logger;
}

/** The broker's membership state. The transitions are listed at the top of this file. */
export type LifecycleState = 'starting' | 'registered' | 'active' | 'shutting-down' | 'stopped';

const NEXT_STATES: Readonly<Record<LifecycleState, readonly LifecycleState[]>> = {
  starting: ['registered', 'stopped'],
  registered: ['active', 'shutting-down', 'stopped'],
  active: ['registered', 'shutting-down', 'stopped'],
  'shutting-down': ['stopped'],
  stopped: [],
};

export class BrokerLifecycle implements MetadataPublisher {
  readonly #options: BrokerLifecycleOptions;
  readonly #timer: CallbackTimer;
  #state: LifecycleState = 'starting';
  #brokerEpoch = -1;
  #reportedOfflineDirs: readonly Uuid[] = [];
  /** The cordoned directories in the last heartbeat that carried them. */
  #sentCordonedDirs: readonly Uuid[] = [];
  #canReportCordonedDirs = false;
  #registrationDeadlineMs = 0;
  #shutdownStartMs = 0;
  #heartbeatInFlight = false;
  /** Whether there is an update that the in-flight heartbeat does not carry. */
  #hasPendingUpdate = false;
  /** Monotonic send time of the last successful heartbeat. */
  #lastHeartbeatMs = Number.NEGATIVE_INFINITY;
  /** After heartbeats resume, the local metadata is considered stale until this time. */
  #catchingUpUntilMs = Number.NEGATIVE_INFINITY;
  #isReregistering = false;
  #isMeasuringDisks = false;
  /** For the next heartbeat. */
  #diskReport: DiskReport | null = null;
  /** Error from the last registration or heartbeat. */
  #lastError: ErrorCode = ErrorCode.NONE;
  #onStartupComplete: ((error: BrokerError | null) => void) | null = null;
  #onShutdown: ((isComplete: boolean) => void) | null = null;

  constructor(options: BrokerLifecycleOptions) {
    this.#options = options;
    this.#timer = new CallbackTimer(() => this.#tick());
  }

  get state(): LifecycleState {
    return this.#state;
  }

  /** -1 until the broker has registered. */
  get brokerEpoch(): number {
    return this.#brokerEpoch;
  }

  /** False while the controller may have fenced this broker without the broker knowing. */
  get isSessionCurrent(): boolean {
    return this.#hasRecentHeartbeat && this.#options.monotonicMs() >= this.#catchingUpUntilMs;
  }

  get #hasRecentHeartbeat(): boolean {
    const { monotonicMs, heartbeatIntervalMs } = this.#options;
    return monotonicMs() - this.#lastHeartbeatMs < RECENT_HEARTBEAT_INTERVALS * heartbeatIntervalMs;
  }

  /**
   * Null if a heartbeat has succeeded within the session timeout. Otherwise the name of the last error, or
   * REQUEST_TIMED_OUT if there was none.
   */
  get heartbeatError(): string | null {
    const { monotonicMs, sessionTimeoutMs } = this.#options;
    if (monotonicMs() - this.#lastHeartbeatMs < sessionTimeoutMs) return null;
    return errorName(this.#lastError === ErrorCode.NONE ? ErrorCode.REQUEST_TIMED_OUT : this.#lastError);
  }

  /** Whether the local metadata includes this broker's registration. */
  get hasRegistrationInMetadata(): boolean {
    // The broker epoch is the offset of the registration record.
    return this.#brokerEpoch >= 0 && this.#options.metadataOffset() >= this.#brokerEpoch;
  }

  /**
   * Registers the broker and starts sending heartbeats. Calls `done` when the broker is first unfenced, or
   * with a `REGISTRATION_FAILED` error.
   */
  start(done: (error: BrokerError | null) => void): void {
    this.#onStartupComplete = done;
    this.#registrationDeadlineMs = this.#options.monotonicMs() + this.#options.registrationTimeoutMs;
    this.#register();
  }

  /**
   * Asks the controller to move leadership off this broker. The broker keeps serving until `done` is called;
   * its argument is false if the shutdown ended without the controller's approval.
   */
  beginControlledShutdown(done: (isApproved: boolean) => void): void {
    if (this.#state === 'starting' || this.#state === 'stopped') {
      this.stop();
      done(false);
      return;
    }
    this.#transitionTo('shutting-down');
    this.#onShutdown = done;
    this.#shutdownStartMs = this.#options.monotonicMs();
    this.#options.timerWheel.cancel(this.#timer);
    this.#tick();
  }

  /** Whether a successful heartbeat has reported the log directory as offline. */
  hasReportedOffline(directoryId: Uuid): boolean {
    return this.#reportedOfflineDirs.includes(directoryId);
  }

  /**
   * Sends the next heartbeat without waiting for the interval. If a heartbeat is in flight, the next one
   * follows shortly after it. Does nothing unless the state is `registered` or `active`.
   */
  heartbeatNow(): void {
    if (this.#state !== 'registered' && this.#state !== 'active') return;
    this.#options.timerWheel.cancel(this.#timer);
    this.#heartbeat();
  }

  /** Stops immediately without notifying the controller. */
  stop(): void {
    this.#end(false);
  }

  #transitionTo(state: LifecycleState): void {
    if (state === this.#state) return;
    assert(NEXT_STATES[this.#state].includes(state), `a broker cannot go from ${this.#state} to ${state}`);
    this.#state = state;
  }

  #end(isApproved: boolean): void {
    this.#transitionTo('stopped');
    this.#options.timerWheel.cancel(this.#timer);
    const done = this.#onShutdown;
    this.#onShutdown = null;
    done?.(isApproved);
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    const { brokerId, monotonicMs, registrationTimeoutMs } = this.#options;
    // The controller first removes the previous incarnation from all its partitions, however long that takes.
    const isWaiting = this.#state === 'starting' && this.#lastError === ErrorCode.REQUEST_TIMED_OUT;
    if (isWaiting && demotes(delta, brokerId))
      this.#registrationDeadlineMs = monotonicMs() + registrationTimeoutMs;
    this.#refreshRegistration(image);
    this.#canReportCordonedDirs = hasCordonedLogDirs(image.features.metadataVersion);
    if (!isSameDirectories(this.#cordonedDirs() ?? this.#sentCordonedDirs, this.#sentCordonedDirs))
      return this.heartbeatNow();
    // Report the new metadata offset promptly, because another broker's controlled shutdown completes only
    // after all brokers have seen the new leaders.
    for (const { inControlledShutdown, fenced } of image.cluster.brokers.values()) {
      if (inControlledShutdown && !fenced) return this.heartbeatNow();
    }
  }

  /**
   * Re-registers with the same incarnation id if the registration has no log directories although the
   * metadata version supports them. This happens after a metadata version upgrade; compare Kafka's
   * `BrokerRegistrationTracker`.
   */
  #refreshRegistration(image: MetadataImage): void {
    const { brokerId, incarnationId, channel, logger } = this.#options;
    if (this.#isReregistering || (this.#state !== 'registered' && this.#state !== 'active')) return;
    const registration = image.cluster.broker(brokerId);
    if (
      registration === undefined ||
      registration.incarnationId !== incarnationId ||
      registration.logDirs.length > 0
    )
      return;
    if (!hasDirectoryAssignment(image.features.metadataVersion)) return;
    this.#isReregistering = true;
    channel.register(this.#registration(), (errorCode, response) => {
      this.#isReregistering = false;
      const code = response?.errorCode ?? errorCode;
      if (code !== ErrorCode.NONE)
        logger.warn(
          'Failed to register log directories with the controller; it cannot track their failures until registration succeeds',
          {
            event: 'broker.registration_update_failed',
            error: errorName(code),
          },
        );
    });
  }

  /** Null until the metadata is recent enough to contain the current `cordoned.log.dirs`. */
  #cordonedDirs(): Uuid[] | null {
    const isKnown = this.#canReportCordonedDirs && this.hasRegistrationInMetadata;
    return isKnown ? [...this.#options.cordonedDirectoryIds()] : null;
  }

  #registration() {
    const options = this.#options;
    const sizeMarkers = options.expectsCluster === true ? [EXPECTS_CLUSTER_MARKER] : [];
    return {
      brokerId: options.brokerId,
      clusterId: options.clusterId,
      incarnationId: options.incarnationId,
      listeners: options.endpoints.map((endpoint) => ({ ...endpoint })),
      features: [...ADVERTISED_FEATURES, LOG_REPORTS_MARKER, MIRRORS_MARKER, BALANCER_MARKER, ...sizeMarkers]
        .map(({ name, minLevel, maxLevel }) => ({
          name,
          minSupportedVersion: minLevel,
          maxSupportedVersion: maxLevel,
        }))
        .concat(workerFeatures(options.worker)),
      rack: options.rack,
      isMigratingZkBroker: false,
      logDirs: [...options.directoryIds],
      previousBrokerEpoch: options.previousBrokerEpoch,
    };
  }

  #register(): void {
    this.#options.channel.register(this.#registration(), (errorCode, response) => {
      if (this.#state !== 'starting') return;
      const code = response?.errorCode ?? errorCode;
      if (code === ErrorCode.NONE && response !== null) {
        this.#brokerEpoch = response.brokerEpoch ?? -1;
        this.#transitionTo('registered');
        this.#heartbeat();
      } else {
        this.#onRegistrationFailed(code);
      }
    });
  }

  #onRegistrationFailed(code: ErrorCode): void {
    const { timerWheel, monotonicMs, logger } = this.#options;
    const nowMs = monotonicMs();
    // These errors are transient: a previous incarnation's session may expire, or a controller may become
    // available.
    const isRetriable =
      code === ErrorCode.DUPLICATE_BROKER_REGISTRATION ||
      code === ErrorCode.NOT_CONTROLLER ||
      code === ErrorCode.KAFKA_STORAGE_ERROR ||
      code === ErrorCode.REQUEST_TIMED_OUT;
    if (isRetriable && nowMs + RETRY_MS < this.#registrationDeadlineMs) {
      const reason =
        code === ErrorCode.DUPLICATE_BROKER_REGISTRATION
          ? `another broker with node.id ${this.#options.brokerId} is running, or its session has not expired yet`
          : undefined;
      // Retries are frequent, so log only when the error changes.
      if (code !== this.#lastError)
        logger.warn('Broker registration failed; retrying', {
          event: 'broker.registration_failed',
          error: errorName(code),
          reason,
        });
      this.#lastError = code;
      timerWheel.schedule(this.#timer, nowMs + RETRY_MS);
      return;
    }
    this.#transitionTo('stopped');
    const advice =
      code === ErrorCode.DUPLICATE_BROKER_REGISTRATION
        ? `; another broker with node.id ${this.#options.brokerId} is running, and each node needs a ` +
          'unique node.id'
        : code === ErrorCode.INVALID_REGISTRATION
          ? `; ID ${this.#options.brokerId} or one of its log directories may belong to another node or worker`
          : '';
    const message = `the controller rejected this broker's registration: ${errorName(code)}${advice}`;
    this.#completeStartup(new BrokerError('REGISTRATION_FAILED', message));
  }

  #tick(): void {
    if (this.#state === 'starting') this.#register();
    else if (this.#state === 'shutting-down') this.#continueShutdown();
    else if (this.#state !== 'stopped') this.#heartbeat();
  }

  #continueShutdown(): void {
    const reason = this.#shutdownAbortReason();
    if (reason === null) return this.#heartbeat();
    this.#options.logger.warn('Controlled shutdown did not complete; shutting down anyway', {
      event: 'broker.controlled_shutdown_failed',
      reason,
    });
    return this.stop();
  }

  #shutdownAbortReason(): string | null {
    const { monotonicMs, sessionTimeoutMs, isQuorumDown } = this.#options;
    const nowMs = monotonicMs();
    const waitedMs = nowMs - this.#shutdownStartMs;
    if (this.#lastError === ErrorCode.STALE_BROKER_EPOCH) return 'this broker is no longer registered';
    if (isQuorumDown()) return 'a majority of the controllers is unreachable';
    if (waitedMs >= MAX_SHUTDOWN_MS) return `timed out after ${MAX_SHUTDOWN_MS} ms`;
    // After a session timeout, a running controller will have fenced this broker and moved its leaderships.
    const isUnresponsive = waitedMs >= MIN_SHUTDOWN_MS && nowMs - this.#lastHeartbeatMs >= sessionTimeoutMs;
    return isUnresponsive ? 'no controller is responding' : null;
  }

  #heartbeat(): void {
    assert(
      this.#state !== 'starting' && this.#state !== 'stopped',
      'only a registered broker sends heartbeats',
    );
    if (this.#heartbeatInFlight) {
      this.#hasPendingUpdate = true;
      this.#scheduleTick(RETRY_MS);
      return;
    }
    this.#heartbeatInFlight = true;
    this.#hasPendingUpdate = false;
    // Keep the timer running so that the shutdown deadline is checked even if no response arrives.
    if (this.#state === 'shutting-down') this.#scheduleTick(RETRY_MS);
    const request = {
      brokerId: this.#options.brokerId,
      brokerEpoch: this.#brokerEpoch,
      currentMetadataOffset: this.#options.metadataOffset(),
      wantFence: false,
      wantShutDown: this.#state === 'shutting-down',
      offlineLogDirs: [...this.#options.offlineDirectoryIds()],
      cordonedLogDirs: this.#cordonedDirs(),
      diskReport: this.#diskReport,
    };
    this.#diskReport = null;
    this.#sentCordonedDirs = request.cordonedLogDirs ?? this.#sentCordonedDirs;
    const sentMs = this.#options.monotonicMs();
    this.#options.channel.heartbeat(request, (errorCode, response) => {
      assert(this.#heartbeatInFlight, 'a heartbeat must complete only once');
      this.#heartbeatInFlight = false;
      if (this.#state === 'stopped') return;
      const code = response?.errorCode ?? errorCode;
      if (code !== ErrorCode.NONE || response === null) {
        if (code !== this.#lastError)
          this.#options.logger.warn('Heartbeat to the controller failed; retrying', {
            event: 'broker.heartbeat_failed',
            error: errorName(code),
          });
        this.#lastError = code;
        // A timeout has already taken longer than the backoff.
        this.#scheduleTick(code === ErrorCode.REQUEST_TIMED_OUT ? 0 : RETRY_MS);
        return;
      }
      this.#lastError = ErrorCode.NONE;
      // Heartbeats have resumed after a gap, during which the controller may have moved this broker's
      // partitions.
      if (this.#onStartupComplete === null && !this.#hasRecentHeartbeat)
        this.#catchingUpUntilMs = this.#options.monotonicMs() + this.#options.heartbeatIntervalMs;
      this.#lastHeartbeatMs = sentMs;
      this.#reportedOfflineDirs = request.offlineLogDirs;
      if (this.#state === 'shutting-down') {
        if (response.shouldShutDown) this.#end(true);
        else this.#scheduleTick(RETRY_MS);
      } else {
        this.#updateFencedState(response.isFenced ?? true);
        if (response.wantsDiskReport) this.#reportDisks();
      }
    });
  }

  #reportDisks(): void {
    if (this.#isMeasuringDisks || this.#diskReport !== null) return;
    this.#isMeasuringDisks = true;
    this.#options.measureDisks(
      () => this.#state === 'active',
      (report) => {
        this.#isMeasuringDisks = false;
        this.#diskReport = report;
        if (report !== null) this.heartbeatNow();
      },
    );
  }

  #updateFencedState(isFenced: boolean): void {
    const { heartbeatIntervalMs, logger } = this.#options;
    if (isFenced) {
      if (this.#state === 'active')
        logger.warn('The controller fenced this broker; it cannot lead partitions until it is unfenced', {
          event: 'broker.fenced',
          brokerEpoch: this.#brokerEpoch,
        });
      this.#transitionTo('registered');
      this.#scheduleTick(Math.min(RETRY_MS, heartbeatIntervalMs));
      return;
    }
    this.#transitionTo('active');
    // The delay is measured from the last heartbeat's send time so that slow responses do not stretch the
    // interval.
    const delayMs = this.#hasPendingUpdate ? Math.min(RETRY_MS, heartbeatIntervalMs) : heartbeatIntervalMs;
    this.#options.timerWheel.schedule(this.#timer, this.#lastHeartbeatMs + delayMs);
    this.#completeStartup(null);
  }

  #completeStartup(error: BrokerError | null): void {
    const done = this.#onStartupComplete;
    this.#onStartupComplete = null;
    done?.(error);
  }

  #scheduleTick(delayMs: number): void {
    this.#options.timerWheel.schedule(this.#timer, this.#options.monotonicMs() + delayMs);
  }
}

/** Whether the delta removes the broker from the leadership, ISR or ELR of a partition. */
function demotes({ topics }: MetadataDelta, brokerId: number): boolean {
  const rank = (partition: PartitionRegistration | undefined): number =>
    [partition?.elr, partition?.isr, [partition?.leader]].findLastIndex((ids) => ids?.includes(brokerId));
  for (const { before, changedPartitions } of topics?.changedTopics.values() ?? []) {
    for (const [index, after] of changedPartitions)
      if (rank(after) < rank(before?.partition(index))) return true;
  }
  return false;
}
