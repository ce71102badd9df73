/** The schemas of the share group APIs, and of the other group APIs that tests apply to share groups. */
import * as alterShareGroupOffsets from '../../src/protocol/messages/alter-share-group-offsets.ts';
import * as consumerGroupDescribe from '../../src/protocol/messages/consumer-group-describe.ts';
import * as deleteGroups from '../../src/protocol/messages/delete-groups.ts';
import * as deleteShareGroupOffsets from '../../src/protocol/messages/delete-share-group-offsets.ts';
import * as deleteShareGroupState from '../../src/protocol/messages/delete-share-group-state.ts';
import * as describeGroups from '../../src/protocol/messages/describe-groups.ts';
import * as describeShareGroupOffsets from '../../src/protocol/messages/describe-share-group-offsets.ts';
import * as heartbeat from '../../src/protocol/messages/heartbeat.ts';
import * as initializeShareGroupState from '../../src/protocol/messages/initialize-share-group-state.ts';
import * as joinGroup from '../../src/protocol/messages/join-group.ts';
import * as leaveGroup from '../../src/protocol/messages/leave-group.ts';
import * as listGroups from '../../src/protocol/messages/list-groups.ts';
import * as offsetDelete from '../../src/protocol/messages/offset-delete.ts';
import * as readShareGroupState from '../../src/protocol/messages/read-share-group-state.ts';
import * as readShareGroupStateSummary from '../../src/protocol/messages/read-share-group-state-summary.ts';
import * as shareAcknowledge from '../../src/protocol/messages/share-acknowledge.ts';
import * as shareGroupDescribe from '../../src/protocol/messages/share-group-describe.ts';
import * as shareGroupHeartbeat from '../../src/protocol/messages/share-group-heartbeat.ts';
import * as streamsGroupDescribe from '../../src/protocol/messages/streams-group-describe.ts';
import * as syncGroup from '../../src/protocol/messages/sync-group.ts';
import * as writeShareGroupState from '../../src/protocol/messages/write-share-group-state.ts';

const api = <Q, R>(request: Q, response: R) => ({ request, response });

export const AlterShareGroupOffsets = api(
  alterShareGroupOffsets.AlterShareGroupOffsetsRequest,
  alterShareGroupOffsets.AlterShareGroupOffsetsResponse,
);
export const ConsumerGroupDescribe = api(
  consumerGroupDescribe.ConsumerGroupDescribeRequest,
  consumerGroupDescribe.ConsumerGroupDescribeResponse,
);
export const DeleteGroups = api(deleteGroups.DeleteGroupsRequest, deleteGroups.DeleteGroupsResponse);
export const DeleteShareGroupOffsets = api(
  deleteShareGroupOffsets.DeleteShareGroupOffsetsRequest,
  deleteShareGroupOffsets.DeleteShareGroupOffsetsResponse,
);
export const DeleteShareGroupState = api(
  deleteShareGroupState.DeleteShareGroupStateRequest,
  deleteShareGroupState.DeleteShareGroupStateResponse,
);
export const DescribeGroups = api(
  describeGroups.DescribeGroupsRequest,
  describeGroups.DescribeGroupsResponse,
);
export const DescribeShareGroupOffsets = api(
  describeShareGroupOffsets.DescribeShareGroupOffsetsRequest,
  describeShareGroupOffsets.DescribeShareGroupOffsetsResponse,
);
export const Heartbeat = api(heartbeat.HeartbeatRequest, heartbeat.HeartbeatResponse);
export const InitializeShareGroupState = api(
  initializeShareGroupState.InitializeShareGroupStateRequest,
  initializeShareGroupState.InitializeShareGroupStateResponse,
);
export const JoinGroup = api(joinGroup.JoinGroupRequest, joinGroup.JoinGroupResponse);
export const LeaveGroup = api(leaveGroup.LeaveGroupRequest, leaveGroup.LeaveGroupResponse);
export const ListGroups = api(listGroups.ListGroupsRequest, listGroups.ListGroupsResponse);
export const OffsetDelete = api(offsetDelete.OffsetDeleteRequest, offsetDelete.OffsetDeleteResponse);
export const ReadShareGroupState = api(
  readShareGroupState.ReadShareGroupStateRequest,
  readShareGroupState.ReadShareGroupStateResponse,
);
export const ReadShareGroupStateSummary = api(
  readShareGroupStateSummary.ReadShareGroupStateSummaryRequest,
  readShareGroupStateSummary.ReadShareGroupStateSummaryResponse,
);
export const ShareAcknowledge = api(
  shareAcknowledge.ShareAcknowledgeRequest,
  shareAcknowledge.ShareAcknowledgeResponse,
);
export const ShareGroupDescribe = api(
  shareGroupDescribe.ShareGroupDescribeRequest,
  shareGroupDescribe.ShareGroupDescribeResponse,
);
export const ShareGroupHeartbeat = api(
  shareGroupHeartbeat.ShareGroupHeartbeatRequest,
  shareGroupHeartbeat.ShareGroupHeartbeatResponse,
);
export const StreamsGroupDescribe = api(
  streamsGroupDescribe.StreamsGroupDescribeRequest,
  streamsGroupDescribe.StreamsGroupDescribeResponse,
);
export const SyncGroup = api(syncGroup.SyncGroupRequest, syncGroup.SyncGroupResponse);
export const WriteShareGroupState = api(
  writeShareGroupState.WriteShareGroupStateRequest,
  writeShareGroupState.WriteShareGroupStateResponse,
);
