/**
 * A broker's membership in its cluster: registers with the controller, sends heartbeats, and leaves.
 *
 *     state          next
 *     starting       registered, once the controller has taken the registration
 *     registered     active, once a heartbeat is answered with "not fenced"
 *     active         registered, when it is fenced; leaving, on `leave`
 *     leaving        gone, once the controller says so or cannot be reached
 *
 * Source: KIP-631, formats §27.
 */
import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { CallbackTimer, type TimerWheel } from '../../base/timer-wheel.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { NodeEndpoint } from '../../metadata/broker-registration.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { hasDirectoryAssignment } from '../../metadata/metadata-version.ts';
import { ADVERTISED_FEATURES } from '../../metadata/supported-features.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';

/** Between attempts that were refused for now. */
const RETRY_MS = 100;
/**
 * In heartbeat intervals: for so long after a heartbeat no controller gives the partitions of this broker to
 * others because it hears nothing (ADR 33).
 */
const TOUCH_INTERVALS = 1.5;
/** Longest controlled shutdown while the controller responds, as in Apache Kafka. */
const MAX_SHUTDOWN_MS = 300_000;
/** A controlled shutdown waits at least this long for a silent controller: enough for an election. */
const MIN_SHUTDOWN_MS = 5000;

/** What the broker says of itself, and how it reaches the controller. */
export interface LifecycleOptions {
  readonly brokerId: number;
  readonly clusterId: string;
  readonly incarnationId: Uuid;
  readonly rack: string | null;
  readonly endpoints: readonly NodeEndpoint[];
  readonly directoryIds: readonly Uuid[];
  /** Broker epoch of the last clean stop, -1 if it was none. */
  readonly previousBrokerEpoch: number;
  /** `broker.heartbeat.interval.ms`. */
  readonly heartbeatIntervalMs: number;
  /** `broker.session.timeout.ms`. */
  readonly sessionTimeoutMs: number;
  /** True if so many controllers are known to be down that none can be elected. */
  readonly isQuorumDown: () => boolean;
  /** Gives up registering after this long (`initial.broker.registration.timeout.ms`). */
  readonly registrationTimeoutMs: number;
  readonly channel: Pick<ControllerChannel, 'register' | 'heartbeat'>;
  readonly wheel: TimerWheel;
  readonly monotonicMs: () => number;
  /** Offset of the last metadata record in force here. */
  readonly metadataOffset: () => number;
  readonly offlineDirectoryIds: () => readonly Uuid[];
  readonly logger: Logger;
}

/** See the table above. */
export type LifecycleState = 'starting' | 'registered' | 'active' | 'leaving' | 'gone';

/** One broker's membership. */
export class Lifecycle implements MetadataPublisher {
  readonly #options: LifecycleOptions;
  readonly #timer: CallbackTimer;
  #state: LifecycleState = 'starting';
  #brokerEpoch = -1;
  #toldOffline: readonly Uuid[] = [];
  /** Of the registration. */
  #deadlineMs = 0;
  #leavingSinceMs = 0;
  #inFlight = false;
  /** True if there is news that the heartbeat in flight does not carry. */
  #isHurried = false;
  /** When the last heartbeat was sent that was answered, by the monotonic clock. */
  #heardMs = Number.NEGATIVE_INFINITY;
  /** After heartbeats resume, the local metadata counts as stale until this time. */
  #catchingUpUntilMs = Number.NEGATIVE_INFINITY;
  #isRefreshing = false;
  /** What the last registration or heartbeat was refused with. */
  #refusal: ErrorCode = ErrorCode.NONE;
  #onActive: ((error: BrokerError | null) => void) | null = null;
  #onGone: ((isComplete: boolean) => void) | null = null;

  constructor(options: LifecycleOptions) {
    this.#options = options;
    this.#timer = new CallbackTimer(() => this.#tick());
  }

  /** Where it stands. */
  get state(): LifecycleState {
    return this.#state;
  }

  /** Epoch of this registration, -1 before it. */
  get brokerEpoch(): number {
    return this.#brokerEpoch;
  }

  /** False while the controller may have fenced this broker without the broker's knowledge. */
  get isInTouch(): boolean {
    return this.#hasRecentHeartbeat && this.#options.monotonicMs() >= this.#catchingUpUntilMs;
  }

  get #hasRecentHeartbeat(): boolean {
    const { monotonicMs, heartbeatIntervalMs } = this.#options;
    return monotonicMs() - this.#heardMs < TOUCH_INTERVALS * heartbeatIntervalMs;
  }

  /** Why no heartbeat has succeeded for a session timeout; null if one has. */
  get heartbeatProblem(): string | null {
    const { monotonicMs, sessionTimeoutMs } = this.#options;
    if (monotonicMs() - this.#heardMs < sessionTimeoutMs) return null;
    return errorName(this.#refusal === ErrorCode.NONE ? ErrorCode.REQUEST_TIMED_OUT : this.#refusal);
  }

  /** True once the metadata of this node has its registration. */
  get isKnown(): boolean {
    return this.#brokerEpoch >= 0 && this.#options.metadataOffset() >= this.#brokerEpoch;
  }

  /**
   * Registers and sends heartbeats from now on. `done` when the broker is unfenced for the first time, or
   * with `REGISTRATION_FAILED`.
   */
  start(done: (error: BrokerError | null) => void): void {
    this.#onActive = done;
    this.#deadlineMs = this.#options.monotonicMs() + this.#options.registrationTimeoutMs;
    this.#register();
  }

  /**
   * Controlled shutdown: has the controller move leadership away. The broker keeps serving until `done`,
   * which gets false if it ended without the controller's approval.
   */
  leave(done: (isComplete: boolean) => void): void {
    if (this.#state === 'starting' || this.#state === 'gone') {
      this.stop();
      done(false);
      return;
    }
    this.#state = 'leaving';
    this.#onGone = done;
    this.#leavingSinceMs = this.#options.monotonicMs();
    this.#options.wheel.cancel(this.#timer);
    this.#tick();
  }

  /** True once the controller has heard that a log directory is offline. */
  hasToldOffline(directoryId: Uuid): boolean {
    return this.#toldOffline.includes(directoryId);
  }

  /** Has the next heartbeat sent now: there is something that the controller should know soon. */
  hurry(): void {
    if (this.#state !== 'registered' && this.#state !== 'active') return;
    this.#options.wheel.cancel(this.#timer);
    this.#heartbeat();
  }

  /** Ends at once, without a word to the controller. */
  stop(): void {
    this.#end(false);
  }

  #end(isComplete: boolean): void {
    this.#state = 'gone';
    this.#options.wheel.cancel(this.#timer);
    const done = this.#onGone;
    this.#onGone = null;
    done?.(isComplete);
  }

  /** See `MetadataPublisher`. */
  onMetadata(_delta: MetadataDelta, image: MetadataImage): void {
    this.#refreshRegistration(image);
    // Another broker's controlled shutdown ends when all have reported that they know the new leaders.
    for (const { inControlledShutdown, fenced } of image.cluster.brokers.values()) {
      if (inControlledShutdown && !fenced) return this.hurry();
    }
  }

  /**
   * Registers anew, in the same incarnation, when the metadata has no directories of this broker though its
   * version has a place for them: it was lower when this broker registered (as Kafka's
   * `BrokerRegistrationTracker`).
   */
  #refreshRegistration(image: MetadataImage): void {
    const { brokerId, incarnationId, channel, logger } = this.#options;
    if (this.#isRefreshing || (this.#state !== 'registered' && this.#state !== 'active')) return;
    const own = image.cluster.broker(brokerId);
    if (own === undefined || own.incarnationId !== incarnationId || own.logDirs.length > 0) return;
    if (!hasDirectoryAssignment(image.features.metadataVersion)) return;
    this.#isRefreshing = true;
    channel.register(this.#registration(), (errorCode, response) => {
      this.#isRefreshing = false;
      const code = response?.errorCode ?? errorCode;
      if (code !== ErrorCode.NONE)
        logger.warn("Failed to register this broker's log directories with the controller", {
          event: 'broker.registration_update_failed',
          error: errorName(code),
        });
    });
  }

  #registration() {
    const options = this.#options;
    return {
      brokerId: options.brokerId,
      clusterId: options.clusterId,
      incarnationId: options.incarnationId,
      listeners: options.endpoints.map((endpoint) => ({ ...endpoint })),
      features: ADVERTISED_FEATURES.map(({ name, minLevel, maxLevel }) => ({
        name,
        minSupportedVersion: minLevel,
        maxSupportedVersion: maxLevel,
      })),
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
        this.#state = 'registered';
        this.#heartbeat();
      } else {
        this.#registrationRefused(code);
      }
    });
  }

  #registrationRefused(code: ErrorCode): void {
    const { wheel, monotonicMs, logger } = this.#options;
    const nowMs = monotonicMs();
    // Another incarnation whose session has not run out yet, or a controller that is not there: both may
    // pass.
    const mayPass =
      code === ErrorCode.DUPLICATE_BROKER_REGISTRATION ||
      code === ErrorCode.NOT_CONTROLLER ||
      code === ErrorCode.KAFKA_STORAGE_ERROR ||
      code === ErrorCode.REQUEST_TIMED_OUT;
    if (mayPass && nowMs + RETRY_MS < this.#deadlineMs) {
      const why =
        code === ErrorCode.DUPLICATE_BROKER_REGISTRATION
          ? `another broker with node.id ${this.#options.brokerId} is running, or its session has not expired yet`
          : errorName(code);
      // Tried again so soon that only the first of a kind is worth a line.
      if (code !== this.#refusal)
        logger.warn('Broker registration failed; retrying', { event: 'broker.registration_failed', why });
      this.#refusal = code;
      wheel.schedule(this.#timer, nowMs + RETRY_MS);
      return;
    }
    this.#state = 'gone';
    const advice =
      code === ErrorCode.DUPLICATE_BROKER_REGISTRATION
        ? `: another broker with node.id ${this.#options.brokerId} runs; each node needs its own`
        : '';
    const message = `the controller refuses to register this broker: ${errorName(code)}${advice}`;
    this.#becameActive(new BrokerError('REGISTRATION_FAILED', message));
  }

  #tick(): void {
    if (this.#state === 'starting') this.#register();
    else if (this.#state === 'leaving') this.#continueLeaving();
    else if (this.#state !== 'gone') this.#heartbeat();
  }

  #continueLeaving(): void {
    const why = this.#whyStopWaiting();
    if (why === null) return this.#heartbeat();
    this.#options.logger.warn('Controlled shutdown did not complete; shutting down anyway', {
      event: 'broker.controlled_shutdown_failed',
      why,
    });
    return this.stop();
  }

  #whyStopWaiting(): string | null {
    const { monotonicMs, sessionTimeoutMs, isQuorumDown } = this.#options;
    const nowMs = monotonicMs();
    const waitedMs = nowMs - this.#leavingSinceMs;
    if (this.#refusal === ErrorCode.STALE_BROKER_EPOCH) return 'this broker is no longer registered';
    if (isQuorumDown()) return 'a majority of the controllers is down';
    if (waitedMs >= MAX_SHUTDOWN_MS) return `timed out after ${MAX_SHUTDOWN_MS} ms`;
    // After a session timeout, a controller that is running has fenced this broker and moved its leaders.
    const isSilent = waitedMs >= MIN_SHUTDOWN_MS && nowMs - this.#heardMs >= sessionTimeoutMs;
    return isSilent ? 'no controller responds' : null;
  }

  #heartbeat(): void {
    if (this.#inFlight) {
      this.#isHurried = true;
      this.#again(RETRY_MS);
      return;
    }
    this.#inFlight = true;
    this.#isHurried = false;
    // Leaving has its own deadline, also when no answer comes.
    if (this.#state === 'leaving') this.#again(RETRY_MS);
    const request = {
      brokerId: this.#options.brokerId,
      brokerEpoch: this.#brokerEpoch,
      currentMetadataOffset: this.#options.metadataOffset(),
      wantFence: false,
      wantShutDown: this.#state === 'leaving',
      offlineLogDirs: [...this.#options.offlineDirectoryIds()],
    };
    const sentMs = this.#options.monotonicMs();
    this.#options.channel.heartbeat(request, (errorCode, response) => {
      this.#inFlight = false;
      if (this.#state === 'gone') return;
      const code = response?.errorCode ?? errorCode;
      if (code !== ErrorCode.NONE || response === null) {
        if (code !== this.#refusal)
          this.#options.logger.warn('Heartbeat to the controller failed', {
            event: 'broker.heartbeat_failed',
            error: errorName(code),
          });
        this.#refusal = code;
        this.#again(code === ErrorCode.REQUEST_TIMED_OUT ? 0 : RETRY_MS);
        return;
      }
      this.#refusal = ErrorCode.NONE;
      if (this.#onActive === null && !this.#hasRecentHeartbeat)
        this.#catchingUpUntilMs = this.#options.monotonicMs() + this.#options.heartbeatIntervalMs;
      this.#heardMs = sentMs;
      this.#toldOffline = request.offlineLogDirs;
      if (this.#state === 'leaving') {
        if (response.shouldShutDown) this.#end(true);
        else this.#again(RETRY_MS);
      } else {
        this.#followFencing(response.isFenced ?? true);
      }
    });
  }

  #followFencing(isFenced: boolean): void {
    const { heartbeatIntervalMs, logger } = this.#options;
    if (isFenced) {
      if (this.#state === 'active')
        logger.warn('The controller fenced this broker', { event: 'broker.fenced' });
      this.#state = 'registered';
      this.#again(Math.min(RETRY_MS, heartbeatIntervalMs));
      return;
    }
    this.#state = 'active';
    // Counted from the request, so that slow responses do not stretch the interval.
    const delayMs = this.#isHurried ? Math.min(RETRY_MS, heartbeatIntervalMs) : heartbeatIntervalMs;
    this.#options.wheel.schedule(this.#timer, this.#heardMs + delayMs);
    this.#becameActive(null);
  }

  #becameActive(error: BrokerError | null): void {
    const done = this.#onActive;
    this.#onActive = null;
    done?.(error);
  }

  #again(delayMs: number): void {
    this.#options.wheel.schedule(this.#timer, this.#options.monotonicMs() + delayMs);
  }
}
