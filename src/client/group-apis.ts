import {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
} from '../protocol/messages/consumer-group-describe.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../protocol/messages/delete-groups.ts';
import { DescribeGroupsRequest, DescribeGroupsResponse } from '../protocol/messages/describe-groups.ts';
import { FindCoordinatorRequest, FindCoordinatorResponse } from '../protocol/messages/find-coordinator.ts';
import { HeartbeatRequest, HeartbeatResponse } from '../protocol/messages/heartbeat.ts';
import { JoinGroupRequest, JoinGroupResponse } from '../protocol/messages/join-group.ts';
import { LeaveGroupRequest, LeaveGroupResponse } from '../protocol/messages/leave-group.ts';
import { ListGroupsRequest, ListGroupsResponse } from '../protocol/messages/list-groups.ts';
import { OffsetCommitRequest, OffsetCommitResponse } from '../protocol/messages/offset-commit.ts';
import { OffsetDeleteRequest, OffsetDeleteResponse } from '../protocol/messages/offset-delete.ts';
import { OffsetFetchRequest, OffsetFetchResponse } from '../protocol/messages/offset-fetch.ts';
import {
  StreamsGroupDescribeRequest,
  StreamsGroupDescribeResponse,
} from '../protocol/messages/streams-group-describe.ts';
import { SyncGroupRequest, SyncGroupResponse } from '../protocol/messages/sync-group.ts';
import { defineCall } from './apis.ts';

export const FIND_COORDINATOR = defineCall(FindCoordinatorRequest, FindCoordinatorResponse);
export const LIST_GROUPS = defineCall(ListGroupsRequest, ListGroupsResponse);
/** Describes classic groups only. */
export const DESCRIBE_GROUPS = defineCall(DescribeGroupsRequest, DescribeGroupsResponse);
/** Describes groups that use the KIP-848 consumer protocol. */
export const CONSUMER_GROUP_DESCRIBE = defineCall(
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
);
export const STREAMS_GROUP_DESCRIBE = defineCall(StreamsGroupDescribeRequest, StreamsGroupDescribeResponse);
export const DELETE_GROUPS = defineCall(DeleteGroupsRequest, DeleteGroupsResponse);
export const OFFSET_FETCH = defineCall(OffsetFetchRequest, OffsetFetchResponse);
export const OFFSET_COMMIT = defineCall(OffsetCommitRequest, OffsetCommitResponse);
export const OFFSET_DELETE = defineCall(OffsetDeleteRequest, OffsetDeleteResponse);
export const JOIN_GROUP = defineCall(JoinGroupRequest, JoinGroupResponse);
export const SYNC_GROUP = defineCall(SyncGroupRequest, SyncGroupResponse);
export const HEARTBEAT = defineCall(HeartbeatRequest, HeartbeatResponse);
export const LEAVE_GROUP = defineCall(LeaveGroupRequest, LeaveGroupResponse);
