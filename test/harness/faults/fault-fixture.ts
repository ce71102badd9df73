import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { ErrorCode } from '../../../src/base/errors.ts';
import type { LogEvent } from '../../../src/base/log-events.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { CREATE_TOPICS } from '../../../src/client/apis.ts';
import { responseError } from '../../../src/client/client-error.ts';
import { Consumer } from '../../../src/client/consumer/consumer.ts';
import { AlterReplicaLogDirs, Metadata, Produce } from '../../broker/helpers/apis.ts';
import { batchOf } from '../../broker/helpers/broker-harness.ts';
import { TestClient } from '../../broker/helpers/test-client.ts';
import type { BrokerProcess } from '../brokers/broker-process.ts';
import { isEvent } from '../logged-events.ts';
import { prepareOdradek } from '../brokers/odradek-broker.ts';
import { realPorts } from '../clients/real-ports.ts';
import { temporaryDirectory } from '../temporary.ts';
import { eventually, TIMEOUT_FACTOR } from '../wait.ts';

/** A Produce version that identifies topics by name. */
const PRODUCE_VERSION = 11;
const METADATA_VERSION = 9;
const READ_TIMEOUT_MS = 120_000;

/** The topic used by all fault tests. It has one partition in each log directory. */
export const TOPIC = 't';

export interface ProduceResult {
  readonly errorCode: ErrorCode;
  readonly baseOffset: number;
}

/**
 * A broker process with two log directories and a metadata directory for tests to inject faults into. Tracks
 * acknowledged records for later verification.
 */
export class FaultFixture {
  readonly broker: BrokerProcess;
  /** The two log directories. */
  readonly directories: readonly [string, string];
  readonly #ports = realPorts();
  readonly #acknowledged = new Map<number, Map<number, string>>();
  #client: TestClient | null = null;

  private constructor(broker: BrokerProcess, directories: readonly [string, string]) {
    this.broker = broker;
    this.directories = directories;
  }

  /**
   * Starts the broker, which is killed after the test.
   * @param prepare called before the broker starts, with the parent path of the directories `a`, `b` and
   * `metadata`. Returns a cleanup function.
   */
  static async start(
    t: TestContext,
    prepare: (parent: string) => () => void = () => () => undefined,
    settings: Readonly<Record<string, string>> = {},
  ): Promise<FaultFixture> {
    const { path, remove } = temporaryDirectory('faults');
    const cleanup = prepare(path);
    const directories = [join(path, 'a'), join(path, 'b')] as const;
    const { process: broker } = await prepareOdradek(directories.join(','), {
      'metadata.log.dir': join(path, 'metadata'),
      ...settings,
    });
    const fixture = new FaultFixture(broker, directories);
    t.after(async () => {
      await fixture.#close();
      cleanup();
      remove();
    });
    await broker.start();
    return fixture;
  }

  /** Creates `TOPIC` and waits until both partition directories exist. */
  async createTopic(configs: Readonly<Record<string, string>> = {}): Promise<void> {
    await this.createNamedTopic(TOPIC, 2, configs);
    await eventually(
      'both partition directories exist',
      () =>
        [0, 1].every((partition) =>
          this.directories.some((path) => existsSync(join(path, `${TOPIC}-${partition}`))),
        ),
      { timeoutMs: 10_000 },
    );
  }

  /** Creates a topic, retrying while the controller is unavailable. */
  async createNamedTopic(
    name: string,
    numPartitions: number,
    configs: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    const admin = new Admin(this.#ports.ports, { bootstrap: [this.broker.bootstrap], timeoutMs: 30_000 });
    try {
      // `createTopics` would retry the NOT_CONTROLLER of a controller whose disk has failed.
      const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value }));
      const topic = { name, numPartitions, replicationFactor: 1, assignments: [], configs: entries };
      const { topics } = await admin.request(CREATE_TOPICS, () => ({ topics: [topic], timeoutMs: 30_000 }));
      for (const { errorCode, errorMessage } of topics)
        if (errorCode !== 0) throw responseError(`create topic ${name}`, errorCode, errorMessage);
    } finally {
      admin.close();
    }
  }

  /** Returns the partition that is stored in `directory`. */
  partitionIn(directory: string): number {
    const found = [0, 1].find((partition) => existsSync(join(directory, `${TOPIC}-${partition}`)));
    assert.notEqual(found, undefined, `${directory} contains no partition`);
    return found as number;
  }

  /** Returns the path of the first segment of the partition in `directory`. */
  logFile(directory: string): string {
    return join(directory, `${TOPIC}-${this.partitionIn(directory)}`, `${'0'.repeat(20)}.log`);
  }

  /** Produces one record without retries and tracks it if it is acknowledged. */
  async produce(partition: number, value: string): Promise<ProduceResult> {
    return this.#produceWith(await this.#sharedClient(), partition, value);
  }

  /** Like `produce`, but uses a new connection. */
  async produceOnNewConnection(partition: number, value: string): Promise<ProduceResult> {
    return this.#produceWith(await this.#connect(), partition, value);
  }

  async #produceWith(client: TestClient, partition: number, value: string): Promise<ProduceResult> {
    const response = await client.call(Produce, PRODUCE_VERSION, {
      transactionalId: null,
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ name: TOPIC, partitionData: [{ index: partition, records: batchOf([value]) }] }],
    });
    const { errorCode, baseOffset } = response.responses[0]?.partitionResponses[0] ?? {
      errorCode: ErrorCode.UNKNOWN_SERVER_ERROR,
      baseOffset: -1,
    };
    if (errorCode === ErrorCode.NONE) {
      const offsets = this.#acknowledged.get(partition) ?? new Map<number, string>();
      this.#acknowledged.set(partition, offsets);
      assert.equal(offsets.has(baseOffset), false, `offset ${baseOffset} was acknowledged twice`);
      offsets.set(baseOffset, value);
    }
    return { errorCode, baseOffset };
  }

  /** Produces one record and asserts that it is acknowledged. */
  async mustProduce(partition: number, value: string): Promise<void> {
    assert.equal((await this.produce(partition, value)).errorCode, ErrorCode.NONE);
  }

  /** Returns the partition's leader according to Metadata, or -1. */
  async leaderOf(partition: number): Promise<number> {
    const client = await this.#sharedClient();
    const { topics } = await client.call(Metadata, METADATA_VERSION, {
      topics: [{ name: TOPIC }],
      allowAutoTopicCreation: false,
    });
    return topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId ?? -1;
  }

  /** Requests a move of the replica to the log directory `path`. */
  async moveReplica(partition: number, path: string): Promise<ErrorCode> {
    const client = await this.#sharedClient();
    const { results } = await client.call(AlterReplicaLogDirs, 2, {
      dirs: [{ path, topics: [{ name: TOPIC, partitions: [partition] }] }],
    });
    return results[0]?.partitions[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
  }

  /** Asserts that every acknowledged record of the partition can be read at its acknowledged offset. */
  async checkAcknowledged(partition: number): Promise<void> {
    const expected = this.#acknowledged.get(partition) ?? new Map<number, string>();
    const unread = new Map(expected);
    const consumer = new Consumer(this.#ports.ports, { bootstrap: [this.broker.bootstrap] });
    consumer.assign([{ topic: TOPIC, partition, offset: 'earliest' }]);
    const deadlineMs = performance.now() + READ_TIMEOUT_MS * TIMEOUT_FACTOR;
    try {
      while (unread.size > 0) {
        assert.ok(performance.now() < deadlineMs, `cannot read ${unread.size} acknowledged records`);
        for (const { records } of await consumer.fetch(2_000)) {
          for (const { offset, value } of records) {
            const expectedValue = expected.get(offset);
            if (expectedValue !== undefined)
              assert.ok(value?.toString() === expectedValue, `wrong value at offset ${offset}`);
            unread.delete(offset);
          }
        }
      }
    } finally {
      consumer.close();
    }
  }

  /** Returns the broker's log lines with this event code. */
  lines(event: LogEvent): string[] {
    return this.broker.lines.filter(isEvent(event));
  }

  async killAndRestart(): Promise<void> {
    await this.broker.kill();
    this.#client = null;
    await this.broker.start();
  }

  /** Retries producing a record to the partition until it is acknowledged. */
  async waitUntilWritable(partition: number): Promise<void> {
    await eventually(
      `partition ${partition} accepts writes again`,
      async () => (await this.produce(partition, 'again')).errorCode === ErrorCode.NONE,
      { timeoutMs: 20_000, intervalMs: 100 },
    );
  }

  async #sharedClient(): Promise<TestClient> {
    if (this.#client === null || this.#client.closeReason !== null) this.#client = await this.#connect();
    return this.#client;
  }

  async #connect(): Promise<TestClient> {
    const address = { host: '127.0.0.1', port: this.broker.port };
    const client = new TestClient(this.#ports.ports.network, address);
    await client.open();
    return client;
  }

  async #close(): Promise<void> {
    await this.broker.kill();
    this.#client?.close();
    await this.#ports.close();
  }
}
