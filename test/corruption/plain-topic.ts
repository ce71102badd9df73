import assert from 'node:assert/strict';
import { BATCH_SIZE_THRESHOLDS } from '../../sim/core/batch-sizes.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { BatchView } from '../../src/records/batch.ts';
import { buildCompressedBatch } from '../../src/records/builder.ts';
import { ListOffsets } from '../broker/helpers/apis.ts';
import { batchOf, type BrokerHarness, compute } from '../broker/helpers/broker-harness.ts';
import { readTopic } from './topic-checks.ts';
import { type Dataset, type Outcome, START_MS } from './dataset.ts';
import { Codec } from '../harness/data/codecs.ts';

/** Position in a batch of the first byte covered by the CRC. */
const CRC_COVERAGE_START = 21;
/** Batches per half, and records per batch. */
const BATCHES = 5;
const RECORDS = 2;

/** Describes the batches written to a topic. */
interface TopicSpec {
  readonly topic: string;
  readonly codec: CompressionCodec;
  readonly producerId: number;
  /** Value sizes for the last record of each batch, used in rotation. Values are small if omitted. */
  readonly valueBytes?: readonly number[];
}

const SPECS: readonly TopicSpec[] = [
  { topic: 'plain', codec: Codec.NONE, producerId: -1 },
  { topic: 'gzip', codec: Codec.GZIP, producerId: -1 },
  { topic: 'zstd', codec: Codec.ZSTD, producerId: 7 },
];

/** Upper bound on the size of a batch, excluding the value that `valueBytes` sizes. */
const OVERHEAD_BYTES = 160;

interface WrittenBatch {
  /** The bytes that the CRC covers, as latin1 text. */
  readonly covered: string;
  readonly lastOffset: number;
  readonly timestampMs: number;
}

/**
 * A topic of ordinary batches in several segments. Every surviving batch must read back unchanged. If none is
 * missing, each must also be found by offset and by timestamp.
 */
export class PlainTopic implements Dataset {
  readonly topic: string;
  readonly isCompacted = false;
  readonly #spec: TopicSpec;
  readonly #batches = new Map<number, WrittenBatch>();

  constructor(spec: TopicSpec) {
    this.topic = spec.topic;
    this.#spec = spec;
  }

  /** Returns an uncompressed topic, a compressed one, and a compressed one with an idempotent producer. */
  static all(): PlainTopic[] {
    return SPECS.map((spec) => new PlainTopic(spec));
  }

  /** Returns a topic with batches near the broker's buffer sizes, up to the maximum batch size. */
  static large(): PlainTopic {
    const valueBytes = BATCH_SIZE_THRESHOLDS.map((limit) => limit - OVERHEAD_BYTES);
    return new PlainTopic({ topic: 'large', codec: Codec.NONE, producerId: 7, valueBytes });
  }

  async write(harness: BrokerHarness, half: number): Promise<void> {
    const { topic } = this;
    if (half === 0)
      await harness.createTopic(topic, 1, { 'segment.ms': '3000', 'index.interval.bytes': '150' });
    for (let n = half * BATCHES; n < (half + 1) * BATCHES; n++) {
      const timestampMs = START_MS + n * 1000;
      const batch = await this.#batch(n, timestampMs);
      const result = await harness.produce(topic, batch);
      assert.equal(result.errorCode, 0, result.errorMessage ?? '');
      const baseOffset = Number(result.baseOffset);
      const lastOffset = baseOffset + RECORDS - 1;
      this.#batches.set(baseOffset, { covered: coveredBytes(batch, 0), lastOffset, timestampMs });
    }
  }

  #batch(n: number, timestampMs: number): Promise<Buffer> {
    const { topic, codec, producerId, valueBytes } = this.#spec;
    const values = Array.from({ length: RECORDS }, (_, k) => `${topic} ${n} ${k} xxxxxxxx`);
    const lastBytes = valueBytes?.[n % valueBytes.length] ?? 0;
    values[RECORDS - 1] = (values[RECORDS - 1] as string).padEnd(lastBytes, 'x');
    const producer = producerId < 0 ? {} : { producerId, producerEpoch: 0, baseSequence: n * RECORDS };
    if (codec === Codec.NONE) return Promise.resolve(batchOf(values, producer, timestampMs));
    const records = values.map((value) => ({ key: null, value: Buffer.from(value), timestampMs }));
    return new Promise((resolve, reject) => {
      buildCompressedBatch({ records, ...producer }, { codec, level: null }, compute, (error, batch) =>
        batch === null ? reject(error as Error) : resolve(batch),
      );
    });
  }

  async check(harness: BrokerHarness, allowsBadHeader: boolean): Promise<Outcome> {
    const seen = new Set<string>();
    const outcome = await readTopic(harness, this.topic, {}, (view, bytes, position) => {
      const covered = coveredBytes(bytes, position);
      const known = this.#batches.get(view.baseOffset);
      // With a corrupt header the batch may appear at another offset, but its contents must have been
      // written.
      const isKnown = allowsBadHeader
        ? [...this.#batches.values()].some((written) => written.covered === covered)
        : known?.covered === covered;
      assert.ok(
        isKnown,
        `the batch at offset ${view.baseOffset} of ${this.topic} differs from what was written`,
      );
      seen.add(covered);
    });
    if (outcome !== 'complete') return outcome;
    if (seen.size < this.#batches.size) return 'incomplete';
    if (!allowsBadHeader) await this.#checkLookups(harness);
    return 'complete';
  }

  /** Checks that every batch is found by offset and by timestamp. */
  async #checkLookups(harness: BrokerHarness): Promise<void> {
    const { topic } = this;
    for (const [baseOffset, { lastOffset, timestampMs }] of this.#batches) {
      const { records } = await harness.fetch(topic, lastOffset, { maxBytes: 1 });
      assert.ok(
        records !== null && records.length > 0,
        `a fetch at offset ${lastOffset} of ${topic} returned no records`,
      );
      assert.equal(new BatchView().moveTo(records, 0).baseOffset, baseOffset);
      const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: timestampMs }];
      const response = await harness.env.wait(
        harness.client.call(ListOffsets, 5, {
          replicaId: -1,
          isolationLevel: 0,
          topics: [{ name: topic, partitions }],
        }),
      );
      const foundOffset = Number(response.topics[0]?.partitions[0]?.offset);
      assert.equal(foundOffset, baseOffset, `wrong offset for timestamp ${timestampMs} in ${topic}`);
    }
  }
}

function coveredBytes(bytes: Buffer, start: number): string {
  const end = start + new BatchView().moveTo(bytes, start).sizeBytes;
  return bytes.toString('latin1', start + CRC_COVERAGE_START, end);
}
