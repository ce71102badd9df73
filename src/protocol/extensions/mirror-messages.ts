/** Tagged fields that carry mirror requests to brokers, and mirror commands to the controller (ADR 70). */
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from '../messages/alter-replica-log-dirs.ts';
import { bytes, int16, message, type MessageOf, nested, string, type Versions } from '../schema.ts';
import { ReplicaLogsRequest, ReplicaLogsResponse } from './replica-logs.ts';
import { TieredReplicasRequest, TieredReplicasResponse } from './tiered-replicas.ts';

/** Kafka and earlier releases ignore it, so their responses have no result. */
const MIRROR_TAG = 16_003;

/** JSON, which can exceed the maximum length of a string. */
function payload(versions: Versions) {
  return bytes(versions, { tag: MIRROR_TAG, nullable: versions, default: null, ignorable: true });
}

function result(versions: Versions) {
  return nested(
    versions,
    'MirrorResult',
    {
      errorCode: int16(versions),
      errorMessage: string(versions, { nullable: versions }),
      /** One JSON value per line, so that a broker can process them in steps. */
      items: bytes(versions),
    },
    { tag: MIRROR_TAG, nullable: versions, default: null, ignorable: true },
  );
}

/** DescribeLogDirs, for the requests that change nothing. */
export const MirrorReadRequest = message(TieredReplicasRequest, () => ({
  ...TieredReplicasRequest.fields(),
  mirrorRequest: payload('2+'),
}));
export const MirrorReadResponse = message(TieredReplicasResponse, () => ({
  ...TieredReplicasResponse.fields(),
  mirrorResult: result('2+'),
}));

export const MirrorWriteRequest = message(AlterReplicaLogDirsRequest, () => ({
  ...AlterReplicaLogDirsRequest.fields(),
  mirrorRequest: payload('2+'),
}));
export const MirrorWriteResponse = message(AlterReplicaLogDirsResponse, () => ({
  ...AlterReplicaLogDirsResponse.fields(),
  mirrorResult: result('2+'),
}));

/** AssignReplicasToDirs, which only controllers serve, and only to nodes. */
export const MirrorCommandRequest = message(ReplicaLogsRequest, () => ({
  ...ReplicaLogsRequest.fields(),
  mirrorCommand: payload('0+'),
}));
export const MirrorCommandResponse = message(ReplicaLogsResponse, () => ({
  ...ReplicaLogsResponse.fields(),
  mirrorResult: result('0+'),
}));

export type MirrorResult = NonNullable<MessageOf<typeof MirrorReadResponse>['mirrorResult']>;
