import type { HttpListener } from '../../io/http.ts';
import { adminHandler } from '../admin-http.ts';
import { brokerGauges } from '../metrics/broker-gauges.ts';
import type { Gauges } from '../metrics/metric.ts';
import { MetricsPage } from '../metrics/metrics-page.ts';
import { ReplicaCounter } from '../metrics/replica-counts.ts';
import type { NodeContext } from '../node-context.ts';
import { notReadyReason, unhealthyReason } from '../node-health.ts';
import type { NodeParts } from '../node-parts.ts';

/** Binds the HTTP server for metrics and health checks. Resolves to null if none is configured. */
export function openAdminServer(context: NodeContext, parts: NodeParts): Promise<HttpListener | null> {
  const { config, counters, logger, ports } = context;
  const { admin } = config;
  if (admin === null) return Promise.resolve(null);
  const replicaCounter = new ReplicaCounter(config.nodeId, context.topicSettings);
  const handler = adminHandler({
    metrics: new MetricsPage(counters, () => sampleGauges(context, parts, replicaCounter)),
    unhealthyReason: () => unhealthyReason(parts),
    notReadyReason: () => notReadyReason(parts),
    logger,
  });
  return new Promise((resolve, reject) => {
    ports.http.listen({ ...admin, handler }, (error, listener) =>
      error === null ? resolve(listener) : reject(error),
    );
  });
}

function sampleGauges(
  { config, ports, metadataCache }: NodeContext,
  parts: NodeParts,
  replicaCounter: ReplicaCounter,
): Gauges {
  return brokerGauges({
    nodeId: config.nodeId,
    wallMs: ports.clock.wallMs(),
    network: ports.network,
    maxTransactionTimeoutMs: config.get('transaction.max.timeout.ms'),
    metadataCache,
    replicaCounter,
    directories: parts.directories,
    logs: parts.logs,
    partitions: parts.partitions,
    replication: parts.replication,
    server: parts.server,
    apis: parts.apis,
    quorum: parts.quorumMember?.gauges() ?? null,
  });
}
