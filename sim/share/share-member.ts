import { ErrorCode } from '../../src/base/errors.ts';
import { defineCall, METADATA } from '../../src/client/apis.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { PeerConnections } from '../../src/client/connection/peer-connections.ts';
import {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../../src/protocol/messages/share-group-heartbeat.ts';
import type { ClientHost } from '../replication/client-host.ts';
import { RequestFailedError, RetryingClient } from '../transactions/retrying-client.ts';
import { LeaderLink, type LinkOwner, NO_VERDICTS, type ShareContext, type Verdicts } from './leader-link.ts';
import type { Verdict } from './share-events.ts';
import { GROUP, QUEUE, type ShareMemberPlan } from './share-scenario.ts';

const HEARTBEAT = defineCall(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse);
const LEAVE_EPOCH = -1;
const RETRY_MS = 100;
/** Fraction of records at which a failing application changes its verdict. */
const VERDICT_CHANGE_SHARE = 0.2;
const DRAINING = {
  maxRecords: 500,
  maxBytes: 1_048_576,
  workMs: 1,
  failureShare: 0,
  renewShare: 0,
  stallShare: 0,
};

/** One process of an application in a share group. A restart creates a new member. */
export class ShareMember implements LinkOwner {
  readonly memberId: string;
  readonly host: ClientHost;
  plan: ShareMemberPlan;
  readonly context: ShareContext;
  readonly connections: PeerConnections;
  readonly #client: RetryingClient;
  readonly #cluster: Cluster;
  readonly #links = new Map<number, LeaderLink>();
  readonly #consuming = new Set<LeaderLink>();
  #assigned: readonly number[] = [];
  #isRefreshing = false;
  #state: 'running' | 'leaving' | 'stopped' = 'running';

  constructor(memberId: string, plan: ShareMemberPlan, host: ClientHost, context: ShareContext) {
    this.memberId = memberId;
    this.plan = plan;
    this.host = host;
    this.context = context;
    this.connections = new PeerConnections({ ...host.ports, ...host.options });
    this.#client = new RetryingClient(host);
    this.#cluster = new Cluster(host.ports, host.options);
    this.#heartbeatUntilStopped().catch((error: Error) => host.world.fail(error));
  }

  /** From now on, accepts every record without delay. */
  drain(): void {
    this.plan = { ...this.plan, ...DRAINING };
  }

  /** Closes the sessions and leaves the group. */
  leave(): void {
    this.#state = 'leaving';
    this.#assigned = [];
  }

  kill(): void {
    this.#state = 'stopped';
    this.#assigned = [];
    this.#client.close();
    this.#cluster.close();
    this.connections.close();
  }

  disconnect(): void {
    for (const { address } of this.#consuming) this.connections.disconnect(address);
  }

  async #heartbeatUntilStopped(): Promise<void> {
    let epoch = 0;
    let sendsAllFields = true;
    while (this.#state === 'running' || (this.#state === 'leaving' && this.#consuming.size > 0)) {
      const outcome = await this.#heartbeat(epoch, sendsAllFields);
      sendsAllFields = outcome instanceof RequestFailedError || this.#state !== 'running';
      if (outcome instanceof RequestFailedError) {
        // The non-retriable errors mean that the member must rejoin.
        if (outcome.errorCode !== null) [epoch, this.#assigned] = [0, []];
      } else if (this.#state === 'running') {
        epoch = outcome.memberEpoch;
        this.#assigned =
          outcome.assignment?.topicPartitions.flatMap(({ partitions }) => partitions) ?? this.#assigned;
      }
      if (this.#partitionsOn(-1).length > 0 || this.host.random.chance(this.plan.refreshShare))
        this.#refresh();
      this.#startConsuming();
      await this.#client.sleep(
        outcome instanceof RequestFailedError ? RETRY_MS : outcome.heartbeatIntervalMs,
      );
    }
    if (this.#state === 'leaving' && epoch > 0) await this.#heartbeat(LEAVE_EPOCH, false);
    this.kill();
  }

  async #heartbeat(
    memberEpoch: number,
    sendsAllFields: boolean,
  ): Promise<ShareGroupHeartbeatResponse | RequestFailedError> {
    const { memberId: member } = this;
    try {
      return await this.#client.send({
        destination: { kind: 'group', key: GROUP },
        call: HEARTBEAT,
        request: {
          groupId: GROUP,
          memberId: member,
          memberEpoch,
          subscribedTopicNames: sendsAllFields ? [QUEUE] : null,
        },
        maxVersion: 1,
        retryTimeoutMs: 0,
        errorCodeOf: ({ errorCode }) => {
          if (errorCode !== ErrorCode.NONE)
            this.host.world.emit({ kind: 'share-error', member, source: 'heartbeat', errorCode });
          return errorCode;
        },
      });
    } catch (error) {
      if (error instanceof RequestFailedError) return error;
      throw error;
    }
  }

  #refresh(): void {
    if (this.#isRefreshing) return;
    this.#isRefreshing = true;
    // `Cluster.refresh` would keep using one connection, which may lead to a stale broker.
    const { metadata } = this.#cluster;
    const target = metadata.brokers.size === 0 ? 'any' : this.host.random.pick([...metadata.brokers.keys()]);
    const request = () => ({ topics: [{ name: QUEUE }], allowAutoTopicCreation: false });
    this.#cluster.send(target, METADATA, request, {}, (outcome) => {
      if (!(outcome instanceof ClientError)) metadata.apply(outcome);
      this.#isRefreshing = false;
      this.#startConsuming();
    });
  }

  #partitionsOn(broker: number): number[] {
    return this.#assigned.filter((partition) => this.#cluster.metadata.leader(QUEUE, partition) === broker);
  }

  #startConsuming(): void {
    for (const partition of this.#assigned) {
      const broker = this.#cluster.metadata.leader(QUEUE, partition);
      if (broker < 0) continue;
      const link = this.#links.get(broker) ?? new LeaderLink(this, broker);
      this.#links.set(broker, link);
      if (this.#consuming.has(link)) continue;
      this.#consuming.add(link);
      this.#consume(link, broker).then(
        () => this.#consuming.delete(link),
        (error: Error) => this.host.world.fail(error),
      );
    }
  }

  async #consume(link: LeaderLink, broker: number): Promise<void> {
    let pending = NO_VERDICTS;
    while (this.#partitionsOn(broker).length > 0) {
      const acquired = await link.fetch(this.#partitionsOn(broker), link.hasSession ? pending : NO_VERDICTS);
      if (link.hasFailed) this.#refresh();
      if (link.hasFailed && acquired.size === 0) await this.#client.sleep(RETRY_MS);
      pending = acquired.size === 0 ? NO_VERDICTS : await this.#process(link, acquired);
      if (
        pending.size === 0 ||
        this.#state === 'stopped' ||
        this.host.random.chance(this.plan.piggybackShare)
      )
        continue;
      await link.acknowledge(pending, 'settle');
      pending = NO_VERDICTS;
    }
    if (this.#state !== 'stopped') await link.acknowledge(pending, 'close');
  }

  async #process(link: LeaderLink, acquired: ReadonlyMap<number, readonly number[]>): Promise<Verdicts> {
    const { random } = this.host;
    const { workMs, renewShare, stallShare, failureShare } = this.plan;
    const { lockMs } = this.context;
    const decide = (next: () => Verdict): Verdicts =>
      new Map(
        [...acquired].map(([index, offsets]) => [index, new Map(offsets.map((offset) => [offset, next()]))]),
      );
    await this.#client.sleep(random.chance(stallShare) ? lockMs : workMs);
    if (random.chance(renewShare)) {
      await this.#client.sleep(lockMs / 3);
      if (this.#state !== 'stopped')
        await link.acknowledge(
          decide(() => 'renew'),
          'renew',
        );
      await this.#client.sleep(lockMs / 2);
    }
    if (!random.chance(failureShare)) return decide(() => 'accept');
    const draw = (): Verdict => random.pick(['accept', 'release', 'release', 'reject'] as const);
    let verdict = draw();
    return decide(() => (verdict = random.chance(VERDICT_CHANGE_SHARE) ? draw() : verdict));
  }
}
