/** Compares a single node with Apache Kafka under librdkafka's performance client, in alternating rounds. */
import { join } from 'node:path';
import { FULL_FLAGS, prepareKafka } from '../../test/harness/kafka-broker.ts';
import { KafkaTools } from '../../test/harness/kafka-tools.ts';
import { performanceClient } from '../../test/harness/node-rdkafka.ts';
import { prepareOdradek } from '../../test/harness/odradek-broker.ts';
import { type Row, withDirectory } from '../harness.ts';
import { PerformanceClient } from '../performance-client.ts';

const RECORDS = 300_000;
/** Enough for the JVM's JIT compiler to warm up. */
const WARM_UP_TURNS = 4;
/** Avoid segment rolls: the fsync of a rolled segment would disturb the measurement. */
const SETTINGS = { 'log.segment.bytes': '2147483647' };

/** Produces 1 KB records and consumes them from the page cache, with the client's default settings. */
export async function kafkaRows(): Promise<Row[]> {
  const [tools, program] = [await KafkaTools.provide(), await performanceClient()];
  return await withDirectory(async (directory) => {
    const own = (await prepareOdradek(join(directory, 'odradek'), SETTINGS)).process;
    const other = (await prepareKafka(tools, directory, SETTINGS, { flags: FULL_FLAGS })).process;
    try {
      await Promise.all([own, other].map((broker) => broker.start()));
      const client = new PerformanceClient({
        program,
        brokers: [own, other],
        records: RECORDS,
        warmUpTurns: WARM_UP_TURNS,
      });
      await client.prepare();
      return [
        ...(await client.rows('produce', 'records of 1 KB written')),
        ...(await client.rows('consume', 'records of 1 KB read')),
      ];
    } finally {
      await Promise.all([own, other].map((broker) => broker.dispose()));
    }
  });
}
