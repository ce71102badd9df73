import { ErrorCode } from '../../base/errors.ts';
import type { ClusterWorkersResponse } from '../../protocol/extensions/cluster-workers.ts';
import { TieredReplicasRequest, TieredReplicasResponse } from '../../protocol/extensions/tiered-replicas.ts';
import type { MessageOf } from '../../protocol/schema.ts';
import type { BrokerLocation } from '../machines.ts';
import type { Admin } from './admin.ts';
import { API_VERSIONS, defineCall, DESCRIBE_CLUSTER } from '../apis.ts';
import { responseError, ClientError } from '../client-error.ts';
import type { BrokerAddress } from '../metadata-cache.ts';
import { type PartitionTiering, TieringReport } from './tiering-report.ts';

export const DESCRIBE_LOG_DIRS = defineCall(TieredReplicasRequest, TieredReplicasResponse);
/** Short, because the brokers must be listed even if their advertised addresses are wrong. */
const WORKER_QUERY_TIMEOUT_MS = 2_000;

type Workers = MessageOf<typeof ClusterWorkersResponse>['workers'];

export interface BrokerDescription extends BrokerAddress, BrokerLocation {
  /**
   * A fenced broker is starting, has shut down or has stopped sending heartbeats. It cannot lead partitions.
   */
  readonly isFenced: boolean;
}

export interface FeatureDescription {
  readonly name: string;
  /** The cluster's finalized level; 0 means disabled. */
  readonly level: number;
  /** The inclusive range of levels that the responding broker supports, or null if it lacks the feature. */
  readonly supported: readonly [number, number] | null;
}

/**
 * Returns the registered brokers sorted by ID, including fenced brokers if the API version allows.
 * @throws ClientError
 */
export async function describeBrokers(
  admin: Admin,
  target: number | 'any' = 'any',
): Promise<BrokerDescription[]> {
  const buildRequest = (version: number) => ({
    includeClusterAuthorizedOperations: false,
    // Older versions cannot list fenced brokers (KIP-1073).
    includeFencedBrokers: version >= 2,
    includeWorkers: true,
  });
  // A target may be stopping, in which case the caller picks another.
  const response = await admin.request(DESCRIBE_CLUSTER, buildRequest, target, { retries: target === 'any' });
  const { errorCode, errorMessage, brokers } = response;
  if (errorCode !== ErrorCode.NONE) throw responseError('describe the cluster', errorCode, errorMessage);
  const described = brokers
    .map(({ brokerId, host, port, rack, isFenced }) => ({ nodeId: brokerId, host, port, rack, isFenced }))
    .sort((a, b) => a.nodeId - b.nodeId);
  return withMachines(
    described,
    response.workers.length > 0 ? response.workers : await queryWorkers(admin, described),
  );
}

/** Adds each broker's machine if the cluster has workers. */
export function withMachines<T extends BrokerLocation>(
  brokers: T[],
  workers: Workers,
): (T & BrokerLocation)[] {
  if (workers.every(({ workerIndex }) => workerIndex === 0)) return brokers;
  const byId = new Map(workers.map((worker) => [worker.brokerId, worker]));
  return brokers.map((broker) => {
    const { machineId = broker.nodeId, workerIndex = 0 } = byId.get(broker.nodeId) ?? {};
    return { ...broker, machineId, workerIndex };
  });
}

/**
 * Kafka and earlier releases do not report machines, but any worker does. The workers of a node advertise the
 * same host, so this queries one live broker of each shared host.
 */
async function queryWorkers(admin: Admin, brokers: readonly BrokerDescription[]): Promise<Workers> {
  const candidates = [...Map.groupBy(brokers, ({ host }) => host).values()]
    .filter((sharing) => sharing.length > 1)
    .flatMap((sharing) => sharing.findLast(({ isFenced }) => !isFenced) ?? []);
  if (candidates.length === 0) return [];
  await admin.describeCluster();
  const request = { includeClusterAuthorizedOperations: false, includeWorkers: true };
  const options = {
    retryForMs: 0,
    readyWithinMs: WORKER_QUERY_TIMEOUT_MS,
    timeoutMs: WORKER_QUERY_TIMEOUT_MS,
  };
  const query = async ({ nodeId }: BrokerDescription): Promise<Workers> => {
    try {
      return (await admin.contact(nodeId, DESCRIBE_CLUSTER, request, options)).workers;
    } catch (error) {
      if (error instanceof ClientError) return [];
      throw error;
    }
  };
  return (await Promise.all(candidates.map(query))).flat();
}

/**
 * Returns the features that are finalized or that the responding broker supports, sorted by name.
 * @throws ClientError
 */
export async function describeFeatures(admin: Admin): Promise<FeatureDescription[]> {
  const software = { clientSoftwareName: 'odradek', clientSoftwareVersion: '0' };
  const response = await admin.request(API_VERSIONS, () => software);
  const { supportedFeatures, finalizedFeatures } = response;
  const supported = new Map(supportedFeatures.map((feature) => [feature.name, feature]));
  const levels = new Map(finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]));
  return [...new Set([...supported.keys(), ...levels.keys()])].sort().map((name) => {
    const range = supported.get(name);
    return {
      name,
      level: levels.get(name) ?? 0,
      supported: range === undefined ? null : [range.minVersion, range.maxVersion],
    };
  });
}

export interface LogDirReplica {
  readonly topic: string;
  readonly partition: number;
  readonly sizeBytes: number;
  /** Lag in offsets behind the high watermark or, for a future replica, behind the current replica. */
  readonly lag: number;
  /** Whether this copy will replace the current replica, which is in another log directory of the broker. */
  readonly isFuture: boolean;
  /** Set if the replica is tiered. `sizeBytes` then covers only its local segments. */
  readonly tiering?: PartitionTiering | undefined;
}

export interface LogDirDescription {
  readonly path: string;
  /** The size of the volume, or null if the broker does not report it. */
  readonly totalBytes: number | null;
  readonly usableBytes: number | null;
  /** Whether the directory receives no new replicas (`cordoned.log.dirs`). */
  readonly isCordoned: boolean;
  readonly replicas: readonly LogDirReplica[];
  /** Null if the directory is online. */
  readonly error: ClientError | null;
}

/**
 * Returns a broker's log directories sorted by path.
 * @throws ClientError
 */
export async function describeLogDirs(admin: Admin, broker: number): Promise<LogDirDescription[]> {
  const response = await admin.request(
    DESCRIBE_LOG_DIRS,
    () => ({ topics: null, includeTiering: true }),
    broker,
  );
  const error = logDirsError(`log directories of broker ${broker}`, response);
  if (error !== null) throw error;
  const tiering = new TieringReport();
  tiering.add(response.tieredReplicas);
  return response.results
    .map(({ errorCode, logDir, topics, totalBytes, usableBytes, isCordoned }) => ({
      path: logDir,
      totalBytes: totalBytes < 0 ? null : totalBytes,
      usableBytes: usableBytes < 0 ? null : usableBytes,
      isCordoned,
      replicas: topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, partitionSize, offsetLag, isFutureKey }) => ({
          topic: name,
          partition: partitionIndex,
          sizeBytes: partitionSize,
          lag: offsetLag,
          isFuture: isFutureKey,
          tiering: isFutureKey ? undefined : tiering.partition(name, partitionIndex),
        })),
      ),
      error: errorCode === ErrorCode.NONE ? null : responseError(logDir, errorCode),
    }))
    .sort((a, b) => (a.path < b.path ? -1 : 1));
}

export function logDirsError(
  operation: string,
  { errorCode, results }: TieredReplicasResponse,
): ClientError | null {
  if (errorCode !== ErrorCode.NONE) return responseError(operation, errorCode);
  // Before version 3, an empty result is the only sign of an authorization failure.
  return results.length === 0 ? responseError(operation, ErrorCode.CLUSTER_AUTHORIZATION_FAILED) : null;
}
