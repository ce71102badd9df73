// Whatever Odradek or Kafka accepts can be replicated, searched, delivered, compacted and recovered.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { Random } from '../../src/base/random.ts';
import type { Compute } from '../../src/io/compute.ts';
import { AddonCompute } from '../../src/io/node/addon/compute.ts';
import { loadAddon } from '../../src/io/node/addon/loader.ts';
import { PortableCompute } from '../../src/io/node/portable/compute.ts';
import { produceRules } from '../../src/log/append/produce-rules.ts';
import type { PartitionLog } from '../../src/log/partition-log.ts';
import { readBatches } from '../../src/log/testing/log-harness.ts';
import {
  assignOffsetAndEpoch,
  BATCH_HEADER_BYTES,
  BatchField,
  BatchView,
  isCrcValid,
} from '../../src/records/batch.ts';
import { BLOCK_BUDGET_BYTES, BlockBudget } from '../../src/records/block-budget.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { openBlock, openRecords } from '../../src/records/reader.ts';
import { ProduceValidator } from '../../src/records/validate.ts';
import { DescribeProducers, ListOffsets, Produce } from '../broker/helpers/apis.ts';
import { compute } from '../broker/helpers/broker-harness.ts';
import { patchBatch } from '../broker/helpers/malformed-batches.ts';
import { maxTimestampOf, type OddBatch, oddBatch, type OddRecord } from '../broker/helpers/odd-batches.ts';
import { IS_FULL, SEED } from '../harness/rounds.ts';
import { ShareCluster } from './share-cluster.ts';

const BATCHES_PER_ROUND = 40;
const BROKERS = [1, 2, 3];
const MAX_TIMESTAMP = -3n;
const { binding } = loadAddon();
const computes = [new PortableCompute(), ...(binding === null ? [] : [new AddonCompute(binding)])];

/** One compacted partition on three brokers, and the records that it should contain. */
class ModeledPartition {
  readonly #cluster: ShareCluster;
  readonly #topic: string;
  #expected: (OddRecord & { readonly offset: number })[] = [];

  constructor(cluster: ShareCluster, topic: string) {
    this.#cluster = cluster;
    this.#topic = topic;
  }

  get #leader(): number {
    return this.#cluster.brokers.partition(this.#topic).leader;
  }

  #log(brokerId = this.#leader): PartitionLog {
    return this.#cluster.brokers.broker(brokerId).partition(this.#topic, 0)?.log ?? assert.fail('no log');
  }

  /** Also checks that native and portable validation yield the batch that the simulated broker stores. */
  async produce({ bytes, records }: OddBatch): Promise<void> {
    const log = this.#log();
    const baseOffset = log.logEndOffset;
    patchBatch(bytes, () => bytes.writeBigInt64BE(0n, BatchField.maxTimestamp));
    const topicData = [{ name: this.#topic, partitionData: [{ index: 0, records: bytes }] }];
    const nowMs = this.#cluster.brokers.clock.wallMs();
    const results = await Promise.all(computes.map((each) => validate(each, bytes, log, nowMs)));
    const errorCode = typeof results[0] === 'number' ? results[0] : ErrorCode.NONE;
    if (records.every(({ key, timestamp }) => key !== null && timestamp > -(2n ** 62n)))
      assert.equal(errorCode, ErrorCode.NONE);
    // The second attempt of an idempotent producer is a duplicate.
    for (let attempts = new BatchView().moveTo(bytes, 0).hasProducerId ? 2 : 1; attempts > 0; attempts--) {
      const { responses } = await this.#cluster.call(this.#leader, Produce, 12, {
        acks: -1,
        timeoutMs: 30_000,
        topicData,
      });
      assert.equal(responses[0]?.partitionResponses[0]?.errorCode, errorCode);
    }
    const stored = batchesOf(log, baseOffset)[0] ?? errorCode;
    for (const result of results) assert.deepEqual(contentOf(result), contentOf(stored));
    if (errorCode === ErrorCode.NONE) this.#expect(records, baseOffset);
  }

  /** Appends the batch without corrections, as if it had been copied from a Kafka leader. */
  async store({ bytes: buffer, records }: OddBatch): Promise<void> {
    const log = this.#log();
    const { brokers } = this.#cluster;
    this.#expect(records, log.logEndOffset);
    assignOffsetAndEpoch(buffer, 0, log.logEndOffset, log.latestEpoch);
    const request = {
      buffer,
      start: 0,
      end: buffer.length,
      leaderEpoch: -1,
      produceVersion: 0,
      nowMs: brokers.clock.wallMs(),
    };
    await brokers.wait(new Promise((resolve) => log.append({ ...request, origin: 'replica' }, resolve)));
  }

  #expect(records: readonly OddRecord[], baseOffset: number): void {
    this.#expected.push(...records.map((record, i) => ({ ...record, offset: baseOffset + i })));
  }

  async compact({ expiresTombstones }: { expiresTombstones: boolean }): Promise<void> {
    const { brokers } = this.#cluster;
    for (const id of BROKERS) await brokers.wait(brokers.broker(id).maintenance.compact(this.#topic));
    const latest = new Map(this.#expected.map(({ key, offset }) => [key, offset]));
    this.#expected = this.#expected.filter(
      ({ key, value, offset }) =>
        key !== null && latest.get(key) === offset && !(expiresTombstones && value === null),
    );
  }

  checkRecords(): void {
    const expected = this.#expected.map(({ offset, key, value, timestamp }) => [
      offset,
      key,
      value,
      Number(timestamp),
    ]);
    for (const id of BROKERS) {
      const actual: unknown[] = [];
      for (const batch of batchesOf(this.#log(id)))
        openRecords(batch, 0, compute, (error, records) => {
          for (const { offset, key, value, timestampMs } of records ?? assert.fail(error as Error))
            actual.push([offset, key?.toString() ?? null, value?.toString() ?? null, timestampMs]);
        });
      assert.deepEqual(actual, expected);
      this.#cluster.brokers.broker(id).checkInvariants();
    }
  }

  /** Lookups compare timestamps as doubles. */
  async checkLookups(random: Random): Promise<void> {
    const max = maxTimestampOf(this.#expected);
    const samples = Array.from({ length: 10 }, () => random.pick(this.#expected).timestamp);
    for (const timestamp of [MAX_TIMESTAMP, 0n, ...samples.filter((sample) => sample >= 0n)]) {
      const topics = [{ name: this.#topic, partitions: [{ partitionIndex: 0, timestamp }] }];
      const response = await this.#cluster.call(this.#leader, ListOffsets, 9, {
        replicaId: -1,
        isolationLevel: 0,
        topics,
      });
      const target = Number(timestamp === MAX_TIMESTAMP ? max : timestamp);
      const first = this.#expected.find((record) => Number(record.timestamp) >= target);
      const found = response.topics[0]?.partitions[0];
      assert.deepEqual(
        [timestamp, found?.offset, Number(found?.timestamp)],
        [timestamp, first?.offset, Number(first?.timestamp)],
      );
    }
    const topics = [{ name: this.#topic, partitionIndexes: [0] }];
    const described = await this.#cluster.call(this.#leader, DescribeProducers, 0, { topics });
    assert.equal(described.topics[0]?.partitions[0]?.activeProducers.length, this.#log().producerCount);
  }

  async checkShareDelivery(): Promise<void> {
    assert.equal(await this.#cluster.alterOffset(this.#topic, 0), ErrorCode.NONE);
    const member = await this.#cluster.member(this.#topic);
    const undelivered = new Set(this.#expected.map(({ offset }) => offset));
    while (undelivered.size > 0) {
      const ranges = await member.fetch();
      assert.match(ranges, /^[\d -]+$/);
      for (const [range, first, last = first] of ranges.matchAll(/(\d+)(?:-(\d+))?/g)) {
        for (let offset = Number(first); offset <= Number(last); offset++) undelivered.delete(offset);
        assert.equal(await member.acknowledge(`accept ${range}`), 'NONE');
      }
    }
    await member.close();
  }
}

function batchesOf(log: PartitionLog, offset = 0): Buffer[] {
  if (offset === log.logEndOffset) return [];
  const batches = readBatches(log, offset, {
    maxBytes: 1 << 30,
    upperBoundOffset: log.logEndOffset,
    minOneBatch: true,
  });
  return [...batches, ...batchesOf(log, new BatchView().moveTo(batches.at(-1) as Buffer, 0).endOffset)];
}

/** Decompresses a batch, because synchronous and streaming compression may yield different bytes. */
function contentOf(batch: Buffer | ErrorCode): unknown {
  if (typeof batch === 'number') return batch;
  assert.ok(isCrcValid(compute, batch, 0, batch.length));
  const parts = [batch.subarray(BatchField.attributes, BATCH_HEADER_BYTES)];
  openBlock(batch, 0, compute, (error, block) => {
    const { buffer, start, end } = block ?? assert.fail(error as Error);
    parts.push(buffer.subarray(start, end));
  });
  return parts;
}

/** Returns the accepted batch or the error code. */
async function validate(
  implementation: Compute,
  bytes: Buffer,
  log: PartitionLog,
  nowMs: number,
): Promise<Buffer | ErrorCode> {
  const budget = new BlockBudget(BLOCK_BUDGET_BYTES);
  const validator = new ProduceValidator({ compute: implementation, budget, defer: setImmediate });
  const produced = { buffer: Buffer.from(bytes), start: 0, end: bytes.length, produceVersion: 12, nowMs };
  await new Promise<void>((resolve) =>
    validator.validate(produced, produceRules(log.topic, 0, log.config), resolve),
  );
  return validator.errorCode || validator.buffer.subarray(0, validator.end);
}

for (let seed = SEED; seed < SEED + (IS_FULL ? 30 : 1); seed++) {
  test(`odd batches pass through every reader of the log (seed ${seed})`, async () => {
    const random = new Random(seed);
    const cluster = await ShareCluster.start({ 'log.cleaner.backoff.ms': '3600000' });
    const { brokers } = cluster;
    const topic = {
      'cleanup.policy': 'compact',
      'compression.type':
        seed % 3 === 0 ? random.pick(['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd']) : 'producer',
      'delete.retention.ms': '1000',
      'index.interval.bytes': random.pick(['0', '4096']),
      'message.timestamp.after.max.ms': `${2n ** 63n - 1n}`,
    };
    await cluster.createQueue('odd', { topic });
    const partition = new ModeledPartition(cluster, 'odd');
    const next = (id: number): OddBatch => oddBatch(random, id, brokers.clock.wallMs());
    for (let i = 0; i < BATCHES_PER_ROUND; i++) await partition.produce(next(i));
    partition.checkRecords();
    for (let i = 0; i < BATCHES_PER_ROUND; i++) await partition.store(next(BATCHES_PER_ROUND + i));
    await brokers.runFor(2000);
    await partition.checkShareDelivery();

    for (const expiresTombstones of [false, true]) {
      for (const id of BROKERS) brokers.node(id).kill();
      await brokers.wait(Promise.all(BROKERS.map((id) => brokers.node(id).start())));
      await brokers.waitUntil('all replicas are in sync', () => brokers.partition('odd').isr.length === 3);
      await brokers.runFor(2000);
      await partition.checkLookups(random);
      await partition.produce(ordinaryBatch(brokers.clock.wallMs()));
      await brokers.runFor(2000);
      await partition.compact({ expiresTombstones });
      partition.checkRecords();
    }
    await partition.checkLookups(random);
    await partition.checkShareDelivery();
    await brokers.stop();
  });
}

/** Gives the cleaner a dirty record. */
function ordinaryBatch(timestampMs: number): OddBatch {
  const bytes = buildBatch(
    { records: [{ key: Buffer.from('k'), value: Buffer.from('v'), timestampMs }] },
    compute,
  );
  return { bytes, records: [{ key: 'k', value: 'v', timestamp: BigInt(timestampMs) }] };
}
