/** DescribeCluster with tagged fields that tell which brokers share a machine (ADR 64). */
import { DescribeClusterRequest, DescribeClusterResponse } from '../messages/describe-cluster.ts';
import { bool, int32, message, structs } from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka and earlier releases ignore it. */
const WORKERS_TAG = 16_000;

export const ClusterWorkersRequest = message(DescribeClusterRequest, () => ({
  ...DescribeClusterRequest.fields(),
  includeWorkers: bool('0+', { tag: WORKERS_TAG, default: false }),
}));

export const ClusterWorkersResponse = message(DescribeClusterResponse, () => ({
  ...DescribeClusterResponse.fields(),
  /** One entry for every registered broker, so it is empty only if the responder does not know machines. */
  workers: structs(
    '0+',
    'Worker',
    { brokerId: int32('0+'), machineId: int32('0+'), workerIndex: int32('0+') },
    { tag: WORKERS_TAG },
  ),
}));
