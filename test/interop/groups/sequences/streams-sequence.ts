import { ErrorCode } from '../../../../src/base/errors.ts';
import type { Random } from '../../../../src/base/random.ts';
import {
  type HeartbeatFields,
  internalTopic,
  StreamThread,
  topologyOf,
} from '../../../../src/coordinator/group/streams/testing/streams-fixtures.ts';
import type { StreamsGroupDescribeResponse } from '../../../../src/protocol/messages/streams-group-describe.ts';
import type { StreamsGroupHeartbeatResponse } from '../../../../src/protocol/messages/streams-group-heartbeat.ts';
import { STREAMS_DESCRIBE, STREAMS_HEARTBEAT } from '../../../harness/tables/streams-group-table.ts';
import type { GroupPair } from './group-pair.ts';
import { commonStep, drawEpoch, type Sequence } from './sequence.ts';

const TOPOLOGY = topologyOf({ sourceTopics: ['d'], stateChangelogTopics: [internalTopic('changelog')] });

/** Two stream threads with one task and its standby. With more, the assignors break ties differently. */
export class StreamsSequence implements Sequence {
  readonly #pair: GroupPair;
  readonly #random: Random;
  readonly #threads: StreamThread[] = [];
  #members: StreamsGroupDescribeResponse['groups'][number]['members'] = [];

  constructor(pair: GroupPair, random: Random) {
    this.#pair = pair;
    this.#random = random;
  }

  async describe(): Promise<void> {
    const { groups } = await this.#pair.request<StreamsGroupDescribeResponse>('StreamsGroupDescribe', {
      call: STREAMS_DESCRIBE,
      version: 1,
      body: { groupIds: [this.#pair.groupId] },
      // Kafka omits the partition counts of internal topics until a later heartbeat.
      normalize: (response) => ({
        groups: (response['groups'] as object[]).map((group) => ({ ...group, topology: null })),
      }),
    });
    this.#members = groups[0]?.members ?? [];
  }

  async step(): Promise<void> {
    const random = this.#random;
    const slot = random.pick(['a', 'b']);
    const history = this.#threads.filter(({ memberId }) => memberId.startsWith(slot));
    const member = this.#members.find(({ memberId }) => memberId.startsWith(slot));
    const current = history.find(({ memberId }) => memberId === member?.memberId);
    const thread = history.length > 0 && random.chance(0.1) ? random.pick(history) : current;
    if (thread === undefined) {
      // A task without an owner could go to either member.
      const hasOwner = this.#members.every(({ assignment }) => assignment.activeTasks.length > 0);
      return await (hasOwner ? this.#start(slot, random.chance(0.5) ? slot : null) : this.step());
    }
    const { memberId, memberEpoch: epoch } = thread;
    const instanceId = thread.identity.instanceId ?? null;
    if (thread === current && instanceId !== null && random.chance(epoch === 0 ? 0.6 : 0.1))
      return await this.#start(slot, slot);
    if (random.chance(0.2)) return await commonStep(this.#pair, random, { memberId, instanceId, epoch });
    if (random.chance(0.2)) return await this.#heartbeat(thread, { memberEpoch: random.pick([-1, -2]) });
    if (thread === current && random.chance(0.1)) return await this.#heartbeat(thread, { memberEpoch: 0 });
    const offsets = [{ subtopologyId: '0', partition: 0, offset: BigInt(random.below(100)) }];
    return await this.#heartbeat(thread, {
      memberEpoch: drawEpoch(random, epoch),
      ...random.pick<HeartbeatFields>([
        {},
        { activeTasks: null, standbyTasks: null, warmupTasks: null },
        { rackId: random.pick(['east', 'west']) },
        { clientTags: [{ key: 'zone', value: random.pick(['1', '2']) }] },
        { rebalanceTimeoutMs: random.pick([300_000, 400_000]) },
        { taskOffsets: offsets },
        { taskEndOffsets: offsets },
      ]),
    });
  }

  async #start(slot: string, instanceId: string | null): Promise<void> {
    const identity = { instanceId, topology: TOPOLOGY, processId: this.#random.pick(['p', 'q']) };
    const thread = new StreamThread(this.#pair.groupId, `${slot}${this.#threads.length}`, identity);
    this.#threads.push(thread);
    await this.#heartbeat(thread, {});
  }

  async #heartbeat(thread: StreamThread, fields: HeartbeatFields): Promise<void> {
    const response = await this.#pair.request<StreamsGroupHeartbeatResponse>('StreamsGroupHeartbeat', {
      call: STREAMS_HEARTBEAT,
      version: this.#random.below(2),
      body: { ...thread.request(fields) },
    });
    if (response.errorCode === ErrorCode.NONE) thread.accept(response);
  }
}
