/** Tagged fields for disk reports, throttled reassignments and the balancer's status (ADR 71). */
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '../messages/alter-partition-reassignments.ts';
import { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from '../messages/broker-heartbeat.ts';
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '../messages/list-partition-reassignments.ts';
import { bool, bytes, int32, int64, message, type MessageOf, nested, structs, uuid } from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka and earlier releases ignore them. */
const BALANCER_TAG = 16_000;
const CHECK_TAG = 16_001;
const SETTLED_TAG = 16_002;

export const MAX_REPORTED_REPLICAS = 4096;

export const DiskHeartbeatRequest = message(BrokerHeartbeatRequest, () => ({
  ...BrokerHeartbeatRequest.fields(),
  diskReport: nested(
    '0+',
    'DiskReport',
    {
      /** One for each log directory that accepts replicas. */
      volumes: structs('0+', 'Volume', { totalBytes: int64('0+'), usableBytes: int64('0+') }),
      /** The largest replicas. */
      replicas: structs('0+', 'ReplicaSize', {
        topicId: uuid('0+'),
        partition: int32('0+'),
        sizeBytes: int64('0+'),
      }),
      unlistedCount: int32('0+'),
      unlistedBytes: int64('0+'),
    },
    { tag: BALANCER_TAG, nullable: '0+', default: null, ignorable: true },
  ),
}));
export type DiskReport = NonNullable<MessageOf<typeof DiskHeartbeatRequest>['diskReport']>;

export const DiskHeartbeatResponse = message(BrokerHeartbeatResponse, () => ({
  ...BrokerHeartbeatResponse.fields(),
  wantsDiskReport: bool('0+', { tag: BALANCER_TAG, default: false }),
}));

/** Selects the balancer's rate, which leaves an operator's throttles in place. */
export const BALANCER_THROTTLE = -1;

export const ThrottledReassignmentsRequest = message(AlterPartitionReassignmentsRequest, () => ({
  ...AlterPartitionReassignmentsRequest.fields(),
  /** If positive or `BALANCER_THROTTLE`, the controller throttles these reassignments until they end. */
  throttleBytesPerSecond: int64('0+', { tag: BALANCER_TAG, default: 0 }),
}));

export const ThrottledReassignmentsResponse = message(AlterPartitionReassignmentsResponse, () => ({
  ...AlterPartitionReassignmentsResponse.fields(),
  acceptedThrottle: bool('0+', { tag: BALANCER_TAG, default: false }),
}));

export const BalancerStatusRequest = message(ListPartitionReassignmentsRequest, () => ({
  ...ListPartitionReassignmentsRequest.fields(),
  includeBalancer: bool('0+', { tag: BALANCER_TAG, default: false }),
  /** Starts a check of the placement, unless the last one is recent. */
  checkPlacement: bool('0+', { tag: CHECK_TAG, default: false }),
  /** Also lists the named partitions that are not being reassigned. */
  includeSettled: bool('0+', { tag: SETTLED_TAG, default: false }),
}));

export const BalancerStatusResponse = message(ListPartitionReassignmentsResponse, () => ({
  ...ListPartitionReassignmentsResponse.fields(),
  /** A `BalancerStatus` as JSON. */
  balancer: bytes('0+', { tag: BALANCER_TAG, nullable: '0+', default: null }),
}));
