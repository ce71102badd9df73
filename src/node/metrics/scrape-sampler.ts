import type { Steps } from '../../base/steps.ts';
import { PeerConnections } from '../../client/connection/peer-connections.ts';
import { DiskError } from '../../io/disk.ts';
import type { ProcessUsage } from '../../io/process-usage.ts';
import { nodeTls } from '../../security/tls/node-tls.ts';
import type { NodeContext } from '../node-context.ts';
import type { NodeParts } from '../node-parts.ts';
import { brokerGauges } from './broker-gauges.ts';
import { sampleGroups } from './group-sample.ts';
import { ConsumerLag } from './lag/consumer-lag.ts';
import { LOOKUP_TIMEOUT_MS, OffsetLookup } from './lag/offset-lookup.ts';
import type { Gauges } from './metric.ts';
import { sampleMirrors } from './mirroring/mirror-sample.ts';
import { RecentRate } from './recent-rate.ts';
import { ReplicaCounter } from './replica-counts.ts';
import type { DirectorySpace, Scrape } from './scrape.ts';
import { sampleTiering } from './tiering-sample.ts';
import { sampleTopics } from './topic-sample.ts';
import { seriesLimit } from './series-limit.ts';

/** Reads a `Scrape` from the components of a node. It does no work between scrapes. */
export class ScrapeSampler {
  readonly #context: NodeContext;
  readonly #parts: NodeParts;
  readonly #replicaCounter: ReplicaCounter;
  readonly #connections: PeerConnections;
  readonly #lag: ConsumerLag;
  readonly #startedMs: number;
  readonly #eventLoopBusy = new RecentRate();
  readonly #raftAppends = new RecentRate();
  readonly #raftFetches = new RecentRate();

  constructor(context: NodeContext, parts: NodeParts) {
    const { config, ports, metadataCache, logger } = context;
    const { clock, network } = ports;
    this.#context = context;
    this.#parts = parts;
    this.#startedMs = clock.monotonicMs();
    this.#replicaCounter = new ReplicaCounter(config.nodeId, context.topicSettings);
    const connections = new PeerConnections({
      network,
      clock,
      security: context.interBrokerSecurity,
      clientId: `consumer-lag-${config.nodeId}`,
      requestTimeoutMs: LOOKUP_TIMEOUT_MS,
    });
    this.#connections = connections;
    const lookup = new OffsetLookup({
      nodeId: config.nodeId,
      clock,
      logger,
      metadataCache,
      connections,
      addressOf: (brokerId) => metadataCache.node(brokerId, config.listeners.interBrokerName ?? ''),
      localReplica: (topic, partition) => parts.partitions?.get(topic, partition) ?? null,
    });
    this.#lag = new ConsumerLag(lookup, metadataCache, clock);
  }

  *sample(): Steps<Scrape> {
    const { config, counters, metadataCache, ports, topicSettings } = this.#context;
    const { nodeId, isBroker, isController } = config;
    const parts = this.#parts;
    const lag = yield* this.#lag.sample(
      parts.apis?.coordinators.groups.committedOffsets() ?? [],
      seriesLimit(this.#context),
    );
    const groups = parts.apis && (yield* sampleGroups(parts.apis.coordinators, metadataCache.image.topics));
    const usage = yield* this.#sampleProcess();
    const gauges = this.#sampleGauges();
    const { quorum } = gauges;
    const elapsedMs = ports.clock.monotonicMs() - this.#startedMs;
    const { image } = metadataCache;
    const endpoint = image.cluster.broker(nodeId)?.endpoints[0];
    const tls = nodeTls(config);
    return {
      nodeId,
      isBroker,
      isController,
      address: endpoint === undefined ? null : `${endpoint.host}:${endpoint.port}`,
      counters,
      gauges,
      lag,
      groups,
      telemetry: parts.apis?.telemetry.sample() ?? null,
      usage,
      memory: this.#context.memory,
      directories: this.#sampleDirectories(),
      certificateExpiriesMs: tls.certificateExpiriesMs(),
      failedHandshakes: tls.failedHandshakes,
      raftAppendRate: 1000 * this.#raftAppends.update(elapsedMs, quorum?.appendedRecords ?? 0),
      raftFetchRate: 1000 * this.#raftFetches.update(elapsedMs, quorum?.fetchedRecords ?? 0),
      tiering: parts.tiering && (yield* sampleTiering(parts.tiering)),
      backup: parts.backup?.status ?? null,
      mirrors: parts.mirrors ? yield* sampleMirrors(parts.mirrors, ports.clock.wallMs()) : null,
      topics: yield* sampleTopics({
        nodeId,
        partitions: parts.partitions,
        image,
        topicSettings,
        hasOfflinePartitions: (quorum?.offlinePartitions ?? 0) > 0,
      }),
    };
  }

  close(): void {
    this.#connections.close();
  }

  *#sampleProcess(): Steps<Scrape['usage']> {
    const { processUsage } = this.#context.ports;
    if (processUsage === undefined) return null;
    let usage!: ProcessUsage;
    yield (resume) =>
      processUsage((sampled) => {
        usage = sampled;
        resume();
      });
    const { eventLoopBusyMs: busyMs, eventLoopIdleMs: idleMs } = usage;
    return { ...usage, eventLoopUtilization: this.#eventLoopBusy.update(busyMs + idleMs, busyMs) };
  }

  #sampleDirectories(): DirectorySpace[] {
    const { disk, headrooms, watchdog } = this.#context.storage;
    return this.#parts.directories.flatMap(({ path, offline }) => {
      const headroom = headrooms.get(path);
      if (offline || headroom === undefined) return [];
      const { headroomBytes, reserveBytes, isFull, rejectedWrites } = headroom;
      const stalledMs = watchdog.stalledMs(path);
      try {
        const space = { freeBytes: disk.freeBytes(path), totalBytes: disk.totalBytes(path) };
        return [{ path, ...space, headroomBytes, reserveBytes, isFull, rejectedWrites, stalledMs }];
      } catch (error) {
        // The storage watch reports a failed directory.
        if (error instanceof DiskError) return [];
        throw error;
      }
    });
  }

  #sampleGauges(): Gauges {
    const { config, ports, metadataCache } = this.#context;
    const parts = this.#parts;
    return brokerGauges({
      nodeId: config.nodeId,
      wallMs: ports.clock.wallMs(),
      network: ports.network,
      maxTransactionTimeoutMs: config.get('transaction.max.timeout.ms'),
      metadataCache,
      replicaCounter: this.#replicaCounter,
      directories: parts.directories,
      logs: parts.logs,
      partitions: parts.partitions,
      replication: parts.replication,
      server: parts.server,
      apis: parts.apis,
      quorum: parts.quorumMember?.gauges() ?? null,
    });
  }
}
