import assert from 'node:assert/strict';
import { ErrorCode } from '../../../../base/errors.ts';
import { ZERO_UUID } from '../../../../base/uuid.ts';
import type { CoordinatorRecord } from '../../../runtime/coordinator-record.ts';
import { Rejection } from '../../modern/rejection.ts';
import { brokerConfigWith, GroupHarness, TEST_CONFIG } from '../../testing/group-harness.ts';
import { metadataOf } from '../../testing/metadata-fixtures.ts';
import { validateStreamsHeartbeat } from '../requests/heartbeat-validation.ts';
import type { StreamsHeartbeatResponse } from '../requests/streams-heartbeat.ts';
import { StreamsGroup } from '../streams-group.ts';
import { type HeartbeatFields, StreamThread } from './streams-fixtures.ts';

export const CLIENT = { clientId: 'client', clientHost: '10.0.0.1', apiVersion: 1 };
/** The topics of `countingTopology`, which has eight tasks with them. */
export const TOPICS = { input: 4, repartition: 4, changelog: 4 };

export function thread(memberId: string, identity: HeartbeatFields = {}): StreamThread {
  return new StreamThread('g', memberId, identity);
}

/** A shard with the streams group `g`, and no initial rebalance delay by default. */
export class StreamsHarness extends GroupHarness {
  /** The decoded log. */
  readonly records: CoordinatorRecord[] = [];

  constructor(settings: Parameters<typeof brokerConfigWith>[0] = {}, assignmentStepSize?: number) {
    super({
      broker: brokerConfigWith({ 'group.streams.initial.rebalance.delay.ms': 0, ...settings }),
      consumer: { ...TEST_CONFIG.consumer, assignmentStepSize },
    });
    this.metadata = metadataOf(TOPICS);
    this.onRecord = (record) => this.records.push(record);
  }

  get group(): StreamsGroup {
    const group = this.shard.coordinator.state.groups.get('g');
    assert.ok(group instanceof StreamsGroup);
    return group;
  }

  /** Sends a heartbeat without showing the response to the member. */
  send(member: StreamThread, fields: HeartbeatFields = {}): StreamsHeartbeatResponse | ErrorCode {
    const request = member.request(fields);
    const invalid = validateStreamsHeartbeat(request);
    if (invalid !== null) return invalid.errorCode;
    let result: StreamsHeartbeatResponse | ErrorCode = ErrorCode.REQUEST_TIMED_OUT;
    this.write(
      (shard) => shard.streamsHeartbeat(CLIENT, request),
      (errorCode, outcome) => {
        result = outcome === null || outcome instanceof Rejection ? errorCode : outcome.response;
      },
    );
    return result;
  }

  /** Sends a heartbeat that must succeed. */
  heartbeat(member: StreamThread, fields: HeartbeatFields = {}): StreamsHeartbeatResponse {
    const response = this.send(member, fields);
    assert.ok(typeof response === 'object', `heartbeat failed with error ${JSON.stringify(response)}`);
    member.accept(response);
    return response;
  }

  /** Sends heartbeats until the group is stable. */
  stabilize(...members: StreamThread[]): void {
    for (let round = 0; round < 5; round++) for (const member of members) this.heartbeat(member);
    assert.equal(this.group.stateName, 'Stable');
  }

  /** Commits an offset for `g` and returns the error. */
  commitOffset(memberId: string, epoch: number, name: string, partitionIndex: number): ErrorCode {
    const partitions = [
      { partitionIndex, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' },
    ];
    const request = {
      groupId: 'g',
      memberId,
      generationIdOrMemberEpoch: epoch,
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics: [{ name, topicId: ZERO_UUID, partitions }],
    };
    let result: ErrorCode = ErrorCode.REQUEST_TIMED_OUT;
    this.write(
      (shard) => shard.commitOffsets(request, 9),
      (errorCode) => (result = errorCode),
    );
    return result;
  }
}
