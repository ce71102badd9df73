import { assert } from '../../src/base/assert.ts';
import type { Random } from '../../src/base/random.ts';
import { METADATA_TOPIC_ID, ZERO_UUID } from '../../src/base/uuid.ts';
import type { ServedApiKey } from '../../src/raft/raft-api.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { CLUSTER_ID, directoryIdOf, endpointsOf } from './fixtures.ts';
import type { Cluster } from './cluster.ts';
import type { SimProcess } from './node.ts';

const TOPIC = '__cluster_metadata';
/** ID of a node that is not part of the cluster. */
const UNKNOWN_NODE_ID = 99;
/** A disk index that no node reaches in a run, because it exceeds the number of disk replacements. */
const UNUSED_DISK_INDEX = 77;

interface Request {
  readonly apiKey: ServedApiKey;
  readonly body: object;
}

/**
 * Sends an invalid request from a misbehaving peer and asserts that it is not granted a vote. Any other harm
 * that the request does is left to the invariants to detect.
 */
export function sendInvalidRequest(cluster: Cluster, simProcess: SimProcess, random: Random): void {
  const buildRequest = random.pick([
    wrongClusterId,
    staleEpoch,
    wrongDirectoryId,
    offsetBeyondLogEnd,
    wrongTopic,
  ]);
  const { apiKey, body } = buildRequest(simProcess, random);
  cluster.note(simProcess.id, `receives an invalid request: ${buildRequest.name}, API ${apiKey}`);
  cluster.clientRequest(simProcess, apiKey, body, (response) => {
    assert(
      !JSON.stringify(response).includes('"voteGranted":true'),
      'an invalid request must not be granted a vote',
    );
  });
}

function wrongClusterId(simProcess: SimProcess, random: Random): Request {
  const epoch = simProcess.machine.epoch + random.below(3);
  return random.pick([
    voteRequest(simProcess, { clusterId: 'another', epoch, voter: directoryIdOf(simProcess.id) }),
    beginQuorumEpochRequest(simProcess, 'another', epoch),
    fetchRequest(simProcess, { clusterId: 'another', epoch, offset: 0, lastEpoch: 0 }),
  ]);
}

function staleEpoch(simProcess: SimProcess, random: Random): Request {
  const epoch = Math.max(0, simProcess.machine.epoch - 1 - random.below(2));
  if (epoch >= simProcess.machine.epoch) return wrongClusterId(simProcess, random);
  return random.pick([
    voteRequest(simProcess, { clusterId: CLUSTER_ID, epoch, voter: simProcess.disk.directoryId }),
    beginQuorumEpochRequest(simProcess, CLUSTER_ID, epoch),
    fetchRequest(simProcess, {
      clusterId: CLUSTER_ID,
      epoch,
      offset: simProcess.localLog.endOffset,
      lastEpoch: epoch,
    }),
  ]);
}

/** A Vote request addressed to a directory ID that the node does not have. */
function wrongDirectoryId(simProcess: SimProcess): Request {
  return voteRequest(simProcess, {
    clusterId: CLUSTER_ID,
    epoch: simProcess.machine.epoch,
    voter: directoryIdOf(simProcess.id, UNUSED_DISK_INDEX),
  });
}

/** A Fetch from an observer at an offset beyond the receiver's log end. */
function offsetBeyondLogEnd(simProcess: SimProcess, random: Random): Request {
  const { epoch } = simProcess.machine;
  const offset = simProcess.localLog.endOffset + random.between(1, 1_000_000);
  return fetchRequest(simProcess, { clusterId: CLUSTER_ID, epoch, offset, lastEpoch: epoch });
}

/** A Vote request for a partition other than the metadata log. */
function wrongTopic(simProcess: SimProcess): Request {
  const { apiKey, body } = voteRequest(simProcess, {
    clusterId: CLUSTER_ID,
    epoch: simProcess.machine.epoch,
    voter: simProcess.disk.directoryId,
  });
  return { apiKey, body: JSON.parse(JSON.stringify(body).replaceAll(TOPIC, 'records')) as object };
}

function voteRequest(
  simProcess: SimProcess,
  fields: { readonly clusterId: string; readonly epoch: number; readonly voter: string },
): Request {
  const partition = {
    partitionIndex: 0,
    replicaEpoch: fields.epoch,
    replicaId: UNKNOWN_NODE_ID,
    replicaDirectoryId: directoryIdOf(UNKNOWN_NODE_ID),
    voterDirectoryId: fields.voter,
    lastOffsetEpoch: Math.max(0, fields.epoch - 1),
    lastOffset: 1_000_000,
    preVote: false,
  };
  const topics = [{ topicName: TOPIC, partitions: [partition] }];
  return { apiKey: ApiKey.VOTE, body: { clusterId: fields.clusterId, voterId: simProcess.id, topics } };
}

function beginQuorumEpochRequest(simProcess: SimProcess, clusterId: string, leaderEpoch: number): Request {
  const partition = {
    partitionIndex: 0,
    voterDirectoryId: ZERO_UUID,
    leaderId: UNKNOWN_NODE_ID,
    leaderEpoch,
  };
  const topics = [{ topicName: TOPIC, partitions: [partition] }];
  const leaderEndpoints = endpointsOf(UNKNOWN_NODE_ID);
  return {
    apiKey: ApiKey.BEGIN_QUORUM_EPOCH,
    body: { clusterId, voterId: simProcess.id, topics, leaderEndpoints },
  };
}

function fetchRequest(
  simProcess: SimProcess,
  fields: {
    readonly clusterId: string;
    readonly epoch: number;
    readonly offset: number;
    readonly lastEpoch: number;
  },
): Request {
  const partition = {
    partition: 0,
    currentLeaderEpoch: fields.epoch,
    fetchOffset: fields.offset,
    lastFetchedEpoch: fields.lastEpoch,
    partitionMaxBytes: 1 << 20,
    replicaDirectoryId: directoryIdOf(UNKNOWN_NODE_ID),
    highWatermark: simProcess.machine.highWatermark,
  };
  return {
    apiKey: ApiKey.FETCH,
    body: {
      clusterId: fields.clusterId,
      replicaState: { replicaId: UNKNOWN_NODE_ID, replicaEpoch: -1 },
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: 1 << 20,
      topics: [{ topic: TOPIC, topicId: METADATA_TOPIC_ID, partitions: [partition] }],
      forgottenTopicsData: [],
    },
  };
}
