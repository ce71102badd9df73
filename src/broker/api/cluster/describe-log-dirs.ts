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
import {
  ClientTrafficRequest,
  ClientTrafficResponse,
  type TrafficReport,
} from '../../../protocol/extensions/client-traffic.ts';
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

type Result = InputOf<typeof DescribeLogDirsResponse>['results'][number];

const UNKNOWN_BYTES = -1;

export function describeLogDirsApi(services: Services, logs: LogManager): ApiHandler {
  return api({
    apiKey: ApiKey.DESCRIBE_LOG_DIRS,
    minVersion: 1,
    maxVersion: 5,
    request: ClientTrafficRequest,
    response: ClientTrafficResponse,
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
        });
      // Wait for the partitions to load: shortly after startup, many logs are not open yet and would be
      // omitted.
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
function requestedLogFilter({ topics }: DescribeLogDirsRequest): (log: PartitionLog) => boolean {
  if (topics === null) return () => true;
  const requested = new Map(topics.map(({ topic, partitions }) => [topic, new Set(partitions)]));
  return ({ topic, partition }) => requested.get(topic)?.has(partition) ?? false;
}

function describeLogDir(
  directory: LogDirectory,
  logs: LogManager,
  isRequested: (log: PartitionLog) => boolean,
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
    for (const log of logs.all()) {
      if (log.directory !== directory || !isRequested(log)) continue;
      const { topic, partition: partitionIndex, sizeBytes, highWatermark, logEndOffset } = log;
      const partitions = topics.get(topic) ?? [];
      topics.set(topic, partitions);
      const offsetLag = Math.max(highWatermark - logEndOffset, 0);
      partitions.push({ partitionIndex, partitionSize: sizeBytes, offsetLag, isFutureKey: false });
    }
    for (const future of logs.futures.all()) {
      if (future.directory !== directory || !isRequested(future)) continue;
      const { topic, partition: partitionIndex, sizeBytes, logEndOffset } = future;
      const partitions = topics.get(topic) ?? [];
      topics.set(topic, partitions);
      // The lag of a future log is its distance from the end of the current log.
      const offsetLag = (logs.get(topic, partitionIndex)?.logEndOffset ?? logEndOffset) - logEndOffset;
      partitions.push({ partitionIndex, partitionSize: sizeBytes, offsetLag, isFutureKey: true });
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
