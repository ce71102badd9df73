import { assert, unreachable } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import { finishSteps, type Steps } from '../base/steps.ts';
import type { Random } from '../base/random.ts';
import type { MetadataImage, MetadataProvenance } from '../metadata/metadata-image.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import type { MetadataRecord } from '../metadata/metadata-record.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { abortRecord, firstRecords } from './activation.ts';
import { assignReplicasToDirs } from './assign-replicas.ts';
import { alterPartition } from './alter-partition.ts';
import { BrokerHeartbeats } from './broker-heartbeats.ts';
import { electMissingLeaders } from './broker-changes.ts';
import {
  fenceStaleBrokers,
  heartbeat,
  continueShutdown,
  registerBroker,
  unregisterBroker,
} from './cluster.ts';
import type { ConfigRules } from './config-rules.ts';
import { alterConfigs, incrementalAlterConfigs } from './configs.ts';
import type { ControllerContext, KraftVersionSource } from './controller-context.ts';
import type { ControllerApiKey, ControllerApis } from '../metadata/channel/controller-apis.ts';
import { type ControllerRequest, type ControllerResult, apiError } from './controller-request.ts';
import { registerController } from './controller-registration.ts';
import { ControllerState } from './controller-state.ts';
import { electLeaders } from './elect-leaders.ts';
import { updateFeatures } from './features.ts';
import { PeriodicElections } from './periodic-elections.ts';
import { allocateProducerIds } from './producer-ids.ts';
import { createAcls, deleteAcls } from './security/acls.ts';
import { alterClientQuotas } from './security/client-quotas.ts';
import {
  createDelegationToken,
  expireDelegationToken,
  renewDelegationToken,
} from './security/delegation-tokens.ts';
import { ExpiredTokens } from './security/expired-tokens.ts';
import { alterScramCredentials } from './security/scram-credentials.ts';
import { createPartitions, createTopics, deleteTopics } from './topics.ts';
import { alterReassignments, listReassignments } from './reassign-partitions.ts';

/** What a controller is made with. */
export interface ControllerOptions {
  readonly clusterId: string;
  readonly configRules: ConfigRules;
  readonly random: Random;
  /**
   * Id of the broker in this very process, null without one: when the controller starts, earlier incarnations
   * of it are gone.
   */
  readonly colocatedBrokerId: number | null;
  /** Left out where there is no quorum that could be asked: `kraft.version` stays 0. */
  readonly kraftVersion?: KraftVersionSource;
}

const FIXED_KRAFT_VERSION: KraftVersionSource = {
  level: 0,
  refusal: () =>
    apiError(ErrorCode.INVALID_UPDATE_VERSION, 'There is no quorum whose kraft.version could be raised.'),
};

/**
 * The controller: decides what changes, as records, and knows the state they make. Pure: no clock, no I/O.
 * Its owner
 *
 *     replays what is in the log         replay(record, offset) … completeBatch(provenance)
 *     leads                              activate(nowMs): append the records it gives
 *     asks                               handle(request, nowMs): append the records, then at once replay them and completeBatch,
 *                                        so that the next request sees them; answer when they are committed
 *     lets time pass                     at nextDeadlineMs(): tick(nowMs), append as above
 *     learns what is committed           release(offset)
 *     loses the lead, or a write fails   rollbackTo(committed offset), deactivate()
 *
 * While it is not active it only replays.
 */
export class Controller {
  readonly #context: ControllerContext;
  readonly #state = new ControllerState();
  readonly #colocatedBrokerId: number | null;
  #active = false;
  readonly #elections: PeriodicElections;
  readonly #expiredTokens: ExpiredTokens;

  constructor(options: ControllerOptions) {
    this.#colocatedBrokerId = options.colocatedBrokerId;
    this.#context = {
      clusterId: options.clusterId,
      state: this.#state,
      configRules: options.configRules,
      heartbeats: new BrokerHeartbeats(
        options.configRules.brokerSessionTimeoutMs,
        options.configRules.lostBrokerTimeoutMs,
      ),
      random: options.random,
      kraftVersion: options.kraftVersion ?? FIXED_KRAFT_VERSION,
    };
    this.#elections = new PeriodicElections(this.#context);
    this.#expiredTokens = new ExpiredTokens(this.#context);
  }

  /** True between `activate` and `deactivate`. */
  get isActive(): boolean {
    return this.#active;
  }

  /** Brokers that it has fenced because they were silent. */
  get timedOutHeartbeats(): number {
    return this.#context.heartbeats.timedOutCount;
  }

  /** The state with all records replayed in whole batches, committed or not. */
  get image(): MetadataImage {
    return this.#state.image;
  }

  /** Offset that the next record must be given. */
  get nextOffset(): number {
    return this.#state.nextOffset;
  }

  /**
   * Takes the record at `offset`, the only way the state changes. @throws BrokerError when it cannot be
   * applied.
   */
  replay(record: MetadataRecord, offset: number): void {
    this.#state.replay(record, offset);
  }

  /**
   * Ends the batch whose last offset `provenance` names; control batches too, though none of their records
   * were replayed.
   */
  completeBatch(provenance: MetadataProvenance): MetadataPublication {
    return finishSteps(this.#state.completeBatch(provenance));
  }

  /**
   * As `completeBatch`, for what may be large, while it does not lead: nothing else is asked of the
   * controller until it is done.
   */
  *completeBatches(provenance: MetadataProvenance): Steps<MetadataPublication> {
    assert(!this.#active, 'a controller that leads completes its batches at once');
    return yield* this.#state.completeBatch(provenance);
  }

  /**
   * Goes to the state of a snapshot, while it does not lead: what was not committed is forgotten. `image` is
   * above all that was released.
   */
  *loadSnapshot(image: MetadataImage): Steps<MetadataPublication> {
    assert(!this.#active, 'a controller that leads loads no snapshot');
    return yield* this.#state.loadSnapshot(image);
  }

  /** All up to `offset`, the end of a batch, is committed: nothing will be rolled back past it. */
  release(offset: number): void {
    this.#state.release(offset);
  }

  /** Forgets all records above `offset`, the end of a batch. */
  rollbackTo(offset: number): void {
    this.#state.rollbackTo(offset);
  }

  /**
   * Begins to lead, with the whole log replayed. Returns the records due first: those of a new cluster (from
   * `bootstrap`) if the log has none, the end of a transaction left open, leaders for partitions that could
   * have one.
   */
  activate(nowMs: number, bootstrap: readonly MetadataRecord[]): ControllerResult<null> {
    assert(!this.#active, 'the controller is active already');
    this.#active = true;
    this.#elections.restart(nowMs);
    this.#expiredTokens.restart(nowMs);
    const { image, transactionStartOffset } = this.#state;
    this.#context.heartbeats.restart(image, nowMs, this.#colocatedBrokerId);
    const aborted = transactionStartOffset === null ? [] : [abortRecord()];
    if (image.features.levels.size === 0) {
      const first = firstRecords(bootstrap, this.#context.configRules.staticMinInsyncReplicas);
      return { records: [...aborted, ...first], isAtomic: true, response: null };
    }
    const records = [...aborted, ...electMissingLeaders(this.#context)];
    return { records, reason: 'controller activation', response: null };
  }

  /** The connection of a broker is gone: its session ends sooner, unless it is heard of again. */
  brokerLost(brokerId: number, brokerEpoch: number, nowMs: number): void {
    this.#context.heartbeats.lost(brokerId, brokerEpoch, nowMs);
  }

  /** See `BrokerHeartbeats.arrived`. May be called while another request is being handled. */
  heartbeatArrived(brokerId: number, brokerEpoch: number, nowMs: number): void {
    this.#context.heartbeats.arrived(brokerId, brokerEpoch, nowMs);
  }

  /** Stops leading. */
  deactivate(): void {
    this.#active = false;
  }

  /** Answers a request. Nothing has changed until its records are replayed. */
  handle<K extends ControllerApiKey>(
    request: ControllerRequest<K>,
    nowMs: number,
  ): ControllerResult<ControllerApis[K]['response']> {
    return finishSteps(this.handleInSteps(request, nowMs));
  }

  /**
   * As `handle`, for what may be large. Nothing else may change the state before the end; a controller that
   * stops leading is not asked to go on.
   */
  *handleInSteps<K extends ControllerApiKey>(
    request: ControllerRequest<K>,
    nowMs: number,
  ): Steps<ControllerResult<ControllerApis[K]['response']>> {
    assert(this.#active, 'a controller that does not lead answers nothing');
    // The compiler cannot follow that the case chosen by the key has the key's response.
    const result = yield* this.#dispatch(request as AnyRequest, nowMs);
    return result as ControllerResult<ControllerApis[K]['response']>;
  }

  /**
   * Does what time has made due at `nowMs`. To be called again while `nextDeadlineMs()` is not after `nowMs`.
   */
  tick(nowMs: number): ControllerResult<null> {
    assert(this.#active, 'a controller that does not lead has no deadlines');
    const { heartbeats, configRules } = this.#context;
    const elected = this.#elections.run(nowMs);
    if (elected !== null) return { records: elected, reason: 'periodic leader election', response: null };
    const removed = this.#expiredTokens.run(nowMs);
    if (removed !== null) return { records: removed, response: null };
    const deadlineMs = heartbeats.nextDeadlineMs(this.#state.image);
    if (deadlineMs === null || deadlineMs > nowMs) return { records: [], response: null };
    // A timer this late means that this process stood still, and heartbeats may be waiting to be read:
    // brokers are not to blame.
    if (deadlineMs > 0 && nowMs - deadlineMs > configRules.brokerSessionTimeoutMs / 2) {
      heartbeats.extendAll(nowMs);
      return { records: [], response: null };
    }
    const moves = continueShutdown(this.#context);
    if (moves.length > 0) return { records: moves, reason: 'controlled shutdown', response: null };
    const fencing = fenceStaleBrokers(this.#context, nowMs);
    return { records: fencing, reason: 'broker session expired', response: null };
  }

  /** When `tick` has something to do, monotonic; null for never. */
  nextDeadlineMs(): number | null {
    if (!this.#active) return null;
    const heartbeatMs = this.#context.heartbeats.nextDeadlineMs(this.#state.image) ?? Infinity;
    const nextMs = Math.min(
      heartbeatMs,
      this.#elections.nextDeadlineMs(),
      this.#expiredTokens.nextDeadlineMs(),
    );
    return nextMs === Infinity ? null : nextMs;
  }

  /** Asserts what must hold between two calls. Costs O(state); for tests and the simulator. */
  checkInvariants(): void {
    this.#state.checkInvariants();
  }

  *#dispatch(request: AnyRequest, nowMs: number): Steps<ControllerResult<unknown>> {
    const context = this.#context;
    switch (request.apiKey) {
      case ApiKey.CREATE_TOPICS:
        return yield* createTopics(context, request.body);
      case ApiKey.DELETE_TOPICS:
        return deleteTopics(context, request.body, request.apiVersion);
      case ApiKey.CREATE_ACLS:
        return createAcls(context, request.body);
      case ApiKey.DELETE_ACLS:
        return deleteAcls(context, request.body);
      case ApiKey.ALTER_CONFIGS:
        return alterConfigs(context, request.body);
      case ApiKey.CREATE_PARTITIONS:
        return yield* createPartitions(context, request.body);
      case ApiKey.CREATE_DELEGATION_TOKEN:
        return createDelegationToken(context, request.body);
      case ApiKey.RENEW_DELEGATION_TOKEN:
        return renewDelegationToken(context, request.body);
      case ApiKey.EXPIRE_DELEGATION_TOKEN:
        return expireDelegationToken(context, request.body);
      case ApiKey.ELECT_LEADERS:
        return yield* electLeaders(context, request.body);
      case ApiKey.INCREMENTAL_ALTER_CONFIGS:
        return incrementalAlterConfigs(context, request.body);
      case ApiKey.ALTER_PARTITION_REASSIGNMENTS:
        return yield* alterReassignments(context, request.body);
      case ApiKey.LIST_PARTITION_REASSIGNMENTS:
        return yield* listReassignments(context, request.body);
      case ApiKey.ALTER_CLIENT_QUOTAS:
        return alterClientQuotas(context, request.body);
      case ApiKey.ALTER_USER_SCRAM_CREDENTIALS:
        return alterScramCredentials(context, request.body);
      case ApiKey.ALTER_PARTITION:
        return alterPartition(context, request.body, request.apiVersion);
      case ApiKey.UPDATE_FEATURES:
        return updateFeatures(context, request.body, request.apiVersion);
      case ApiKey.BROKER_REGISTRATION:
        return registerBroker(context, request.body, request.apiVersion, nowMs);
      case ApiKey.BROKER_HEARTBEAT:
        return heartbeat(context, request.body, nowMs);
      case ApiKey.UNREGISTER_BROKER:
        return unregisterBroker(context, request.body);
      case ApiKey.ALLOCATE_PRODUCER_IDS:
        return allocateProducerIds(context, request.body);
      case ApiKey.CONTROLLER_REGISTRATION:
        return registerController(context, request.body);
      case ApiKey.ASSIGN_REPLICAS_TO_DIRS:
        return assignReplicasToDirs(context, request.body);
      default:
        return unreachable(request);
    }
  }
}

/** A request of any kind, told apart by its key. */
type AnyRequest = { [K in ControllerApiKey]: ControllerRequest<K> }[ControllerApiKey];
