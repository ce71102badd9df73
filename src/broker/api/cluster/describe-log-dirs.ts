/**
 * DescribeLogDirs, versions 1–5: lists this broker's log directories with their replicas and disk space
 * (KIP-113, KIP-827, KIP-1066).
 */
import { ErrorCode } from '../../../base/errors.ts';
import { DiskError } from '../../../io/disk.ts';
import type { LogDirectory } from '../../../log/directory/log-directory.ts';
import type { LogManager } from '../../../log/log-manager.ts';
import type { PartitionLog } from '../../../log/partition-log.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import type { TrafficReport } from '../../../protocol/extensions/client-traffic.ts';
import {
  TieredReplicasRequest,
  TieredReplicasResponse,
} from '../../../protocol/extensions/tiered-replicas.ts';
import type {
  DescribeLogDirsRequest,
  DescribeLogDirsResponse,
} from '../../../protocol/messages/describe-log-dirs.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import {
  AclOperation,
  CLUSTER_RESOURCE,
  type Requester,
  ResourceType,
} from '../../../security/authorizer.ts';
import type { Services } from '../services.ts';
import { reportTieredReplica } from './tiering-report.ts';

type LocalLog = Pick<PartitionLog, 'topic' | 'partition' | 'directory'>;
type Result = InputOf<typeof DescribeLogDirsResponse>['results'][number];

const UNKNOWN_BYTES = -1;

export function describeLogDirsApi(services: Services, logs: LogManager): ApiHandler {
  return api({
    apiKey: ApiKey.DESCRIBE_LOG_DIRS,
    minVersion: 1,
    maxVersion: 5,
    request: TieredReplicasRequest,
    response: TieredReplicasResponse,
    handle(context, request) {
      const canDescribe = services.authorizer.authorize(
        context,
        AclOperation.DESCRIBE,
        ResourceType.CLUSTER,
        CLUSTER_RESOURCE,
      );
      if (!canDescribe) {
        context.respond({
          throttleTimeMs: 0,
          errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
          results: [],
        });
        return;
      }
      if (request.findingsOnly) {
        context.respond({ throttleTimeMs: 0, results: [], findings: services.findings() });
        return;
      }
      if (request.trafficWindowMs > 0) {
        const traffic = reportTraffic(services, context, request.trafficWindowMs);
        context.respond({ throttleTimeMs: 0, results: [], traffic });
        return;
      }
      const isRequested = requestedLogFilter(request);
      const respond = (): void =>
        context.respond({
          throttleTimeMs: 0,
          errorCode: ErrorCode.NONE,
          results: logs.directories.map((directory) => describeLogDir(directory, logs, isRequested)),
          tieredReplicas: request.includeTiering
            ? [...(services.tiering?.replicas() ?? [])].filter(isRequested).map(reportTieredReplica)
            : [],
        });
      // Logs may still have to be created or deleted.
      services.partitions.onceSettled(() => {
        if (!context.cancelled) context.guard(respond);
      });
    },
  });
}

function reportTraffic(
  { traffic, authorizer, clock }: Services,
  requester: Requester,
  windowMs: number,
): TrafficReport {
  if (traffic === undefined) return { isEnabled: false, windowMs: 0, clients: [] };
  return traffic.report(windowMs, clock.monotonicMs(), (topic) =>
    authorizer.permits(requester, AclOperation.DESCRIBE, ResourceType.TOPIC, topic),
  );
}

/** Returns a predicate that matches the requested logs. A null topic list matches all logs. */
function requestedLogFilter({
  topics,
}: DescribeLogDirsRequest): (log: Omit<LocalLog, 'directory'>) => boolean {
  if (topics === null) return () => true;
  const requested = new Map(topics.map(({ topic, partitions }) => [topic, new Set(partitions)]));
  return ({ topic, partition }) => requested.get(topic)?.has(partition) ?? false;
}

function describeLogDir(
  directory: LogDirectory,
  logs: LogManager,
  isRequested: (log: LocalLog) => boolean,
): Result {
  const errorResult = {
    errorCode: ErrorCode.KAFKA_STORAGE_ERROR,
    logDir: directory.path,
    topics: [],
    totalBytes: UNKNOWN_BYTES,
    usableBytes: UNKNOWN_BYTES,
  };
  if (directory.offline) return errorResult;
  try {
    const { totalBytes, usableBytes } = logs.diskSpace(directory);
    const topics = new Map<string, Result['topics'][number]['partitions'][number][]>();
    const isListed = (log: LocalLog): boolean => log.directory === directory && isRequested(log);
    const add = (log: LocalLog, partitionSize: number, offsetLag: number, isFutureKey = false): void => {
      const partitions = topics.get(log.topic) ?? [];
      topics.set(log.topic, partitions);
      partitions.push({ partitionIndex: log.partition, partitionSize, offsetLag, isFutureKey });
    };
    for (const log of logs.all())
      if (isListed(log)) add(log, log.sizeBytes, Math.max(log.highWatermark - log.logEndOffset, 0));
    for (const log of logs.lazyLogs()) if (isListed(log)) add(log, logs.lazyLogBytes(log), 0);
    for (const future of logs.futures.all()) {
      if (!isListed(future)) continue;
      const { topic, partition, sizeBytes, logEndOffset } = future;
      // The lag of a future log is its distance from the end of the current log.
      const offsetLag = (logs.get(topic, partition)?.logEndOffset ?? logEndOffset) - logEndOffset;
      add(future, sizeBytes, offsetLag, true);
    }
    return {
      errorCode: ErrorCode.NONE,
      logDir: directory.path,
      topics: [...topics].map(([name, partitions]) => ({ name, partitions })),
      totalBytes,
      usableBytes,
      isCordoned: directory.cordoned,
    };
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return errorResult;
  }
}
