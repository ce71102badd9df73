import {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from '../protocol/messages/alter-share-group-offsets.ts';
import {
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
} from '../protocol/messages/delete-share-group-offsets.ts';
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from '../protocol/messages/describe-share-group-offsets.ts';
import { ShareAcknowledgeRequest, ShareAcknowledgeResponse } from '../protocol/messages/share-acknowledge.ts';
import { ShareFetchRequest, ShareFetchResponse } from '../protocol/messages/share-fetch.ts';
import {
  ShareGroupDescribeRequest,
  ShareGroupDescribeResponse,
} from '../protocol/messages/share-group-describe.ts';
import {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../protocol/messages/share-group-heartbeat.ts';
import { defineCall } from './apis.ts';

export const SHARE_GROUP_HEARTBEAT = defineCall(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse);
/** The records in the response are views into the frame. */
export const SHARE_FETCH = defineCall(ShareFetchRequest, ShareFetchResponse, { retainsFrame: true });
export const SHARE_ACKNOWLEDGE = defineCall(ShareAcknowledgeRequest, ShareAcknowledgeResponse);
export const SHARE_GROUP_DESCRIBE = defineCall(ShareGroupDescribeRequest, ShareGroupDescribeResponse);
export const DESCRIBE_SHARE_GROUP_OFFSETS = defineCall(
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
);
export const ALTER_SHARE_GROUP_OFFSETS = defineCall(
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
);
export const DELETE_SHARE_GROUP_OFFSETS = defineCall(
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
);
