import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rounds } from '../../test/harness/rounds.ts';
import { ErrorCode } from '../base/errors.ts';
import { Random } from '../base/random.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import type { OutboundResponse, RaftEffect, RaftOptions, OutboundRequest, ServedApiKey } from './raft-api.ts';
import {
  directoryIdOf,
  endpointsOf,
  optionsOf,
  roundTrip,
  API_VERSIONS_RESPONSE,
  versionOf,
  voterOf,
} from '../../sim/raft/fixtures.ts';
import { emptyDisk, HarnessNode, type HarnessBatch, type HarnessDisk } from './testing/raft-harness.ts';

/** Snapshot bytes per FetchSnapshot response. */
const CHUNK_BYTES = 16;
/** Seeds per cluster configuration. The simulator runs many more. */
const SEEDS = rounds(40);

interface ScheduledEvent {
  readonly atMs: number;
  readonly order: number;
  readonly run: () => void;
}

/** A cluster of Raft machines with faulty disks and a faulty network. Checks safety after every event. */
class Cluster {
  readonly #random: Random;
  readonly #isDynamic: boolean;
  readonly #initialVoterIds: readonly number[];
  readonly #nodes = new Map<number, HarnessNode>();
  readonly #crashedDisks = new Map<number, HarnessDisk>();
  readonly #blockedLinks = new Set<string>();
  readonly #leaders = new Map<number, number>();
  readonly #committed = new Map<number, string>();
  readonly #votes = new Map<string, number>();
  readonly #requests = new Map<number, { readonly from: HarnessNode; readonly correlationId: number }>();
  #scheduled: ScheduledEvent[] = [];
  #order = 0;
  #requestId = 0;
  #lastValue = 0;
  nowMs = 0;
  dropProbability = 0.1;

  constructor(seed: number, nodes: number, observers: number, isDynamic: boolean) {
    this.#random = new Random(seed, 4711);
    this.#isDynamic = isDynamic;
    this.#initialVoterIds = Array.from({ length: nodes }, (_, i) => i + 1);
    for (let id = 1; id <= nodes + observers; id++) {
      this.#crashedDisks.set(
        id,
        emptyDisk(isDynamic ? this.#initialVoterIds.map((voterId) => voterOf(voterId)) : null),
      );
      this.start(id);
    }
  }

  start(id: number): void {
    const disk = this.#crashedDisks.get(id);
    if (disk === undefined) return;
    this.#crashedDisks.delete(id);
    const overrides: Partial<RaftOptions> = {
      autoJoin: this.#isDynamic && id > this.#initialVoterIds.length && this.#random.chance(0.5),
      bootstrapServers: this.#initialVoterIds.flatMap((voterId) => endpointsOf(voterId)),
    };
    const configured = this.#isDynamic
      ? []
      : this.#initialVoterIds.map((voterId) => ({
          ...voterOf(voterId),
          voterDirectoryId: ZERO_UUID,
        }));
    const options = optionsOf(id, this.#random.fork(), { configured, overrides });
    const node = new HarnessNode(options, disk, this.nowMs, (source, effect) =>
      this.#onEffect(source, effect),
    );
    this.#nodes.set(id, node);
    this.#afterEvent(node);
  }

  crash(id: number): void {
    const node = this.#nodes.get(id);
    if (node === undefined) return;
    this.#nodes.delete(id);
    this.#crashedDisks.set(id, node.afterPowerLoss(this.#random));
  }

  /** Performs one random action: usually a tick or a message delivery, occasionally a fault. */
  step(): void {
    const random = this.#random;
    const ids = [...this.#nodes.keys(), ...this.#crashedDisks.keys()];
    const roll = random.below(1000);
    if (roll < 6) this.#injectCrash(ids);
    else if (roll < 14) this.start(random.pick(ids));
    else if (roll < 18) this.#blockedLinks.add(`${random.pick(ids)}-${random.pick(ids)}`);
    else if (roll < 24) this.#blockedLinks.clear();
    else if (roll < 100) this.#appendToRandomLeader();
    else if (roll < 104) this.#runOnNode(random.pick(ids), (node) => void node.snapshot());
    else if (roll < 106)
      this.#runOnNode(random.pick(ids), (node) => node.machine.resign(node.machine.epoch, this.nowMs));
    else if (roll < 112 && this.#isDynamic) this.#changeVoters(random.pick(ids));
    else this.#advance();
  }

  /**
   * Cuts power to a node. Prefers one with pending writes, and stalls its disk first so that its messages get
   * out.
   */
  #injectCrash(ids: readonly number[]): void {
    const random = this.#random;
    const busy = [...this.#nodes.values()].filter(({ hasDiskWork }) => hasDiskWork);
    if (busy.length === 0 || random.chance(0.3)) return this.crash(random.pick(ids));
    const node = random.pick(busy);
    node.stalledUntilMs = this.nowMs + random.below(60);
    return this.#schedule(random.below(60), () => {
      if (this.#nodes.get(node.nodeId) === node) this.crash(node.nodeId);
    });
  }

  /** Removes all faults and restarts crashed nodes. */
  heal(): void {
    this.#blockedLinks.clear();
    this.dropProbability = 0;
    for (const id of this.#crashedDisks.keys()) this.start(id);
  }

  runUntil(condition: () => boolean, maxSteps: number): boolean {
    for (let i = 0; i < maxSteps && !condition(); i++) this.#advance();
    return condition();
  }

  get leader(): HarnessNode | null {
    const leaders = [...this.#nodes.values()].filter(({ isLeader }) => isLeader);
    return (
      leaders.find(
        ({ machine }) => machine.epoch === Math.max(...leaders.map((node) => node.machine.epoch)),
      ) ?? null
    );
  }

  get nodes(): readonly HarnessNode[] {
    return [...this.#nodes.values()];
  }

  append(node: HarnessNode): void {
    node.append(this.#random.between(1, 3), `value ${++this.#lastValue} by ${node.nodeId}`);
    this.#afterEvent(node);
  }

  #appendToRandomLeader(): void {
    const leaders = [...this.#nodes.values()].filter(({ isLeader }) => isLeader);
    if (leaders.length > 0) this.append(this.#random.pick(leaders));
  }

  #changeVoters(id: number): void {
    const { leader } = this;
    if (leader === null) return;
    const isVoter = leader.machine.voters.get(id) !== null;
    if (isVoter && leader.machine.voters.size <= 2) return;
    const common = { clusterId: null, voterId: id, voterDirectoryId: directoryIdOf(id) };
    if (isVoter) this.#request(leader, ApiKey.REMOVE_RAFT_VOTER, common);
    else
      this.#request(leader, ApiKey.ADD_RAFT_VOTER, {
        ...common,
        timeoutMs: 1000,
        listeners: endpointsOf(id),
        ackWhenCommitted: true,
      });
  }

  #request(node: HarnessNode, apiKey: ServedApiKey, body: object): void {
    const requestId = ++this.#requestId;
    node.machine.onRequest(
      { requestId, apiKey, apiVersion: versionOf(apiKey), body: roundTrip(apiKey, 'request', body) },
      this.nowMs,
    );
    this.#afterEvent(node);
  }

  #advance(): void {
    const random = this.#random;
    const busy = [...this.#nodes.values()].filter(
      ({ hasDiskWork, stalledUntilMs }) => hasDiskWork && stalledUntilMs <= this.nowMs,
    );
    if (busy.length > 0 && random.chance(0.5)) {
      const node = random.pick(busy);
      node.nowMs = this.nowMs;
      node.runDiskOperation();
      return this.#afterEvent(node);
    }
    const deadlines = [...this.#nodes.values()].map(({ machine }) => machine.nextDeadlineMs);
    const [first] = this.#scheduled;
    const nextMs = Math.min(...deadlines, first?.atMs ?? Infinity);
    if (nextMs === Infinity) return;
    this.nowMs = Math.max(this.nowMs, nextMs);
    if (first !== undefined && first.atMs <= this.nowMs && random.chance(0.7)) {
      this.#scheduled.shift();
      return first.run();
    }
    const due = [...this.#nodes.values()].filter(({ machine }) => machine.nextDeadlineMs <= this.nowMs);
    if (due.length === 0) return;
    this.#runOnNode(random.pick(due).nodeId, (node) => node.machine.tick(this.nowMs));
  }

  #runOnNode(id: number, event: (node: HarnessNode) => void): void {
    const node = this.#nodes.get(id);
    if (node === undefined) return;
    node.nowMs = this.nowMs;
    event(node);
    this.#afterEvent(node);
  }

  #schedule(delayMs: number, run: () => void): void {
    this.#scheduled.push({ atMs: this.nowMs + delayMs, order: ++this.#order, run });
    this.#scheduled.sort((a, b) => a.atMs - b.atMs || a.order - b.order);
  }

  #deliver(from: number, to: number, run: () => void): void {
    const random = this.#random;
    if (this.#blockedLinks.has(`${from}-${to}`) || random.chance(this.dropProbability)) return;
    const delayMs = random.chance(0.05) ? random.between(0, 3000) : random.between(0, 20);
    this.#schedule(delayMs, run);
    // Occasionally deliver a duplicate.
    if (this.dropProbability > 0 && random.chance(0.03)) this.#schedule(random.between(0, 3000), run);
  }

  #onEffect(node: HarnessNode, effect: RaftEffect): void {
    if (effect.type === 'send') this.#send(node, effect);
    else if (effect.type === 'respond') this.#deliverResponse(node, effect);
    else if (effect.type === 'lead') {
      const other = this.#leaders.get(effect.epoch);
      assert.equal(other ?? node.nodeId, node.nodeId, `two leaders in epoch ${effect.epoch}`);
      this.#leaders.set(effect.epoch, node.nodeId);
    } else if (effect.type === 'fatal') assert.fail(effect.message);
  }

  #send(from: HarnessNode, effect: OutboundRequest): void {
    const to = Number(effect.destination.host.slice('node'.length));
    this.#deliver(from.nodeId, to, () => {
      const node = this.#nodes.get(to);
      if (node === undefined) return this.#failRequest(from, effect.correlationId);
      node.nowMs = this.nowMs;
      if (effect.apiKey === ApiKey.API_VERSIONS) {
        return this.#deliver(to, from.nodeId, () => {
          if (this.#nodes.get(from.nodeId) !== from) return;
          from.machine.onResponse(effect.correlationId, API_VERSIONS_RESPONSE, [], this.nowMs);
          this.#afterEvent(from);
        });
      }
      this.#requests.set(this.#requestId + 1, { from, correlationId: effect.correlationId });
      this.#request(node, effect.apiKey, effect.body);
    });
  }

  #failRequest(from: HarnessNode, correlationId: number): void {
    if (this.#nodes.get(from.nodeId) !== from) return;
    from.machine.onRequestFailed(correlationId, ErrorCode.NETWORK_EXCEPTION, this.nowMs);
    this.#afterEvent(from);
  }

  #deliverResponse(node: HarnessNode, effect: OutboundResponse): void {
    this.#checkVote(node, effect);
    const origin = this.#requests.get(effect.requestId);
    if (origin === undefined) return;
    const { from, correlationId } = origin;
    const batches =
      effect.records === null
        ? []
        : node.batchesFrom(effect.records.fromOffset, effect.records.endOffset, this.#random.between(1, 4));
    const body = this.#withSnapshotChunk(effect);
    const snapshot =
      node.disk.snapshots.find(({ id }) => id.endOffset === effect.snapshot?.id.endOffset) ?? null;
    this.#deliver(node.nodeId, from.nodeId, () => {
      if (this.#nodes.get(from.nodeId) !== from) return;
      from.nowMs = this.nowMs;
      from.fetchedBatches.set(correlationId, batches);
      if (snapshot !== null) from.fetchedSnapshot = snapshot;
      from.machine.onResponse(correlationId, roundTrip(effect.apiKey, 'response', body), batches, this.nowMs);
      this.#afterEvent(from);
      from.fetchedBatches.delete(correlationId);
    });
  }

  #withSnapshotChunk(effect: OutboundResponse): object {
    if (effect.apiKey !== ApiKey.FETCH_SNAPSHOT || effect.snapshot === null) return effect.body;
    const unalignedRecords = Buffer.alloc(Math.min(effect.snapshot.maxBytes, CHUNK_BYTES));
    return {
      ...effect.body,
      topics: effect.body.topics.map((topic) => ({
        ...topic,
        partitions: topic.partitions.map((partition) => ({ ...partition, unalignedRecords })),
      })),
    };
  }

  #checkVote(node: HarnessNode, effect: OutboundResponse): void {
    if (effect.apiKey !== ApiKey.VOTE) return;
    const partition = effect.body.topics[0]?.partitions[0];
    const vote = node.durable.election;
    if (partition?.voteGranted !== true || vote === null || vote.votedId < 0) return;
    const key = `node ${node.nodeId} in epoch ${vote.epoch}`;
    assert.equal(this.#votes.get(key) ?? vote.votedId, vote.votedId, `${key} voted twice`);
    this.#votes.set(key, vote.votedId);
  }

  #afterEvent(node: HarnessNode): void {
    node.nowMs = this.nowMs;
    node.executeEffects();
    node.machine.checkInvariants();
    // The log may still contain records that are waiting to be truncated.
    if (node.hasDiskWork) return;
    for (const batch of node.disk.batches) {
      if (batch.endOffset > node.machine.highWatermark) break;
      const text = describe(batch);
      const committed = this.#committed.get(batch.baseOffset);
      assert.equal(
        text,
        committed ?? text,
        `node ${node.nodeId} committed a different batch at offset ${batch.baseOffset}`,
      );
      this.#committed.set(batch.baseOffset, text);
    }
  }
}

function describe(batch: HarnessBatch): string {
  return `offsets ${batch.baseOffset}..${batch.endOffset} in epoch ${batch.epoch}: ${batch.value}`;
}

function run(seed: number, nodes: number, observers: number, isDynamic: boolean): void {
  const cluster = new Cluster(seed, nodes, observers, isDynamic);
  for (let i = 0; i < 1500; i++) cluster.step();
  cluster.heal();
  const hasLeader = (): boolean => cluster.leader !== null;
  assert.ok(
    cluster.runUntil(hasLeader, 20_000),
    `seed ${seed}: no leader was elected after the faults were removed`,
  );
  let targetOffset = Infinity;
  const isCommitted = (): boolean => {
    const { leader } = cluster;
    if (leader === null) return false;
    if (leader.machine.highWatermark < leader.machine.logEndOffset) return false;
    if (targetOffset === Infinity) {
      cluster.append(leader);
      targetOffset = leader.machine.logEndOffset;
    }
    return cluster.nodes.every(({ machine }) => machine.highWatermark >= targetOffset);
  };
  assert.ok(cluster.runUntil(isCommitted, 40_000), `seed ${seed}: not all nodes caught up`);
}

for (const [name, nodes, observers, isDynamic] of [
  ['three voters and an observer', 3, 1, false],
  ['five voters', 5, 0, false],
  ['one voter and an observer', 1, 1, false],
  ['three voters and two nodes that join and leave', 3, 2, true],
] as const) {
  test(`a cluster of ${name} stays consistent under network faults, crashes and lost writes, and converges afterward`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      try {
        run(seed, nodes, observers, isDynamic);
      } catch (error) {
        throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
      }
    }
  });
}
