/** Takes a node into maintenance and out again. The active controller's version may change meanwhile. */
import { BrokerError } from '../../../base/broker-error.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { ClientError, responseError } from '../../client-error.ts';
import { machineOf, machinesById } from '../../machines.ts';
import { type BrokerDescription, describeBrokers } from '../cluster-description.ts';
import { describeConfigs, ResourceType } from '../configs.ts';
import { electLeaders } from '../elections.ts';
import { describeQuorum } from '../quorum-admin.ts';
import { addToList, type MaintenanceList, readMaintenanceList, removeFromList } from './maintenance-list.ts';
import {
  byPartition,
  type HostedPartition,
  type MaintenanceClient,
  type NodeSnapshot,
  takeSnapshot,
} from './node-snapshot.ts';
import {
  leadershipObstacles,
  type MaintenanceNode,
  type Obstacle,
  permanentObstacles,
  queueObstacles,
  replicationObstacles,
  syncObstacles,
} from './obstacles.ts';
import { sleep } from '../../../io/sleep.ts';

/** The pause after a check is as long as the check, within these bounds. */
const MIN_POLL_MS = 300;
const MAX_POLL_MS = 5_000;
/** Covers a controller failover, which stopping the node may have just caused. */
const REMOVAL_WAIT_MS = 10_000;

export interface MaintenanceState {
  readonly list: MaintenanceList;
  readonly brokers: readonly BrokerDescription[];
  /** The nodes in maintenance, in order of entry. */
  readonly queue: readonly MaintenanceNode[];
  readonly warnings: readonly string[];
}

export interface MaintenanceReport extends MaintenanceNode {
  /** Null if unknown. */
  readonly inMaintenance: boolean | null;
  /** Empty if the operation succeeded. */
  readonly obstacles: readonly Obstacle[];
  readonly warnings: readonly string[];
}

export interface WaitOptions {
  /** No check starts after this time. */
  readonly waitMs: number;
  readonly signal?: AbortSignal;
  readonly onWait?: (obstacles: readonly Obstacle[]) => void;
}

/** @throws ClientError */
export async function describeMaintenance({
  admin,
  bootstrapsFromControllers,
}: MaintenanceClient): Promise<MaintenanceState> {
  const list = await readMaintenanceList(admin, bootstrapsFromControllers);
  const brokers = bootstrapsFromControllers ? [] : await describeBrokers(admin, list.target);
  const queue = (list.ids ?? [])
    .map((id) => nodeOf(id, brokers))
    .filter(({ nodeId }, i, all) => all.findLastIndex((node) => node.nodeId === nodeId) === i);
  const warnings = list.unsupportedVoters.map(
    (id) => `voter ${id} runs Kafka or an earlier release, and ignores maintenance if it becomes active`,
  );
  if (!list.isEnforced)
    warnings.push(
      'the active controller or all brokers run Kafka or an earlier release, so leadership moves only at ' +
        'shutdown and concurrent commands are not coordinated; stop one node at a time',
    );
  return { list, brokers, queue, warnings };
}

export function isPermanent({ code }: Obstacle): boolean {
  return code === 'no_spare_replica' || code === 'no_spare_voter';
}

/** One operation on a node. A failed request is an obstacle; an invalid node ID throws `BrokerError`. */
export class NodeMaintenance {
  readonly #client: MaintenanceClient;
  readonly #allowsUnavailable: boolean;
  #node: MaintenanceNode;
  #inMaintenance: boolean | null = null;
  #warnings: string[] = [];

  /**
   * @param id of the node or one of its workers
   * @param allowsUnavailable turns the permanent obstacles into warnings
   */
  constructor(client: MaintenanceClient, id: number, allowsUnavailable = false) {
    this.#client = client;
    this.#allowsUnavailable = allowsUnavailable;
    this.#node = { nodeId: id, brokerIds: [] };
  }

  /** Checks once whether the node is safe to stop. */
  async check(): Promise<MaintenanceReport> {
    return this.#report(
      await this.#poll({ waitMs: 0 }, async () => this.#stopObstacles(await this.#refresh())),
    );
  }

  /**
   * Waits until the node is safe to stop. Otherwise withdraws its entry, which would block others. While it
   * waits for another node to recover, it gives up its turn, because that node may need a restart.
   */
  async enter(options: WaitOptions): Promise<MaintenanceReport> {
    let ownsEntry = false;
    const obstacles = await this.#poll(options, async () => {
      const wasListed = this.#inMaintenance;
      const state = await this.#refresh();
      if (!this.#needsEntry(state)) {
        const remaining = await this.#stopObstacles(state);
        const isLast = state.queue.at(-1)?.nodeId === this.#node.nodeId;
        if (ownsEntry && this.#inMaintenance && !isLast && remaining.some(awaitsRecovery))
          ownsEntry = (await this.#remove()).length > 0;
        return remaining;
      }
      if (wasListed && !this.#inMaintenance)
        throw new BrokerError('REFUSED', `another client took node ${this.#node.nodeId} out of maintenance`);
      const blocking = (await this.#stopObstacles(state)).filter(
        (each) => isPermanent(each) || awaitsRecovery(each),
      );
      if (blocking.length > 0) return blocking;
      // A request that fails may still take effect.
      ownsEntry ||= !this.#inMaintenance;
      await addToList(this.#client.admin, state.list, this.#ids);
      return await this.#stopObstacles(await this.#refresh());
    });
    if (options.signal?.aborted) obstacles.push({ code: 'interrupted', message: 'the wait was interrupted' });
    if (obstacles.length > 0 && ownsEntry) obstacles.push(...(await this.#remove()));
    return this.#report(obstacles);
  }

  /** Waits until the node is in sync, ends its maintenance and returns leadership to it. */
  async leave(options: WaitOptions): Promise<MaintenanceReport> {
    const obstacles = await this.#poll(options, async () => {
      const state = await this.#refresh();
      const { nodeId } = this.#node;
      if (state.brokers.some((broker) => broker.nodeId === nodeId && broker.isFenced))
        return [{ code: 'not_running', message: `broker ${nodeId} is fenced` }];
      const snapshot = await this.#snapshot(state);
      const lagging = syncObstacles(this.#node, snapshot);
      if (lagging.length > 0) return lagging;
      const isElectedByController = state.list.isEnforced && this.#inMaintenance;
      const failures = await this.#remove();
      if (failures.length === 0 && !isElectedByController) await this.#electPreferred(snapshot.partitions);
      return failures;
    });
    return this.#report(obstacles);
  }

  /** Ends the maintenance of a node in any state. */
  async leaveImmediately(): Promise<MaintenanceReport> {
    return this.#report(await this.#remove());
  }

  get #ids(): number[] {
    return [...new Set([this.#node.nodeId, ...this.#node.brokerIds])];
  }

  #needsEntry({ list }: MaintenanceState): boolean {
    return list.isEnforced && !this.#ids.every((id) => list.ids?.includes(id));
  }

  async #refresh(): Promise<MaintenanceState> {
    const state = await describeMaintenance(this.#client);
    this.#node = nodeOf(this.#node.nodeId, state.brokers);
    const { nodeId, brokerIds } = this.#node;
    this.#inMaintenance = state.queue.some((node) => node.nodeId === nodeId);
    this.#warnings = [...state.warnings];
    if (brokerIds.length > 0 || this.#inMaintenance) return state;
    const { replicas } = await describeQuorum(this.#client.admin);
    if (replicas.some((replica) => replica.nodeId === nodeId)) return state;
    throw new BrokerError('REFUSED', `the cluster has no node ${nodeId}; "odradek cluster" lists the nodes`);
  }

  async #snapshot({ brokers }: MaintenanceState): Promise<NodeSnapshot> {
    await this.#requireVisibleRoles();
    return await takeSnapshot(this.#client, brokers, this.#node.brokerIds);
  }

  /** A broker that the client cannot see must not pass for a dedicated controller. */
  async #requireVisibleRoles(): Promise<void> {
    const { admin, bootstrapsFromControllers } = this.#client;
    const { nodeId, brokerIds } = this.#node;
    if (brokerIds.length > 0) return;
    if (!bootstrapsFromControllers) {
      const topics = await admin.describeTopics(null);
      if (!topics.some(({ partitions }) => partitions.some(({ replicas }) => replicas.includes(nodeId))))
        return;
      throw responseError(
        `describe broker ${nodeId}`,
        ErrorCode.LISTENER_NOT_FOUND,
        'it is fenced or lacks this listener',
      );
    }
    if (admin.knownBrokers.some((controller) => controller.nodeId === nodeId)) {
      const resource = { type: ResourceType.BROKER, name: String(nodeId) };
      const [result] = await describeConfigs(admin, [resource], ['process.roles']);
      if (result?.error) throw result.error;
      if (result?.configs[0]?.value === 'controller') return;
    }
    throw new BrokerError('REFUSED', `node ${nodeId} is not a dedicated controller; use --bootstrap-server`);
  }

  /** The snapshot must be newer than the list, to show the absence of a node that has stopped and left it. */
  async #stopObstacles(state: MaintenanceState): Promise<Obstacle[]> {
    const node = this.#node;
    const snapshot = await this.#snapshot(state);
    const permanent = permanentObstacles(node, snapshot);
    if (this.#allowsUnavailable) this.#warnings.push(...permanent.map(({ message }) => message));
    const obstacles = [
      ...(this.#allowsUnavailable ? [] : permanent),
      ...queueObstacles(node, snapshot, state.queue),
      ...replicationObstacles(node, snapshot),
    ];
    if (this.#needsEntry(state))
      obstacles.push({
        code: 'not_in_maintenance',
        message: `node ${node.nodeId} has not entered maintenance`,
      });
    else if (state.list.isEnforced) obstacles.push(...leadershipObstacles(node, snapshot));
    return obstacles;
  }

  #remove(): Promise<Obstacle[]> {
    this.#inMaintenance = null;
    return this.#poll({ waitMs: REMOVAL_WAIT_MS }, async () => {
      const { list } = await this.#refresh();
      if (this.#inMaintenance || list.ids === null) await removeFromList(this.#client.admin, list, this.#ids);
      this.#inMaintenance = false;
      return [];
    });
  }

  async #electPreferred(partitions: readonly HostedPartition[]): Promise<void> {
    const { brokerIds } = this.#node;
    const displaced = [...byPartition(partitions).values()].filter(
      ({ replicas: [preferred = -1], leaders, isr }) =>
        brokerIds.includes(preferred) && isr.includes(preferred) && !leaders.includes(preferred),
    );
    if (displaced.length === 0) return;
    const results = await electLeaders(this.#client.admin, 'preferred', displaced);
    const error = results.find((result) => result.error !== null)?.error;
    if (error) this.#warnings.push(error.message);
  }

  async #poll(
    { waitMs, signal, onWait }: WaitOptions,
    attempt: () => Promise<Obstacle[]>,
  ): Promise<Obstacle[]> {
    const { clock } = this.#client;
    const deadlineMs = clock.monotonicMs() + waitMs;
    for (;;) {
      const startMs = clock.monotonicMs();
      let obstacles: Obstacle[];
      try {
        obstacles = await attempt();
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        obstacles = [{ code: 'check_failed', message: error.message }];
        if (!error.retriable) return obstacles;
      }
      const nowMs = clock.monotonicMs();
      if (obstacles.length === 0 || obstacles.some(isPermanent) || nowMs >= deadlineMs) return obstacles;
      onWait?.(obstacles);
      const pauseMs = Math.min(Math.max(MIN_POLL_MS, nowMs - startMs), MAX_POLL_MS, deadlineMs - nowMs);
      await sleep(clock, pauseMs);
      if (signal?.aborted) return obstacles;
    }
  }

  #report(obstacles: readonly Obstacle[]): MaintenanceReport {
    return { ...this.#node, inMaintenance: this.#inMaintenance, obstacles, warnings: this.#warnings };
  }
}

function awaitsRecovery({ code }: Obstacle): boolean {
  return code === 'min_isr' || code === 'quorum';
}

function nodeOf(id: number, brokers: readonly BrokerDescription[]): MaintenanceNode {
  const nodeId = machinesById(brokers).get(id) ?? id;
  return {
    nodeId,
    brokerIds: brokers.filter((broker) => machineOf(broker) === nodeId).map((broker) => broker.nodeId),
  };
}
