import { ErrorCode } from '../../../../src/base/errors.ts';
import type { Random } from '../../../../src/base/random.ts';
import { SHARE_GROUP_DESCRIBE, SHARE_GROUP_HEARTBEAT } from '../../../../src/client/share-apis.ts';
import type { ShareGroupHeartbeatResponse } from '../../../../src/protocol/messages/share-group-heartbeat.ts';
import type { GroupPair } from './group-pair.ts';
import { commonStep, drawEpoch, type Sequence } from './sequence.ts';

/**
 * The membership of a share group. Its topics do not exist, because the asynchronous initialization of share
 * partitions would make the epochs depend on timing.
 */
export class ShareSequence implements Sequence {
  readonly #pair: GroupPair;
  readonly #random: Random;
  readonly #epochs = new Map<string, number>();

  constructor(pair: GroupPair, random: Random) {
    this.#pair = pair;
    this.#random = random;
  }

  async describe(): Promise<void> {
    await this.#pair.request('ShareGroupDescribe', {
      call: SHARE_GROUP_DESCRIBE,
      version: 1,
      body: { groupIds: [this.#pair.groupId] },
    });
  }

  async step(): Promise<void> {
    const random = this.#random;
    const memberId = random.pick(['a', 'b', 'c']);
    const epoch = this.#epochs.get(memberId) ?? -1;
    if (random.chance(0.2))
      return await commonStep(this.#pair, random, { memberId, instanceId: null, epoch });
    let memberEpoch = random.chance(0.3) ? -1 : drawEpoch(random, epoch);
    if (random.chance(epoch < 0 ? 0.7 : 0.1)) memberEpoch = 0;
    const body = {
      groupId: this.#pair.groupId,
      memberId,
      memberEpoch,
      rackId: random.pick([null, null, 'east', 'west']),
      subscribedTopicNames: random.pick([null, [], ['x'], ['x'], ['x'], ['x', 'y']]),
    };
    const response = await this.#pair.request<ShareGroupHeartbeatResponse>('ShareGroupHeartbeat', {
      call: SHARE_GROUP_HEARTBEAT,
      version: 1,
      body,
      // Unlike Kafka, Odradek resends the assignment to a member that has missed a response.
      normalize: (fields) =>
        memberEpoch > 0 && memberEpoch < epoch ? { ...fields, assignment: null } : fields,
    });
    if (response.errorCode === ErrorCode.NONE) this.#epochs.set(memberId, response.memberEpoch);
  }
}
