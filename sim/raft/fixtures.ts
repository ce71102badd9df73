/** Node identities, options and message round trips shared by the Raft simulator and the Raft tests. */
import { ErrorCode } from '../../src/base/errors.ts';
import type { Random } from '../../src/base/random.ts';
import { type Uuid, uuidFromBytes } from '../../src/base/uuid.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { AddRaftVoterRequest, AddRaftVoterResponse } from '../../src/protocol/messages/add-raft-voter.ts';
import {
  BeginQuorumEpochRequest,
  BeginQuorumEpochResponse,
} from '../../src/protocol/messages/begin-quorum-epoch.ts';
import {
  DescribeQuorumRequest,
  DescribeQuorumResponse,
} from '../../src/protocol/messages/describe-quorum.ts';
import {
  EndQuorumEpochRequest,
  EndQuorumEpochResponse,
} from '../../src/protocol/messages/end-quorum-epoch.ts';
import { FetchSnapshotRequest, FetchSnapshotResponse } from '../../src/protocol/messages/fetch-snapshot.ts';
import { FetchRequest, FetchResponse } from '../../src/protocol/messages/fetch.ts';
import {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from '../../src/protocol/messages/remove-raft-voter.ts';
import {
  UpdateRaftVoterRequest,
  UpdateRaftVoterResponse,
} from '../../src/protocol/messages/update-raft-voter.ts';
import { VoteRequest, VoteResponse } from '../../src/protocol/messages/vote.ts';
import type { MessageSpec } from '../../src/protocol/schema.ts';
import type { RaftApis, RaftOptions, ServedApiKey } from '../../src/raft/raft-api.ts';
import type { RaftTimeouts } from '../../src/raft/timeouts.ts';
import { VoterSet, type Endpoint, type Voter } from '../../src/raft/voter-set.ts';

export const CLUSTER_ID = 'raft-harness-cluster';
/** The defaults of the `controller.quorum.*` settings. */
export const TIMEOUTS: RaftTimeouts = {
  electionTimeoutMs: 1000,
  electionBackoffMaxMs: 1000,
  fetchTimeoutMs: 2000,
  requestTimeoutMs: 2000,
  retryBackoffMs: 20,
};

/** The request spec, response spec and latest version of each API. */
const APIS: Readonly<Record<ServedApiKey, readonly [MessageSpec, MessageSpec, number]>> = {
  [ApiKey.FETCH]: [FetchRequest, FetchResponse, 18],
  [ApiKey.VOTE]: [VoteRequest, VoteResponse, 2],
  [ApiKey.BEGIN_QUORUM_EPOCH]: [BeginQuorumEpochRequest, BeginQuorumEpochResponse, 1],
  [ApiKey.END_QUORUM_EPOCH]: [EndQuorumEpochRequest, EndQuorumEpochResponse, 1],
  [ApiKey.DESCRIBE_QUORUM]: [DescribeQuorumRequest, DescribeQuorumResponse, 2],
  [ApiKey.FETCH_SNAPSHOT]: [FetchSnapshotRequest, FetchSnapshotResponse, 1],
  [ApiKey.ADD_RAFT_VOTER]: [AddRaftVoterRequest, AddRaftVoterResponse, 1],
  [ApiKey.REMOVE_RAFT_VOTER]: [RemoveRaftVoterRequest, RemoveRaftVoterResponse, 0],
  [ApiKey.UPDATE_RAFT_VOTER]: [UpdateRaftVoterRequest, UpdateRaftVoterResponse, 0],
};

/** Encodes and decodes a message body, as sending it over the network would. */
export function roundTrip<K extends ServedApiKey, Kind extends 'request' | 'response'>(
  apiKey: K,
  kind: Kind,
  body: object,
): RaftApis[K][Kind] {
  const [request, response, version] = APIS[apiKey];
  const codec = codecOf(kind === 'request' ? request : response, version);
  return codec.decode(codec.encode(body)) as RaftApis[K][Kind];
}

export function versionOf(apiKey: ServedApiKey): number {
  return APIS[apiKey][2];
}

/**
 * Returns the directory ID of a node's disk. `diskIndex` is the number of times the disk has been replaced.
 */
export function directoryIdOf(nodeId: number, diskIndex = 0): Uuid {
  const bytes = Buffer.alloc(16, nodeId);
  bytes[0] = diskIndex + 1;
  return uuidFromBytes(bytes, 0);
}

export function endpointsOf(nodeId: number): readonly Endpoint[] {
  return [{ name: 'CONTROLLER', host: `node${nodeId}`, port: 9093 }];
}

export function voterOf(nodeId: number, diskIndex = 0): Voter {
  return {
    voterId: nodeId,
    voterDirectoryId: directoryIdOf(nodeId, diskIndex),
    endpoints: endpointsOf(nodeId),
    minSupportedVersion: 0,
    maxSupportedVersion: 1,
  };
}

export function optionsOf(
  nodeId: number,
  random: Random,
  config: {
    readonly configured?: readonly Voter[];
    readonly disk?: number;
    readonly overrides?: Partial<RaftOptions>;
  } = {},
): RaftOptions {
  return {
    nodeId,
    directoryId: directoryIdOf(nodeId, config.disk),
    clusterId: CLUSTER_ID,
    canBecomeVoter: true,
    autoJoin: false,
    endpoints: endpointsOf(nodeId),
    listenerName: 'CONTROLLER',
    configuredVoters: new VoterSet(config.configured ?? []),
    bootstrapServers: [],
    timeouts: TIMEOUTS,
    random,
    ...config.overrides,
  };
}

/** The ApiVersions response of every simulated node. */
export const API_VERSIONS_RESPONSE: RaftApis[typeof ApiKey.API_VERSIONS]['response'] = {
  errorCode: ErrorCode.NONE,
  apiKeys: [],
  throttleTimeMs: 0,
  supportedFeatures: [{ name: 'kraft.version', minVersion: 0, maxVersion: 1 }],
  finalizedFeaturesEpoch: -1,
  finalizedFeatures: [],
  zkMigrationReady: false,
};
