/** DescribeLogDirs with tagged fields through which a broker reports the remote part of its replicas. */
import { bool, int32, int64, message, type MessageOf, string, structs } from '../schema.ts';
import { ClientTrafficRequest, ClientTrafficResponse } from './client-traffic.ts';

/** Kafka and earlier releases ignore it. */
const TIERING_TAG = 16_002;

export const TieredReplicasRequest = message(ClientTrafficRequest, () => ({
  ...ClientTrafficRequest.fields(),
  includeTiering: bool('2+', { tag: TIERING_TAG, default: false, ignorable: true }),
}));

export const TieredReplicasResponse = message(ClientTrafficResponse, () => ({
  ...ClientTrafficResponse.fields(),
  /** The tiered ones among the requested replicas. */
  tieredReplicas: structs(
    '2+',
    'TieredReplica',
    {
      topic: string('2+'),
      partition: int32('2+'),
      isLeader: bool('2+'),
      localStartOffset: int64('2+'),
      localBytes: int64('2+'),
      /** Both -1 until the broker has replayed the remote metadata. */
      remoteBytes: int64('2+'),
      uploadLagBytes: int64('2+'),
      /** Whether the replica is the subject of a finding. */
      hasProblem: bool('2+'),
    },
    { tag: TIERING_TAG, ignorable: true },
  ),
}));

export type TieredReplicasResponse = MessageOf<typeof TieredReplicasResponse>;
export type TieredReplica = TieredReplicasResponse['tieredReplicas'][number];
