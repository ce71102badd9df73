/** Registry of all benchmarks, in execution order. */
import { CAPACITY_OPTIONS, capacityRows } from './capacity/capacity.ts';
import { WORKER_OPTIONS, workerRows } from './capacity/workers.ts';
import { fixtureRows } from './fixtures/fixtures.ts';
import type { Row } from './harness.ts';
import { KAFKA_NAME } from './kafka-peer.ts';
import type { Report } from './report.ts';
import { ACTIVE_PARTITION_OPTIONS, activePartitionRows } from './rows/active-partitions.ts';
import { clusterRows } from './rows/cluster.ts';
import { codecRows } from './rows/codec.ts';
import { coldRows } from './rows/cold.ts';
import { COMPACTION_OPTIONS, compactionRows } from './rows/compaction.ts';
import { CONSOLE_SEARCH_OPTIONS, consoleSearchRows, fieldFilterRows } from './rows/console-search.ts';
import { SCHEMA_LOOKUP_OPTIONS, schemaLookupRows } from './rows/schema-lookup.ts';
import { fetchRows } from './rows/fetch.ts';
import { FOOTPRINT_OPTIONS, footprintRows } from './rows/footprint.ts';
import { IDLE_PARTITION_OPTIONS, idlePartitionRows } from './rows/idle-partitions.ts';
import { ingestRows } from './rows/ingest.ts';
import { kafkaRows } from './rows/kafka.ts';
import { manyRows } from './rows/many.ts';
import { metadataRows } from './rows/metadata.ts';
import { metricsRows } from './rows/metrics.ts';
import { offloadRows } from './rows/offload.ts';
import { outageRows } from './rows/outages.ts';
import { partitionRows } from './rows/partitions.ts';
import { groupsRows } from './rows/groups.ts';
import { offsetsRows } from './rows/offsets.ts';
import { quorumRows } from './rows/quorum.ts';
import { quotasRows } from './rows/quotas.ts';
import { replicationRows } from './rows/replication.ts';
import { SCALE_OPTIONS, scaleRows } from './rows/scale.ts';
import { securityRows } from './rows/security.ts';
import { SHARE_OPTIONS, shareRows } from './rows/share.ts';
import { smallRows } from './rows/small.ts';
import { startRows } from './rows/start.ts';
import { THREAD_OPTIONS, threadRows } from './rows/threads.ts';
import { tlsStormRows } from './rows/tls-storm.ts';
import { TRAFFIC_OPTIONS, trafficRows } from './rows/traffic.ts';
import { transactionRows } from './rows/transactions.ts';
import { zeroCopyRows } from './rows/zero-copy.ts';
import { MIRRORING_OPTIONS, mirroringRows } from './mirroring/mirroring.ts';
import { TIERING_OPTIONS } from './tiering/plan.ts';
import { tieringRows } from './tiering/tiering.ts';
import { WORKLOAD_OPTIONS, workloadRows } from './workloads/workloads.ts';
import { balancerReport } from './balancer/balancer.ts';

/** A benchmark, run with `npm run bench -- <name>`. */
export interface Bench {
  readonly name: string;
  /** Heading of the result table. */
  readonly title: string;
  /**
   * Set if the benchmark measures wall-clock time, not just CPU time. CPUs are kept from halting while it
   * runs.
   */
  readonly measuresWallClock?: true;
  /** Set if the benchmark can compare against the broker of another commit. */
  readonly comparesCommits?: true;
  /** The benchmark's own command-line options: the usage of each, and the pattern that it must match. */
  readonly options?: Readonly<Record<string, RegExp>>;
  /**
   * @param baseline path of the built checkout to compare against
   * @param flags the command-line options
   */
  run(baseline?: string, flags?: readonly string[]): Promise<Row[] | Report>;
}

export const BENCHES: readonly Bench[] = [
  {
    name: 'start',
    title: 'Startup time and idle memory',
    measuresWallClock: true,
    comparesCommits: true,
    run: startRows,
  },
  {
    name: 'fixtures',
    title: `Test fixture startup, compared with ${KAFKA_NAME}`,
    measuresWallClock: true,
    run: fixtureRows,
  },
  {
    name: 'small',
    title: 'Small requests, compared with a bare echo server',
    comparesCommits: true,
    run: smallRows,
  },
  {
    name: 'fetch',
    title: 'Fetch from the page cache, compared with a bare sendfile server',
    comparesCommits: true,
    run: fetchRows,
  },
  { name: 'zero-copy', title: 'Fetch with sendfile, compared with copying', run: zeroCopyRows },
  {
    name: 'ingest',
    title: 'Produce, compared with a bare server that checksums and appends',
    comparesCommits: true,
    run: ingestRows,
  },
  {
    name: 'threads',
    title: 'Network and I/O threads, compared with the same broker without them',
    options: THREAD_OPTIONS,
    run: threadRows,
  },
  {
    name: 'offload',
    title: 'Main thread CPU time of TLS handshakes and log recovery',
    comparesCommits: true,
    run: offloadRows,
  },
  {
    name: 'quotas',
    title: 'Impact of a throttled client on other clients',
    measuresWallClock: true,
    run: quotasRows,
  },
  { name: 'traffic', title: 'Overhead of traffic accounting', options: TRAFFIC_OPTIONS, run: trafficRows },
  { name: 'many', title: 'Ten thousand connections', run: manyRows },
  {
    name: 'metrics',
    title: 'Scraping the metrics of 30,000 partitions',
    measuresWallClock: true,
    run: metricsRows,
  },
  { name: 'cold', title: 'Produce latency while a consumer reads from disk', run: coldRows },
  { name: 'codec', title: 'Compression and batch validation', run: codecRows },
  { name: 'groups', title: 'Large consumer groups and many offsets', run: groupsRows },
  { name: 'offsets', title: 'A million committed offsets and ten thousand groups', run: offsetsRows },
  {
    name: 'compaction',
    title: 'Log compaction, compared with Apache Kafka',
    measuresWallClock: true,
    options: COMPACTION_OPTIONS,
    run: compactionRows,
  },
  { name: 'quorum', title: 'Metadata log commits', run: quorumRows },
  {
    name: 'cluster',
    title: `Three nodes, compared with ${KAFKA_NAME}`,
    measuresWallClock: true,
    run: clusterRows,
  },
  {
    name: 'workloads',
    title: `Java client workloads, compared with ${KAFKA_NAME}`,
    measuresWallClock: true,
    comparesCommits: true,
    options: WORKLOAD_OPTIONS,
    run: workloadRows,
  },
  {
    name: 'capacity',
    title: `Capacity of one core, compared with ${KAFKA_NAME}`,
    measuresWallClock: true,
    comparesCommits: true,
    options: CAPACITY_OPTIONS,
    run: capacityRows,
  },
  {
    name: 'workers',
    title: 'Several workers, compared with one',
    measuresWallClock: true,
    options: WORKER_OPTIONS,
    run: workerRows,
  },
  {
    name: 'kafka',
    title: `One node under librdkafka’s performance client, compared with ${KAFKA_NAME}`,
    measuresWallClock: true,
    run: kafkaRows,
  },
  {
    name: 'share',
    title: `Java share consumers on one node, compared with ${KAFKA_NAME}`,
    options: SHARE_OPTIONS,
    run: shareRows,
  },
  {
    name: 'security',
    title: `TLS compared with ${KAFKA_NAME}; overhead of ACLs and quotas`,
    measuresWallClock: true,
    run: securityRows,
  },
  {
    name: 'replication',
    title: `Follower CPU time, and failover compared with ${KAFKA_NAME}`,
    measuresWallClock: true,
    run: replicationRows,
  },
  {
    name: 'transactions',
    title: `Transactions, compared with ${KAFKA_NAME}`,
    measuresWallClock: true,
    run: transactionRows,
  },
  {
    name: 'tiering',
    title: 'Tiered storage, compared with Apache Kafka 4.3.2 and Aiven’s plugin',
    measuresWallClock: true,
    options: TIERING_OPTIONS,
    run: tieringRows,
  },
  {
    name: 'mirroring',
    title: 'Mirroring, compared with replication',
    options: MIRRORING_OPTIONS,
    run: mirroringRows,
  },
  {
    name: 'outages',
    title: `Longest write outage of three nodes, compared with ${KAFKA_NAME}`,
    measuresWallClock: true,
    run: outageRows,
  },
  {
    name: 'tls-storm',
    title: 'Three thousand TLS clients that reconnect at once',
    comparesCommits: true,
    measuresWallClock: true,
    run: tlsStormRows,
  },
  {
    name: 'footprint',
    title: 'Heap per idle replica and sealed segment',
    comparesCommits: true,
    options: FOOTPRINT_OPTIONS,
    run: footprintRows,
  },
  {
    name: 'active-partitions',
    title: 'Ten thousand partitions that are all active',
    comparesCommits: true,
    options: ACTIVE_PARTITION_OPTIONS,
    run: activePartitionRows,
  },
  {
    name: 'idle-partitions',
    title: 'Cost of a replicated write next to idle partitions',
    options: IDLE_PARTITION_OPTIONS,
    run: idlePartitionRows,
  },
  {
    name: 'console-search',
    title: 'Searching a topic, compared with kcat and grep',
    measuresWallClock: true,
    options: CONSOLE_SEARCH_OPTIONS,
    run: consoleSearchRows,
  },
  {
    name: 'field-filter',
    title: 'Filtering a topic by field, compared with kcat and jq',
    measuresWallClock: true,
    options: CONSOLE_SEARCH_OPTIONS,
    run: fieldFilterRows,
  },
  {
    name: 'schema-lookup',
    title: 'Schema lookups during searches and compatibility checks',
    measuresWallClock: true,
    options: SCHEMA_LOOKUP_OPTIONS,
    run: schemaLookupRows,
  },
  { name: 'metadata', title: 'Loading the metadata of a large cluster', run: metadataRows },
  { name: 'balancer', title: 'Planning moves for 100,000 partitions', run: balancerReport },
  {
    name: 'partitions',
    title: 'Many partitions and log recovery',
    measuresWallClock: true,
    run: partitionRows,
  },
  {
    name: 'scale',
    title: `Three nodes with many partitions, compared with ${KAFKA_NAME}`,
    measuresWallClock: true,
    options: SCALE_OPTIONS,
    run: scaleRows,
  },
];
