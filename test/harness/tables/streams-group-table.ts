import assert from 'node:assert/strict';
import { ErrorCode, errorName } from '../../../src/base/errors.ts';
import { defineCall } from '../../../src/client/apis.ts';
import { OFFSET_COMMIT } from '../../../src/client/group-apis.ts';
import {
  countingTopology,
  type HeartbeatFields,
  StreamThread,
} from '../../../src/coordinator/group/streams/testing/streams-fixtures.ts';
import {
  StreamsGroupDescribeRequest,
  StreamsGroupDescribeResponse,
} from '../../../src/protocol/messages/streams-group-describe.ts';
import {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '../../../src/protocol/messages/streams-group-heartbeat.ts';
import { RawConnection } from '../clients/raw-connection.ts';
import { type AnyCall, type Fields, TableMember } from './table-member.ts';

export const STREAMS_HEARTBEAT = defineCall(StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse);
export const STREAMS_DESCRIBE = defineCall(StreamsGroupDescribeRequest, StreamsGroupDescribeResponse);

/** Twelve partitions divide evenly among one to four members. */
export const STREAMS_TABLE_TOPICS = { input: 12, repartition: 12, changelog: 12, other: 3 } as const;

export const STREAMS_TABLE_SETTINGS = {
  'offsets.topic.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
  'group.streams.initial.rebalance.delay.ms': '0',
  'group.streams.assignment.interval.ms': '0',
  'group.streams.max.size': '4',
  'group.streams.num.standby.replicas': '1',
  'group.streams.rack.aware.assignment.tags': 'zone',
  // Sessions must not expire during a case.
  'group.streams.session.timeout.ms': '600000',
  'group.streams.max.session.timeout.ms': '600000',
} as const;

/**
 * The group's state when the request arrives. A has an endpoint, and S is static.
 *
 * - none: the group does not exist
 * - simple: a standalone consumer has committed offsets under the group ID
 * - Empty: A joined and left
 * - NotReady: A's topology has a source topic that does not exist
 * - alone: A is the only member, and has topology epoch 1
 * - revoking: S has joined A, and A has yet to confirm its revocation
 * - Stable: A and S own their target assignments
 * - away: S has left temporarily
 * - Assigning: S has left for good, and A has not sent a heartbeat since
 * - full: the group has its maximum size
 */
export const STREAMS_TABLE_STATES = [
  'none',
  'simple',
  'Empty',
  'NotReady',
  'alone',
  'revoking',
  'Stable',
  'away',
  'Assigning',
  'full',
] as const;
export type StreamsTableState = (typeof STREAMS_TABLE_STATES)[number];

const IDENTITIES: Readonly<Record<string, HeartbeatFields>> = {
  A: { userEndpoint: { host: 'a', port: 1 }, clientTags: [{ key: 'zone', value: 'z' }] },
  S: { instanceId: 's', rackId: 'r' },
};
const MAX_ROUNDS = 10;

function byMemberId(a: Fields, b: Fields): number {
  return String(a['memberId']).localeCompare(String(b['memberId']));
}

/** A streams group whose members share one connection. */
export class StreamsTableGroup {
  readonly groupId: string;
  readonly #threads = new Map<string, StreamThread>();
  #connection: TableMember | null = null;

  constructor(groupId: string) {
    this.groupId = groupId;
  }

  async connect(port: number): Promise<void> {
    this.close();
    this.#connection = new TableMember('streams', null, await RawConnection.open(port));
  }

  close(): void {
    this.#connection?.close();
  }

  request(call: AnyCall, version: number, body: Fields): Promise<Fields> {
    return (this.#connection ?? assert.fail('not connected')).request(call, version, body);
  }

  thread(name: string): StreamThread {
    const thread = this.#threads.get(name) ?? new StreamThread(this.groupId, name, IDENTITIES[name]);
    this.#threads.set(name, thread);
    return thread;
  }

  /** Sends a heartbeat that must succeed, and applies the response. */
  async heartbeat(name: string, fields: HeartbeatFields = {}): Promise<void> {
    const thread = this.thread(name);
    const response = (await this.request(
      STREAMS_HEARTBEAT,
      1,
      thread.request(fields),
    )) as StreamsGroupHeartbeatResponse;
    assert.equal(response.errorCode, ErrorCode.NONE, `${this.groupId}, ${name}: ${response.errorMessage}`);
    thread.accept(response);
  }

  async stabilize(names: readonly string[]): Promise<void> {
    for (let round = 0; round < MAX_ROUNDS; round++) {
      for (const name of names) await this.heartbeat(name);
      if ((await this.describe()).groupState === 'Stable') return;
    }
    assert.fail(`${this.groupId} did not become stable`);
  }

  async driveTo(state: StreamsTableState): Promise<void> {
    if (state === 'none') return;
    if (state === 'simple') {
      await this.request(OFFSET_COMMIT, 9, this.commitBody('', -1));
      return;
    }
    const topology = { ...countingTopology(), epoch: state === 'alone' ? 1 : 0 };
    if (state === 'NotReady') topology.subtopologies[0]?.sourceTopics.push('missing');
    // Kafka fails a heartbeat with an endpoint while a source topic is missing.
    await this.heartbeat('A', state === 'NotReady' ? { topology, userEndpoint: null } : { topology });
    // Kafka describes the partition counts of internal topics only from the second heartbeat on.
    await this.heartbeat('A');
    if (state === 'Empty') await this.heartbeat('A', { memberEpoch: -1 });
    if (state === 'Empty' || state === 'NotReady' || state === 'alone') return;
    await this.heartbeat('S');
    if (state === 'revoking') return await this.heartbeat('A');
    await this.stabilize(['A', 'S']);
    if (state === 'away' || state === 'Assigning')
      await this.heartbeat('S', { memberEpoch: state === 'away' ? -2 : -1 });
    // A second thread in each process.
    if (state === 'full')
      for (const name of ['A', 'S']) await this.heartbeat(`${name}2`, { processId: `process ${name}` });
  }

  commitBody(memberId: string, epoch: number, name = 'input', partitionIndex = 0): Fields {
    const topics = [{ name, partitions: [{ partitionIndex, committedOffset: 7, committedMetadata: '' }] }];
    return { groupId: this.groupId, generationIdOrMemberEpoch: epoch, memberId, topics };
  }

  async describe(): Promise<StreamsGroupDescribeResponse['groups'][number]> {
    const body = { groupIds: [this.groupId], includeAuthorizedOperations: false };
    const { groups } = (await this.request(STREAMS_DESCRIBE, 1, body)) as StreamsGroupDescribeResponse;
    const group = groups[0] ?? assert.fail('no group was described');
    return { ...group, members: group.members.toSorted(byMemberId) };
  }

  /**
   * Formats a response for comparison. Lists of tasks and partitions are replaced with their size, because
   * ties in the assignor are broken by the iteration order of Java's hash maps.
   */
  normalize(response: Fields): string {
    const text = JSON.stringify(response, (key, value: unknown) => {
      if (key === 'errorCode') return errorName(value as number);
      if (typeof value === 'bigint') return Number(value);
      if (key === 'members') return (value as Fields[]).toSorted(byMemberId);
      if (!/^(active|standby|warmup)(Tasks|Partitions)$/.test(key) || value === null) return value;
      return (value as { partitions: number[] }[]).flatMap(({ partitions }) => partitions).length;
    });
    return text.replaceAll(this.groupId, 'g');
  }
}
