import { defineCall } from '../../src/client/apis.ts';
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../src/protocol/messages/consumer-group-heartbeat.ts';
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from '../../src/protocol/messages/create-partitions.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../src/protocol/messages/delete-groups.ts';
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from '../../src/protocol/messages/find-coordinator.ts';
import { HeartbeatRequest, HeartbeatResponse } from '../../src/protocol/messages/heartbeat.ts';
import { JoinGroupRequest, JoinGroupResponse } from '../../src/protocol/messages/join-group.ts';
import { LeaveGroupRequest, LeaveGroupResponse } from '../../src/protocol/messages/leave-group.ts';
import { OffsetCommitRequest, OffsetCommitResponse } from '../../src/protocol/messages/offset-commit.ts';
import { OffsetDeleteRequest, OffsetDeleteResponse } from '../../src/protocol/messages/offset-delete.ts';
import { OffsetFetchRequest, OffsetFetchResponse } from '../../src/protocol/messages/offset-fetch.ts';
import { SyncGroupRequest, SyncGroupResponse } from '../../src/protocol/messages/sync-group.ts';

export const FIND_COORDINATOR = defineCall(FindCoordinatorRequest, FindCoordinatorResponse);
export const JOIN_GROUP = defineCall(JoinGroupRequest, JoinGroupResponse);
export const SYNC_GROUP = defineCall(SyncGroupRequest, SyncGroupResponse);
export const HEARTBEAT = defineCall(HeartbeatRequest, HeartbeatResponse);
export const LEAVE_GROUP = defineCall(LeaveGroupRequest, LeaveGroupResponse);
export const OFFSET_COMMIT = defineCall(OffsetCommitRequest, OffsetCommitResponse);
export const OFFSET_FETCH = defineCall(OffsetFetchRequest, OffsetFetchResponse);
export const OFFSET_DELETE = defineCall(OffsetDeleteRequest, OffsetDeleteResponse);
export const DELETE_GROUPS = defineCall(DeleteGroupsRequest, DeleteGroupsResponse);
export const CREATE_PARTITIONS = defineCall(CreatePartitionsRequest, CreatePartitionsResponse);
export const CONSUMER_GROUP_HEARTBEAT = defineCall(
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
);
