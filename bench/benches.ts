/** The benchmarks there are, in the order in which they run. */
import type { Row } from './harness.ts';
import { clusterRows } from './rows/cluster.ts';
import { codecRows } from './rows/codec.ts';
import { coldRows } from './rows/cold.ts';
import { compactionRows } from './rows/compaction.ts';
import { fetchRows } from './rows/fetch.ts';
import { ingestRows } from './rows/ingest.ts';
import { kafkaRows } from './rows/kafka.ts';
import { manyRows } from './rows/many.ts';
import { metadataRows } from './rows/metadata.ts';
import { outageRows } from './rows/outages.ts';
import { partitionRows } from './rows/partitions.ts';
import { groupsRows } from './rows/groups.ts';
import { offsetsRows } from './rows/offsets.ts';
import { quorumRows } from './rows/quorum.ts';
import { quotasRows } from './rows/quotas.ts';
import { replicationRows } from './rows/replication.ts';
import { securityRows } from './rows/security.ts';
import { smallRows } from './rows/small.ts';
import { startRows } from './rows/start.ts';
import { transactionRows } from './rows/transactions.ts';

/** One benchmark: `npm run bench -- <name>`. */
export interface Bench {
  readonly name: string;
  /** What its table shows. */
  readonly title: string;
  /**
   * True if it tells how long something takes, and not only how much processor time: the machine's processors
   * are kept awake meanwhile.
   */
  readonly isTimed?: true;
  /** True if the broker of a former commit can run beside. */
  readonly comparesCommits?: true;
  /** @param former checkout of that commit, built */
  run(former?: string): Promise<Row[]>;
}

/** All of them. */
export const BENCHES: readonly Bench[] = [
  { name: 'start', title: 'Start and idle memory', isTimed: true, run: startRows },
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
  {
    name: 'ingest',
    title: 'Produce, compared with a bare server that checks and appends',
    comparesCommits: true,
    run: ingestRows,
  },
  { name: 'quotas', title: 'Clients beside one over its quota', isTimed: true, run: quotasRows },
  { name: 'many', title: 'Ten thousand connections', run: manyRows },
  { name: 'cold', title: 'A consumer that reads from disk beside a producer', run: coldRows },
  { name: 'codec', title: 'Compression', run: codecRows },
  { name: 'groups', title: 'Large consumer groups and many offsets', run: groupsRows },
  { name: 'offsets', title: 'A million committed offsets and ten thousand groups', run: offsetsRows },
  { name: 'compaction', title: 'Compaction of a million offset commits', run: compactionRows },
  { name: 'quorum', title: 'Commits of the metadata log', run: quorumRows },
  { name: 'cluster', title: 'Three nodes, compared with Apache Kafka', isTimed: true, run: clusterRows },
  {
    name: 'kafka',
    title: 'One node under librdkafka’s performance client, compared with Apache Kafka',
    isTimed: true,
    run: kafkaRows,
  },
  {
    name: 'security',
    title: 'TLS, compared with Apache Kafka, and access rights and quotas',
    isTimed: true,
    run: securityRows,
  },
  {
    name: 'replication',
    title: 'Replicated records on three nodes, compared with Apache Kafka',
    isTimed: true,
    run: replicationRows,
  },
  {
    name: 'transactions',
    title: 'Transactions, compared with Apache Kafka',
    isTimed: true,
    run: transactionRows,
  },
  {
    name: 'outages',
    title: 'Longest write outage of three nodes, compared with Apache Kafka',
    isTimed: true,
    run: outageRows,
  },
  { name: 'metadata', title: 'The metadata of a large cluster', run: metadataRows },
  {
    name: 'partitions',
    title: 'Many partitions, and log recovery',
    isTimed: true,
    run: partitionRows,
  },
];
