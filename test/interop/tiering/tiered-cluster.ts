import assert from 'node:assert/strict';
import { createReadStream, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import { parseRecordKey } from '../../../sim/core/events.ts';
import { Random } from '../../../src/base/random.ts';
import { Testbed, type TestbedPlan } from '../../chaos/testbed.ts';
import type { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { MIXED, parseSizedValue } from '../../harness/data/sized-records.ts';
import { SEED } from '../../harness/rounds.ts';
import { run, type RunOptions } from '../../harness/run.ts';
import {
  fastTieringSettings,
  TIERED_TOPIC_CONFIGS,
  type TierOffsets,
  tierOffsets,
} from '../../harness/tiering/tiered-topics.ts';
import { eventually } from '../../harness/wait.ts';
import { type ConsumedRecord, TRANSACTIONS, TransactionLoad } from '../../migration/transaction-load.ts';

export const NODE_IDS = [1, 2, 3];
export const TOPIC = TRANSACTIONS.name;
export const WAIT = { timeoutMs: 45_000, intervalMs: 100 };

export interface TieredClusterPlan extends Required<Pick<TestbedPlan, 'directory' | 'program' | 'settings'>> {
  readonly segmentBytes: number;
  readonly producers: number;
  readonly maxRecordsPerTransaction: number;
}

/** Three nodes with a tiered topic, in which transactional producers keep committing and aborting. */
export class TieredCluster {
  readonly testbed: Testbed;
  readonly load: TransactionLoad;
  readonly #t: TestContext;
  readonly #startedMs = performance.now();

  private constructor(t: TestContext, testbed: Testbed) {
    const { ports, close } = realPorts();
    this.#t = t;
    this.testbed = testbed;
    this.load = new TransactionLoad(ports, testbed.cluster.bootstrap.split(','), 0, new Random(SEED));
    t.after(async () => {
      this.load.close();
      await close();
    });
  }

  /** Everything is stopped after the test. */
  static async start(t: TestContext, plan: TieredClusterPlan): Promise<TieredCluster> {
    const nodes = NODE_IDS.length;
    const testbed = await Testbed.start({
      nodes,
      target: 'odradek',
      program: plan.program,
      replicationFactor: nodes,
      minInsyncReplicas: nodes - 1,
      directory: plan.directory,
      isolated: false,
      settings: { ...fastTieringSettings(nodes), ...plan.settings },
    });
    t.after(() => testbed.close());
    const configs = { ...TIERED_TOPIC_CONFIGS, 'segment.bytes': String(plan.segmentBytes) };
    await testbed.createTopics([{ name: TOPIC, numPartitions: TRANSACTIONS.partitions, configs }]);
    await testbed.waitUntilInSync(WAIT.timeoutMs);
    const cluster = new TieredCluster(t, testbed);
    for (let i = 0; i < plan.producers; i++)
      cluster.load.addProducer(`shop-${i}`, plan.maxRecordsPerTransaction);
    return cluster;
  }

  offsets(partition: number): Promise<TierOffsets> {
    return this.testbed.withAdmin((admin) => tierOffsets(admin, TOPIC, partition));
  }

  /** Like `eventually`, but fails as soon as a client has seen a violation. */
  async waitUntil(description: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const probe = () => {
      this.#assertNoViolations();
      return isDone();
    };
    await eventually(description, probe, WAIT);
  }

  /** Stops the load, checks its history against a read from offset 0, and returns the records read. */
  async finish(): Promise<readonly (readonly ConsumedRecord[])[]> {
    await this.load.finish();
    this.#assertNoViolations();
    return this.load.audited;
  }

  /** Reads the committed records from offset 0 to the last stable offset. */
  readWithKcat(kcat: string, partition: number): Promise<ConsumedRecord[]> {
    const args = [
      [
        '-C',
        '-b',
        this.testbed.cluster.bootstrap,
        '-t',
        TOPIC,
        '-p',
        String(partition),
        '-o',
        '0',
        '-e',
        '-q',
      ],
      ['-X', 'isolation.level=read_committed', '-X', 'auto.offset.reset=error', '-X', 'check.crcs=true'],
      // kcat exits only after an empty response, which a long poll never gets while the producers run.
      ['-X', 'fetch.wait.max.ms=10'],
      ['-f', 'Offset:%o\t%k\t%s\n'],
    ];
    return this.#parseOutput((options) => run(kcat, args.flat(), options));
  }

  /** Reads `count` committed records from offset 0. */
  readWithJava(tools: KafkaTools, partition: number, count: number): Promise<ConsumedRecord[]> {
    const args = [
      ['--bootstrap-server', this.testbed.cluster.bootstrap, '--topic', TOPIC],
      ['--partition', String(partition), '--offset', '0', '--max-messages', String(count)],
      ['--isolation-level', 'read_committed', '--command-property', 'auto.offset.reset=none'],
      ['--formatter-property', 'print.offset=true', '--formatter-property', 'print.key=true'],
    ];
    return this.#parseOutput((options) =>
      tools.run('org.apache.kafka.tools.consumer.ConsoleConsumer', args.flat(), options),
    );
  }

  logProgress(step: string): void {
    const seconds = ((performance.now() - this.#startedMs) / 1000).toFixed(0);
    const megabytes = (this.load.committedBytes / 2 ** 20).toFixed(0);
    this.#t.diagnostic(`${seconds} s: ${step}; ${megabytes} MiB in ${this.load.summary}`);
  }

  /** Runs a consumer that prints the offset, key and value of each record, and verifies the values. */
  async #parseOutput(consume: (options: RunOptions) => Promise<unknown>): Promise<ConsumedRecord[]> {
    const stdoutFile = join(this.testbed.plan.directory, 'consumed');
    await consume({ timeoutMs: WAIT.timeoutMs, stdoutFile });
    const records: ConsumedRecord[] = [];
    for await (const line of createInterface({ input: createReadStream(stdoutFile) })) {
      const [offset = '', key = '', value = ''] = line.slice('Offset:'.length).split('\t');
      const record = parseRecordKey(key);
      assert.ok(
        record !== null && parseSizedValue(Buffer.from(value), MIXED) === record.number,
        `the record at offset ${offset} was never written`,
      );
      records.push({ offset: Number(offset), record });
    }
    rmSync(stdoutFile);
    return records;
  }

  #assertNoViolations(): void {
    assert.deepEqual(
      this.load.history.violations.map(({ message }) => message),
      [],
    );
  }
}

/** Reports only the first difference, because a diff of the whole lists would take minutes. */
export function assertSameRecords(
  actual: readonly ConsumedRecord[],
  expected: readonly ConsumedRecord[],
): void {
  for (let i = 0; i < Math.max(actual.length, expected.length); i++) assert.deepEqual(actual[i], expected[i]);
}
