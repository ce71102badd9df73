/**
 * Writes the data directories of a released build, using that build's broker, CLI and client dependencies.
 */
import type * as Kafka from '@platformatic/kafka';
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { nodeOf } from '../harness/environment.ts';
import { NODE_FLAGS } from '../harness/rounds.ts';
import { run } from '../harness/run.ts';
import { freePort } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';
import { type ClusterContent, type ConfigResources, readCluster } from './content.ts';
import { batchesOf, type NewBatch, TOPICS } from './topics.ts';

/** The first log directory also holds the metadata log. */
export const LOG_DIRECTORIES = ['disk-1', 'disk-2', 'disk-3'] as const;

/** Resources other than topics that have dynamic configs. */
export const CONFIG_RESOURCES: ConfigResources = [
  ['broker', '1'],
  ['group', 'consumer-group'],
  ['clientMetrics', 'subscription'],
];

/** Makes retention, compaction and metadata snapshots happen quickly while the directories are written. */
const WRITER_SETTINGS: Readonly<Record<string, string>> = {
  'log.retention.check.interval.ms': '300',
  'log.segment.delete.delay.ms': '0',
  'log.cleaner.backoff.ms': '200',
  'log.flush.start.offset.checkpoint.interval.ms': '200',
  'metadata.log.max.record.bytes.between.snapshots': '5000',
  'group.initial.rebalance.delay.ms': '0',
};

/** How the broker that wrote the directories exited. */
export type ExitMode = 'stopped' | 'killed';

const TIMEOUT_MS = 60_000;
const SESSION_TIMEOUT_MS = 1_800_000;

/** Prepares a broker process from `checkout` on the log directories under `root`. */
export async function prepareBroker(
  checkout: string,
  root: string,
  settings: Readonly<Record<string, string>>,
  fixedPort?: number,
): Promise<BrokerProcess> {
  const port = fixedPort ?? (await freePort());
  const directories = LOG_DIRECTORIES.map((name) => join(root, name)).join(',');
  const args = ['start', '--port', String(port), '--data-dir', directories];
  for (const [name, value] of Object.entries(settings)) args.push('--set', `${name}=${value}`);
  return new BrokerProcess({
    name: `broker from ${checkout}`,
    command: nodeOf(checkout),
    args: [...NODE_FLAGS, join(checkout, 'dist/odradek.mjs'), ...args],
    port,
    startTimeoutMs: 20_000,
  });
}

/**
 * Populates empty log directories under `root` and returns the content that clients read just before the
 * broker exits.
 */
export async function writeDirectories(
  checkout: string,
  root: string,
  exitMode: ExitMode,
): Promise<ClusterContent> {
  const kafka = await clientsOf(checkout);
  const broker = await prepareBroker(checkout, root, WRITER_SETTINGS);
  const writer = new Writer(kafka, checkout, broker);
  try {
    await broker.start();
    await writer.createTopics();
    await writer.write(0);
    await writer.configure();
    await writer.commitOffsets();
    await writer.waitForTimeRetention();
    await broker.stop();
    await broker.start();
    await writer.write(1);
    await writer.deleteRecords();
    await writer.joinGroups();
    if (exitMode === 'stopped') await writer.leaveGroups();
    await writer.waitForBackgroundWork(root);
    const content = await readCluster(broker.port, CONFIG_RESOURCES);
    await (exitMode === 'stopped' ? broker.stop() : broker.kill());
    return content;
  } finally {
    await writer.close();
    await broker.dispose();
  }
}

async function clientsOf(checkout: string): Promise<typeof Kafka> {
  const path = createRequire(join(checkout, 'package.json')).resolve('@platformatic/kafka');
  return (await import(pathToFileURL(path).href)) as typeof Kafka;
}

/** The clients and the individual steps that populate the broker. */
class Writer {
  readonly #kafka: typeof Kafka;
  readonly #checkout: string;
  readonly #bootstrap: string;
  readonly #admin: Kafka.Admin;
  readonly #producer: Kafka.Producer;
  readonly #idempotent: Kafka.Producer;
  #members: Kafka.Consumer[] = [];

  constructor(kafka: typeof Kafka, checkout: string, broker: BrokerProcess) {
    this.#kafka = kafka;
    this.#checkout = checkout;
    this.#bootstrap = broker.bootstrap;
    const options = {
      clientId: 'writer',
      bootstrapBrokers: [broker.bootstrap],
      retries: 10,
      retryDelay: 200,
    };
    this.#admin = new kafka.Admin(options);
    this.#producer = new kafka.Producer(options);
    this.#idempotent = new kafka.Producer({ ...options, idempotent: true });
  }

  async createTopics(): Promise<void> {
    for (const [topic, { partitions, configs }] of Object.entries(TOPICS))
      await this.#admin.createTopics({
        topics: [{ topic, partitions, replicas: 1 }],
        configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
      });
    // Cover both a recreated topic and a deleted topic.
    for (const topic of ['made-again', 'gone']) {
      await this.#admin.createTopics({ topics: [{ topic, partitions: 1, replicas: 1 }] });
      await this.#admin.deleteTopics({ topics: [topic] });
    }
    await this.#admin.createTopics({ topics: [{ topic: 'made-again', partitions: 2, replicas: 1 }] });
  }

  async write(half: 0 | 1): Promise<void> {
    for (const batch of batchesOf(half)) await this.#send(batch);
    if (half === 1)
      await this.#admin.createPartitions({
        topics: [{ name: 'made-again', count: 4, assignments: [{ brokerIds: [1] }, { brokerIds: [1] }] }],
      });
    const lines = Array.from({ length: 300 }, (_, i) => `key ${i}:${half} value ${i}\n`).join('');
    const commandArgs = [
      'produce',
      'made-again',
      '--key-separator',
      ':',
      '--compression',
      half === 0 ? 'lz4' : 'zstd',
    ];
    await this.#command([...commandArgs, '--header', `half=${half}`], lines);
  }

  async #send({ codec, isIdempotent = false, records }: NewBatch): Promise<void> {
    const messages = records.map(({ topic, partition, key, value, headers = {}, timestampMs }) => ({
      topic,
      partition,
      timestamp: BigInt(timestampMs),
      ...(key === undefined ? {} : { key: Buffer.from(key) }),
      ...(value === undefined ? {} : { value }),
      headers: new Map(Object.entries(headers).map(([name, text]) => [Buffer.from(name), Buffer.from(text)])),
    }));
    const producer = isIdempotent ? this.#idempotent : this.#producer;
    await producer.send({ messages, acks: -1, compression: codec });
  }

  /** Sets one dynamic config for each resource type. */
  async configure(): Promise<void> {
    const { ConfigResourceTypes: types, IncrementalAlterConfigOperationTypes: operations } = this.#kafka;
    const changes = [
      [types.BROKER, '1', 'log.cleaner.threads', '2'],
      [types.GROUP, 'consumer-group', 'consumer.session.timeout.ms', '60000'],
      [types.CLIENT_METRICS, 'subscription', 'interval.ms', '60000'],
      [types.TOPIC, 'made-again', 'retention.ms', '-1'],
    ] as const;
    await this.#admin.incrementalAlterConfigs({
      resources: changes.map(([resourceType, resourceName, name, value]) => ({
        resourceType,
        resourceName,
        configs: [{ name, configOperation: operations.SET, value }],
      })),
    });
  }

  /**
   * Creates two groups without members by committing offsets, and deletes one of them. Then consumes with the
   * CLI in a third group.
   */
  async commitOffsets(): Promise<void> {
    for (const groupId of ['without-members', 'deleted'])
      await this.#admin.alterConsumerGroupOffsets({
        groupId,
        topics: [
          { name: 'segments', partitionOffsets: [0, 1, 2].map((partition) => ({ partition, offset: 17n })) },
          { name: 'by-size', partitionOffsets: [{ partition: 0, offset: 3n }] },
        ],
      });
    await this.#admin.deleteGroups({ groups: ['deleted'] });
    await this.#command(['consume', 'made-again', '--group', 'command', '--max-messages', '100']);
  }

  /** Joins one member to a group of each protocol and commits offsets. */
  async joinGroups(): Promise<void> {
    const { Consumer, GroupProtocols } = this.#kafka;
    const options = { clientId: 'member', bootstrapBrokers: [this.#bootstrap], autocommit: false as const };
    const classicMember = new Consumer({
      ...options,
      groupId: 'classic-group',
      sessionTimeout: SESSION_TIMEOUT_MS,
      rebalanceTimeout: SESSION_TIMEOUT_MS,
    });
    const consumerProtocolMember = new Consumer({
      ...options,
      groupId: 'consumer-group',
      groupProtocol: GroupProtocols.CONSUMER,
    });
    this.#members = [classicMember, consumerProtocolMember];
    for (const member of this.#members) {
      await member.consume({ topics: ['segments', 'deleted-records'], mode: 'latest' });
      await eventually('the member has partitions', () => (member.assignments?.length ?? 0) > 0, {
        timeoutMs: TIMEOUT_MS,
      });
      const offsets = [0, 1, 2].map((partition) => ({
        topic: 'segments',
        partition,
        offset: BigInt(100 * partition + 42),
        leaderEpoch: 1,
      }));
      await member.commit({ offsets });
    }
  }

  async leaveGroups(): Promise<void> {
    for (const member of this.#members) {
      await member.close(true);
    }
    this.#members = [];
  }

  async deleteRecords(): Promise<void> {
    await this.#admin.deleteRecords({
      topics: [{ name: 'deleted-records', partitions: [{ partition: 0, offset: 7n }] }],
    });
  }

  /** Waits until retention has deleted the expired records of the first half. */
  async waitForTimeRetention(): Promise<void> {
    await eventually('old records are deleted', async () => (await this.#logStartOffset('by-time')) === 10n, {
      timeoutMs: TIMEOUT_MS,
    });
  }

  /**
   * Waits until size-based retention, the log cleaner, checkpoints and metadata snapshots have all caught up.
   */
  async waitForBackgroundWork(root: string): Promise<void> {
    const metadata = join(root, LOG_DIRECTORIES[0], '__cluster_metadata-0');
    await eventually(
      'the background work is done',
      async () =>
        (await this.#logStartOffset('by-size')) > 20n &&
        readdirSync(metadata).some((name) => name.endsWith('.checkpoint')) &&
        LOG_DIRECTORIES.some((name) => isCheckpointed(join(root, name, 'log-start-offset-checkpoint'))) &&
        isCompacted(root),
      { timeoutMs: TIMEOUT_MS, intervalMs: 500 },
    );
  }

  async #logStartOffset(name: string): Promise<bigint> {
    const [topic] = await this.#admin.listOffsets({
      // Timestamp -2 requests the earliest offset.
      topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: -2n }] }],
    });
    return topic?.partitions[0]?.offset ?? -1n;
  }

  async #command(commandArgs: readonly string[], input = ''): Promise<void> {
    const program = join(this.#checkout, 'dist/odradek.mjs');
    const args = [program, ...commandArgs, '--bootstrap-server', this.#bootstrap];
    await run(process.execPath, args, { input, timeoutMs: TIMEOUT_MS });
  }

  async close(): Promise<void> {
    for (const client of [this.#admin, this.#producer, this.#idempotent]) await client.close();
    for (const member of this.#members) await member.close(true).catch(() => undefined);
  }
}

/** Whether the checkpoint file has the log start offset that `deleteRecords` set. */
function isCheckpointed(path: string): boolean {
  return existsSync(path) && /^deleted-records 0 7$/m.test(readFileSync(path, 'utf8'));
}

/** Whether the cleaner has reached the active segment of the compacted topic. */
function isCompacted(root: string): boolean {
  for (const name of LOG_DIRECTORIES) {
    const partitionDirectory = join(root, name, 'compacted-0');
    if (!existsSync(partitionDirectory)) continue;
    const activeSegment = readdirSync(partitionDirectory)
      .filter((file) => file.endsWith('.log'))
      .sort()
      .at(-1);
    const checkpoint = readFileSync(join(root, name, 'cleaner-offset-checkpoint'), 'utf8');
    return Number(/^compacted 0 (\d+)$/m.exec(checkpoint)?.[1]) === Number.parseInt(activeSegment ?? '', 10);
  }
  assert.fail('the compacted topic has no log');
}
