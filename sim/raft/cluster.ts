import { ErrorCode } from '../../src/base/errors.ts';
import { Random } from '../../src/base/random.ts';
import { type Uuid, ZERO_UUID } from '../../src/base/uuid.ts';
import type {
  OutboundResponse,
  RaftApis,
  RaftOptions,
  OutboundRequest,
  ServedApiKey,
} from '../../src/raft/raft-api.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import {
  directoryIdOf,
  endpointsOf,
  optionsOf,
  roundTrip,
  TIMEOUTS,
  API_VERSIONS_RESPONSE,
  versionOf,
  voterOf,
} from './fixtures.ts';
import { VoterSet, type Voter } from '../../src/raft/voter-set.ts';
import type { RoleName } from '../../src/raft/role-states.ts';
import { Violation } from '../checkers/checker.ts';
import type { Trace } from '../core/trace.ts';
import { type Batch, EMPTY_IMAGE, type Snapshot } from './batch.ts';
import { CommittedLog } from './committed-log.ts';
import { Disk } from './disk.ts';
import { EventQueue } from './event-queue.ts';
import { allInvariants } from './invariants/all.ts';
import type { ClusterState, Invariant } from './invariants/invariant.ts';
import { DiskSpeed } from './disk-writers.ts';
import { requestedVote, isSuccessfulFetch, senderEpoch } from './messages.ts';
import { Network } from './network.ts';
import { NodeClock } from './node-clock.ts';
import { type ResponsePayload, type SimNode, SimProcess, type SimWorld } from './node.ts';

/** Maximum snapshot bytes in one FetchSnapshot response. */
const SNAPSHOT_CHUNK_BYTES = 16;
/** An arbitrary random stream ID, distinct from the one that the scenario uses with the same seed. */
const CLUSTER_STREAM = 4711;
/** The port that `endpointsOf` assigns. */
const INITIAL_PORT = 9093;

export interface ClusterPlan {
  /** Nodes 1..voters are the initial voters. */
  readonly voters: number;
  /** Controllers that are not initially voters. Their IDs follow those of the voters. */
  readonly spares: number;
  /** Brokers, which can never become voters. They have the highest IDs. */
  readonly observers: number;
  /** 0 for a static voter set from the config, 1 for a voter set stored in the log. */
  readonly kraftVersion: 0 | 1;
  /** Whether controllers add themselves to the voter set. */
  readonly autoJoin: boolean;
  /**
   * `controller.quorum.retry.backoff.ms`. A longer backoff spends fewer events on leader discovery while
   * there is no leader.
   */
  readonly retryBackoffMs: number;
  /** Minimum time to freeze (finalize) a fetched snapshot. */
  readonly freezeMs: number;
}

/**
 * A fault that fires once, on the first node that is in the given role or is installing a snapshot after
 * handling an event.
 */
interface Trap {
  readonly state: RoleName | 'installing';
  readonly fire: (simProcess: SimProcess) => void;
}

/** An in-flight request and the callback for its response. */
interface PendingRequest {
  readonly body: object;
  readonly onResponse: (effect: OutboundResponse, server: SimProcess) => void;
}

/** A set of simulated machines with disks, clocks and a network, running in virtual time. */
export class Cluster implements ClusterState, SimWorld {
  readonly plan: ClusterPlan;
  readonly random: Random;
  readonly network: Network;
  readonly nodes = new Map<number, SimNode>();
  readonly disks = new Map<Uuid, Disk>();
  readonly committed: CommittedLog;
  nowMs = 0;
  trap: Trap | null = null;
  /**
   * Number of events that processes have handled so far, plus the number of injected faults.
   */
  events = 0;
  readonly #invariants: readonly Invariant[];
  readonly #trace: Trace;
  readonly #queue = new EventQueue();
  readonly #pendingRequests = new Map<number, PendingRequest>();
  readonly #diskCounts = new Map<number, number>();
  readonly #ports = new Map<number, number>();
  #lastRequestId = 0;
  #lastValue = 0;

  constructor(seed: number, plan: ClusterPlan, trace: Trace) {
    this.plan = plan;
    this.#trace = trace;
    this.random = new Random(seed, CLUSTER_STREAM);
    this.network = new Network(this.random.fork());
    const isDynamic = plan.kraftVersion === 1;
    const voters = isDynamic ? new VoterSet(this.initialVoterIds.map((id) => voterOf(id))) : null;
    const quorumInfo = { kraftVersion: plan.kraftVersion, voters };
    this.committed = new CommittedLog(quorumInfo);
    this.#invariants = allInvariants(this);
    for (let id = 1; id <= plan.voters + plan.spares + plan.observers; id++) {
      const disk = this.#createDisk(id);
      if (isDynamic && id <= plan.voters) {
        // The bootstrap snapshot, which formatting writes with the initial voters.
        disk.snapshots = [{ id: { endOffset: 0, epoch: 0 }, sizeBytes: 10, quorumInfo, image: EMPTY_IMAGE }];
      }
      const clock = new NodeClock(0);
      this.nodes.set(id, {
        id,
        disk,
        clock,
        speed: new DiskSpeed(plan.freezeMs),
        simProcess: null,
        isPaused: false,
        deferred: [],
      });
    }
    for (const id of this.nodes.keys()) this.start(id);
  }

  get initialVoterIds(): readonly number[] {
    return Array.from({ length: this.plan.voters }, (_, i) => i + 1);
  }

  /** All running processes, including paused ones. */
  get processes(): readonly SimProcess[] {
    return [...this.nodes.values()].flatMap(({ simProcess }) => simProcess ?? []);
  }

  /** The leader with the highest epoch, or null if there is no leader. */
  get leader(): SimProcess | null {
    let latest: SimProcess | null = null;
    for (const simProcess of this.processes) {
      if (simProcess.isLeader && simProcess.machine.epoch > (latest?.machine.epoch ?? -1))
        latest = simProcess;
    }
    return latest;
  }

  /** The static voter set, which has no directory IDs. Empty with kraft.version 1. */
  get configuredVoters(): VoterSet {
    if (this.plan.kraftVersion === 1) return new VoterSet([]);
    return new VoterSet(this.initialVoterIds.map((id) => ({ ...voterOf(id), voterDirectoryId: ZERO_UUID })));
  }

  canBecomeVoter(id: number): boolean {
    return id <= this.plan.voters + this.plan.spares;
  }

  // Scheduling

  /** Runs the next event. Returns false if the queue is empty. */
  step(): boolean {
    const event = this.#queue.pop();
    if (event === null) return false;
    this.nowMs = event.atMs;
    event.run();
    return true;
  }

  /** Schedules an event that does not belong to any node. */
  schedule(delayMs: number, run: () => void): void {
    this.#queue.push(this.nowMs + delayMs, run);
  }

  scheduleOn(simProcess: SimProcess, delayMs: number, run: () => void): void {
    this.#queue.push(this.nowMs + delayMs, () => this.#dispatch(simProcess, run));
  }

  #dispatch(simProcess: SimProcess, run: () => void): void {
    const { node } = simProcess;
    // Drop the events of a process that has crashed.
    if (node.simProcess !== simProcess) return;
    if (node.isPaused) {
      node.deferred.push(() => this.#dispatch(simProcess, run));
      return;
    }
    this.events++;
    run();
    const { trap } = this;
    if (trap !== null) {
      const matches =
        trap.state === 'installing'
          ? simProcess.isInstallingSnapshot
          : trap.state === simProcess.machine.role;
      if (matches) {
        this.trap = null;
        trap.fire(simProcess);
      }
    }
    this.#scheduleTick(simProcess);
  }

  /** Schedules a tick for the state machine's next deadline. */
  #scheduleTick(simProcess: SimProcess): void {
    if (simProcess.node.simProcess !== simProcess) return;
    const { nextDeadlineMs } = simProcess.machine;
    if (nextDeadlineMs === Infinity) return;
    const atMs = Math.max(simProcess.node.clock.toVirtualMs(nextDeadlineMs), this.nowMs);
    // Keep the scheduled tick if it is no later than this deadline.
    if (atMs >= simProcess.nextTickMs) return;
    simProcess.nextTickMs = atMs;
    this.#queue.push(atMs, () => this.#tick(simProcess, atMs));
  }

  #tick(simProcess: SimProcess, atMs: number): void {
    // This tick was superseded by an earlier one.
    if (simProcess.nextTickMs !== atMs) return;
    simProcess.nextTickMs = Infinity;
    if (simProcess.node.simProcess !== simProcess) return;
    if (simProcess.node.isPaused || simProcess.machine.nextDeadlineMs <= simProcess.localMs) {
      return this.#dispatch(simProcess, () => simProcess.tick());
    }
    this.#scheduleTick(simProcess);
  }

  // Node lifecycle

  /** Starts a node that is down. */
  start(id: number): void {
    const node = this.nodes.get(id);
    if (node === undefined || node.simProcess !== null) return;
    node.clock = new NodeClock(this.nowMs);
    const simProcess = new SimProcess(node, this.#optionsOf(id), this);
    node.simProcess = simProcess;
    this.note(
      id,
      `starts with ${simProcess.disk.directoryId}, log ${simProcess.localLog.startOffset}..${simProcess.localLog.endOffset}`,
    );
    this.notifyInvariants((invariant) => invariant.onStarted?.(node));
    // Execute the effects that the machine queued in its constructor.
    simProcess.drive(() => undefined);
    this.#scheduleTick(simProcess);
  }

  /** Kills the process. If `losesPower` is set, unsynced writes may be lost as well. */
  crash(id: number, losesPower: boolean): void {
    const node = this.nodes.get(id);
    if (node?.simProcess === null || node === undefined) return;
    node.simProcess.crash();
    node.simProcess = null;
    node.isPaused = false;
    node.deferred = [];
    if (losesPower) node.disk.losePower(this.random);
    this.note(id, losesPower ? 'loses power' : 'crashes');
  }

  /** Replaces the disk of a stopped node with an empty one. */
  loseDisk(id: number): void {
    const node = this.nodes.get(id);
    if (node === undefined || node.simProcess !== null) return;
    node.disk = this.#createDisk(id);
    this.note(id, 'loses its disk');
  }

  pause(id: number): void {
    const node = this.nodes.get(id);
    if (node?.simProcess === null || node === undefined) return;
    node.isPaused = true;
    this.note(id, 'is paused');
  }

  resume(id: number): void {
    const node = this.nodes.get(id);
    if (node === undefined || !node.isPaused) return;
    node.isPaused = false;
    this.note(id, 'resumes');
    for (const event of node.deferred.splice(0)) event();
    if (node.simProcess !== null) this.#scheduleTick(node.simProcess);
  }

  /** Changes the node's listener port, effective from its next startup. */
  moveListener(id: number): void {
    this.#ports.set(id, (this.#ports.get(id) ?? INITIAL_PORT) + 1);
  }

  /**
   * Runs `event` on a process as a separate simulation event: immediately, or on resume if the process is
   * paused.
   */
  runOn(simProcess: SimProcess, event: () => void): void {
    this.#dispatch(simProcess, event);
  }

  fatal(message: string): void {
    throw new Violation('no node loses committed records', message);
  }

  // Messaging

  /** Sends a request to a node from an external client. */
  clientRequest(
    simProcess: SimProcess,
    apiKey: ServedApiKey,
    body: object,
    onResponse: (body: object) => void,
  ): void {
    this.runOn(simProcess, () =>
      this.#handleRequest(simProcess, apiKey, body, (effect) => onResponse(effect.body)),
    );
  }

  send(from: SimProcess, effect: OutboundRequest): void {
    const destinationId = Number(effect.destination.host.slice('node'.length));
    const { apiKey, correlationId, body } = effect;
    const epoch = senderEpoch(apiKey, body);
    if (epoch !== null) this.notifyInvariants((invariant) => invariant.onEpochSent?.(from.node, epoch));
    const vote = requestedVote(apiKey, body);
    if (vote !== null && !vote.preVote)
      this.notifyInvariants((invariant) => invariant.onVote?.(from.node, vote));
    const delays = this.network.delays(from.id, destinationId);
    // A lost request sometimes fails with a network error; otherwise the sender has to time out.
    if (delays.length === 0 && this.random.chance(0.3)) this.#failRequest(from, correlationId);
    for (const delayMs of delays) {
      this.schedule(delayMs, () => {
        const server = this.nodes.get(destinationId)?.simProcess ?? null;
        if (server === null) return this.#failRequest(from, correlationId);
        this.#dispatch(server, () => {
          if (apiKey === ApiKey.API_VERSIONS)
            return this.#deliverResponse(server, from, correlationId, API_VERSIONS_RESPONSE);
          this.#handleRequest(server, apiKey, body, (response) =>
            this.#buildAndSendResponse(server, from, correlationId, response),
          );
        });
      });
    }
  }

  sendResponse(simProcess: SimProcess, effect: OutboundResponse): void {
    const pending = this.#pendingRequests.get(effect.requestId);
    if (pending === undefined) return;
    this.#pendingRequests.delete(effect.requestId);
    const epoch = senderEpoch(effect.apiKey, effect.body);
    if (epoch !== null) this.notifyInvariants((invariant) => invariant.onEpochSent?.(simProcess.node, epoch));
    if (effect.apiKey === ApiKey.VOTE && effect.body.topics[0]?.partitions[0]?.voteGranted === true) {
      const vote = requestedVote(ApiKey.VOTE, pending.body);
      if (vote !== null) this.notifyInvariants((invariant) => invariant.onVote?.(simProcess.node, vote));
    }
    pending.onResponse(effect, simProcess);
  }

  #handleRequest(
    server: SimProcess,
    apiKey: ServedApiKey,
    body: object,
    onResponse: (effect: OutboundResponse, server: SimProcess) => void,
  ): void {
    const requestId = ++this.#lastRequestId;
    this.#pendingRequests.set(requestId, { body, onResponse });
    const request = {
      requestId,
      apiKey,
      apiVersion: versionOf(apiKey),
      body: roundTrip(apiKey, 'request', body),
    };
    server.drive((machine, nowMs) => machine.onRequest(request, nowMs));
  }

  #buildAndSendResponse(
    server: SimProcess,
    from: SimProcess,
    correlationId: number,
    effect: OutboundResponse,
  ): void {
    const { apiKey } = effect;
    let batches: readonly Batch[] = [];
    let snapshot: Snapshot | null = null;
    let { body }: { body: object } = effect;
    if (effect.records !== null) {
      const { localLog } = server;
      const first = localLog.indexAfter(effect.records.fromOffset);
      // Like the real driver, serve only what has been written.
      const endOffset = Math.min(effect.records.endOffset, server.disk.written.endOffset);
      batches = localLog.batches
        // Return a random number of batches, as a size limit would.
        .slice(first, first + this.random.between(1, 6))
        .filter((batch) => batch.endOffset <= endOffset);
    } else if (effect.snapshot !== null && apiKey === ApiKey.FETCH_SNAPSHOT) {
      const { id, maxBytes } = effect.snapshot;
      snapshot =
        server.disk.snapshots.find(
          (candidate) => candidate.id.endOffset === id.endOffset && candidate.id.epoch === id.epoch,
        ) ?? null;
      // Only the chunk's length matters; the snapshot itself travels in the `ResponsePayload`.
      const unalignedRecords = Buffer.alloc(Math.min(maxBytes, SNAPSHOT_CHUNK_BYTES));
      const topics = effect.body.topics.map((topic) => ({
        ...topic,
        partitions: topic.partitions.map((partition) => ({ ...partition, unalignedRecords })),
      }));
      body = { ...effect.body, topics };
    }
    const response: RaftApis[keyof RaftApis]['response'] = roundTrip(apiKey, 'response', body);
    this.#deliverResponse(server, from, correlationId, response, { correlationId, batches, snapshot });
  }

  #deliverResponse(
    server: SimProcess,
    from: SimProcess,
    correlationId: number,
    body: RaftApis[keyof RaftApis]['response'],
    received: ResponsePayload | null = null,
  ): void {
    for (const delayMs of this.network.delays(server.id, from.id)) {
      this.scheduleOn(from, delayMs, () => {
        // Evaluate this first, because handling the response changes the follower's log and role. The rest of
        // this callback records successful fetches from the leader, for the pre-vote invariant.
        const isAwaited = from.leaderContact.isAwaited(correlationId, from.localLog.endOffset, from.localMs);
        from.drive(
          (machine, nowMs) => machine.onResponse(correlationId, body, received?.batches ?? [], nowMs),
          received,
        );
        const { machine, leaderContact } = from;
        if (!isAwaited || machine.role !== 'follower' || machine.leaderId !== server.id) return;
        if (!isSuccessfulFetch(body)) return;
        leaderContact.epoch = machine.epoch;
        leaderContact.atMs = from.localMs;
      });
    }
  }

  #failRequest(from: SimProcess, correlationId: number): void {
    this.scheduleOn(from, this.random.between(1, 40), () =>
      from.drive((machine, nowMs) =>
        machine.onRequestFailed(correlationId, ErrorCode.NETWORK_EXCEPTION, nowMs),
      ),
    );
  }

  // Helpers

  notifyInvariants(call: (invariant: Invariant) => void): void {
    for (const invariant of this.#invariants) call(invariant);
  }

  note(nodeId: number, message: string): void {
    this.#trace.add(this.nowMs, `n${nodeId} ${message}`);
  }

  nextValue(): number {
    return ++this.#lastValue;
  }

  /** Returns the node's voter entry with its current directory ID and endpoints. */
  currentVoter(id: number): Voter {
    const disk = this.nodes.get(id)?.disk;
    return {
      ...voterOf(id),
      voterDirectoryId: disk?.directoryId ?? ZERO_UUID,
      endpoints: this.#endpointsOf(id),
    };
  }

  #endpointsOf(id: number) {
    const port = this.#ports.get(id);
    return endpointsOf(id).map((endpoint) => (port === undefined ? endpoint : { ...endpoint, port }));
  }

  #createDisk(id: number): Disk {
    const diskIndex = this.#diskCounts.get(id) ?? 0;
    this.#diskCounts.set(id, diskIndex + 1);
    const disk = new Disk(directoryIdOf(id, diskIndex));
    this.disks.set(disk.directoryId, disk);
    return disk;
  }

  #optionsOf(id: number): RaftOptions {
    const { plan } = this;
    return {
      ...optionsOf(id, this.random.fork(), { configured: this.configuredVoters.voters }),
      timeouts: { ...TIMEOUTS, retryBackoffMs: plan.retryBackoffMs },
      directoryId: (this.nodes.get(id) as SimNode).disk.directoryId,
      canBecomeVoter: this.canBecomeVoter(id),
      autoJoin: plan.autoJoin && this.canBecomeVoter(id),
      endpoints: this.#endpointsOf(id),
      // Include every potential leader, because observers have no other way to discover a new one.
      bootstrapServers: [...this.nodes.keys()]
        .filter((nodeId) => this.canBecomeVoter(nodeId))
        .flatMap((nodeId) => endpointsOf(nodeId)),
    };
  }
}
