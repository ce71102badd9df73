import assert from 'node:assert/strict';
import { buildBatch } from '../../src/records/builder.ts';
import { type BrokerHarness, compute, recordsIn } from '../broker/helpers/broker-harness.ts';
import { readTopic } from './topic-checks.ts';
import { type Dataset, type Outcome, START_MS } from './dataset.ts';

const KEYS = 3;
/** Batches per half, and records per batch. */
const BATCHES = 6;
const RECORDS = 2;

/**
 * A compacted topic. Every surviving record must match what was written at its offset. The data is complete
 * if the newest record of each key is present.
 */
export class CompactedTopic implements Dataset {
  readonly topic = 'compacted';
  readonly isCompacted = true;
  /** `key=value` by offset. */
  readonly #written = new Map<number, string>();
  /** The newest `key=value` of each key. */
  readonly #newest = new Map<string, string>();

  async write(harness: BrokerHarness, half: number): Promise<void> {
    if (half === 0) {
      const configs = { 'cleanup.policy': 'compact', 'segment.ms': '3000', 'index.interval.bytes': '150' };
      await harness.createTopic(this.topic, 1, configs);
    }
    for (let n = half * BATCHES; n < (half + 1) * BATCHES; n++) {
      const timestampMs = START_MS + n * 1000;
      const texts = Array.from({ length: RECORDS }, (_, k) => [`key ${(n + k) % KEYS}`, `value ${n} ${k}`]);
      const records = texts.map(([key, value]) => ({
        key: Buffer.from(key as string),
        value: Buffer.from(value as string),
        timestampMs,
      }));
      const result = await harness.produce(this.topic, buildBatch({ records }, compute));
      assert.equal(result.errorCode, 0, result.errorMessage ?? '');
      for (const [k, [key, value]] of texts.entries()) {
        this.#written.set(Number(result.baseOffset) + k, `${key}=${value}`);
        this.#newest.set(key as string, `${key}=${value}`);
      }
    }
  }

  async check(harness: BrokerHarness, allowsBadHeader: boolean): Promise<Outcome> {
    const seen = new Set<string>();
    const writtenTexts = new Set(this.#written.values());
    const outcome = await readTopic(harness, this.topic, {}, (view, bytes, position) => {
      for (const { offset, key, value } of recordsIn(bytes.subarray(position, position + view.sizeBytes))) {
        const text = `${String(key)}=${String(value)}`;
        if (allowsBadHeader) assert.ok(writtenTexts.has(text), `${text} was never written`);
        else
          assert.equal(
            text,
            this.#written.get(offset),
            `the record at offset ${offset} of ${this.topic} differs from what was written`,
          );
        seen.add(text);
      }
    });
    const isComplete = [...this.#newest.values()].every((text) => seen.has(text));
    return outcome === 'complete' && !isComplete ? 'incomplete' : outcome;
  }
}
