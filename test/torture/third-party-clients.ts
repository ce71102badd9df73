import type { Random } from '../../src/base/random.ts';
import { findTool } from '../harness/environment.ts';
import { KafkaTools } from '../harness/brokers/kafka-tools.ts';
import { MIXED, MOSTLY_SMALL, type SizeMix } from '../harness/data/sized-records.ts';
import { LineProducer } from './line-producer.ts';
import { verify } from './verify.ts';
import type { CrashingBroker } from './crashing-broker.ts';

/** Records sent by the kcat that runs to completion before each kill. */
const KCAT_RECORDS_PER_KILL = 20_000;
/** Enough that kcat is still sending when the broker is killed. */
const INTERRUPTED_RECORDS = 100_000;
/** Records sent to each producer before a kill, and again while the broker is down. */
const JAVA_RECORDS_PER_KILL = 300;
/** `batch.size` of each Java producer. */
const JAVA_BATCH_BYTES = [1_000, 16_384, 262_144, 1_000_000];
/** Overrides that let batches fill up and keep the producer retrying while the broker is down. */
const JAVA_PROPERTIES = {
  'linger.ms': 20,
  retries: 2_147_483_647,
  'request.timeout.ms': 5_000,
  'delivery.timeout.ms': 600_000,
  'max.block.ms': 600_000,
};

/** A single-partition topic in which every record's number must equal its offset. */
class NumberedLog {
  readonly topic: string;
  readonly mix: SizeMix;
  verifiedEnd = 0;

  constructor(topic: string, mix: SizeMix) {
    this.topic = topic;
    this.mix = mix;
  }

  /**
   * Verifies the records appended since the previous call.
   * @param minEndOffset the number of records known to be acknowledged.
   * @throws Error describing the first violation.
   */
  async verify(bootstrap: string, minEndOffset = 0): Promise<void> {
    const expectation = {
      topic: this.topic,
      partition: 0,
      mix: this.mix,
      expectedNumber: (offset: number) => offset,
    };
    this.verifiedEnd = await verify(expectation, bootstrap, this.verifiedEnd);
    if (this.verifiedEnd < minEndOffset)
      throw new Error(
        `${this.topic} ends at offset ${this.verifiedEnd}, but ${minEndOffset} records were acknowledged`,
      );
  }

  /** Verifies the whole log again and checks that it has exactly `count` records. */
  async verifyAll(bootstrap: string, count: number): Promise<void> {
    this.verifiedEnd = 0;
    await this.verify(bootstrap, count);
    if (this.verifiedEnd > count)
      throw new Error(`${this.topic} has ${this.verifiedEnd} records, but only ${count} were sent`);
  }
}

/**
 * In each round, one kcat with default settings runs to completion, so all its records are acknowledged. The
 * broker is then killed while a second kcat is producing. Returns a summary.
 */
export async function killUnderKcat(broker: CrashingBroker, kills: number, random: Random): Promise<string> {
  const kcat = findTool('kcat');
  if (kcat === null) throw new Error('kcat is not installed');
  const { bootstrap } = broker.process;
  const writeTo = ({ topic, mix, verifiedEnd }: NumberedLog): LineProducer =>
    new LineProducer(kcat, ['-b', bootstrap, '-P', '-t', topic, '-p', '0'], mix, {
      firstNumber: verifiedEnd,
    });
  const completed = new NumberedLog('whole', MOSTLY_SMALL);
  const interrupted = new NumberedLog('interrupted', MOSTLY_SMALL);
  for (let kill = 1; kill <= kills; kill++) {
    const producer = writeTo(completed);
    await producer.feed(KCAT_RECORDS_PER_KILL);
    await producer.finish();
    const interruptedProducer = writeTo(interrupted);
    // kcat exits mid-stream when it loses the broker.
    const fed = interruptedProducer.feed(INTERRUPTED_RECORDS).catch(() => undefined);
    await broker.killAfter(random.between(20, 300));
    interruptedProducer.dispose();
    await fed;
    await completed.verify(bootstrap, producer.nextNumber);
    await interrupted.verify(bootstrap);
    if (kill % 10 === 0) console.log(`${kill} kills, ${completed.verifiedEnd} records verified`);
  }
  await completed.verifyAll(bootstrap, kills * KCAT_RECORDS_PER_KILL);
  await interrupted.verifyAll(bootstrap, interrupted.verifiedEnd);
  return (
    `verified ${completed.verifiedEnd} records from completed kcat runs and ${interrupted.verifiedEnd} from ` +
    'interrupted runs, in order and without duplicates'
  );
}

/**
 * Kills the broker while Java producers write continuously with batch sizes from 1 KB to 1 MB. Returns a
 * summary.
 */
export async function killUnderJava(broker: CrashingBroker, kills: number, random: Random): Promise<string> {
  const tools = await KafkaTools.provide();
  const { bootstrap } = broker.process;
  const producers = JAVA_BATCH_BYTES.map((batchBytes) => {
    const log = new NumberedLog(`java-${batchBytes}`, MIXED);
    const properties = { ...JAVA_PROPERTIES, 'batch.size': batchBytes };
    const propertyArgs = Object.entries(properties).flatMap(([name, value]) => [
      '--command-property',
      `${name}=${value}`,
    ]);
    const args = tools.javaArguments('org.apache.kafka.tools.ConsoleProducer', [
      '--bootstrap-server',
      bootstrap,
      '--topic',
      log.topic,
      ...propertyArgs,
    ]);
    return { log, lineProducer: new LineProducer(tools.java, args, MIXED) };
  });
  try {
    for (let kill = 1; kill <= kills; kill++) {
      const feedAll = (): Promise<void[]> =>
        Promise.all(producers.map(({ lineProducer }) => lineProducer.feed(JAVA_RECORDS_PER_KILL)));
      await feedAll();
      let fed: Promise<unknown> = Promise.resolve();
      // Records that accumulate while the broker is down produce the largest batches.
      await broker.killAfter(random.below(random.pick([30, 300, 1000])), () => void (fed = feedAll()));
      await fed;
      for (const { log } of producers) await log.verify(bootstrap);
      if (kill % 10 === 0)
        console.log(`${kill} kills, ${producers[0]?.lineProducer.nextNumber} records sent per producer`);
    }
    await Promise.all(producers.map(({ lineProducer }) => lineProducer.finish()));
    for (const { log, lineProducer } of producers) await log.verifyAll(bootstrap, lineProducer.nextNumber);
  } finally {
    for (const { lineProducer } of producers) lineProducer.dispose();
  }
  const count = producers.reduce((sum, { lineProducer }) => sum + lineProducer.nextNumber, 0);
  return (
    `verified ${count} records from Java producers with batch sizes of ` +
    `${JAVA_BATCH_BYTES.join(', ')} bytes, in order and without duplicates`
  );
}
