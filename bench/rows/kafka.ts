/** Compares a single node with Apache Kafka under librdkafka's performance client, in alternating rounds. */
import { join } from 'node:path';
import { PRODUCTION_JVM_FLAGS, prepareKafka } from '../../test/harness/brokers/kafka-broker.ts';
import { performanceClient } from '../../test/harness/clients/node-rdkafka.ts';
import { prepareOdradek } from '../../test/harness/brokers/odradek-broker.ts';
import { type Row, withDirectory } from '../harness.ts';
import { provideKafka } from '../kafka-peer.ts';
import { PerformanceClient } from '../performance-client.ts';

const RECORDS = 300_000;
/** For one consumer that catches up from the page cache. */
const CATCH_UP_TARGETS = { rate: { atLeast: 1 } };
/** Avoid segment rolls: the fsync of a rolled segment would disturb the measurement. */
const SETTINGS = { 'log.segment.bytes': '2147483647' };

/** Produces 1 KB records and consumes them from the page cache, with the client's default settings. */
export async function kafkaRows(): Promise<Row[]> {
  const [tools, program] = [await provideKafka(), await performanceClient()];
  return await withDirectory(async (directory) => {
    const odradek = (await prepareOdradek(join(directory, 'odradek'), SETTINGS)).process;
    const kafka = (await prepareKafka(tools, directory, SETTINGS, { flags: PRODUCTION_JVM_FLAGS })).process;
    try {
      await Promise.all([odradek, kafka].map((broker) => broker.start()));
      const client = new PerformanceClient({
        program,
        brokers: [odradek, kafka],
        records: RECORDS,
      });
      await client.prepare();
      return [
        ...(await client.rows('produce', 'produce 1 KB records')),
        ...(await client.rows('consume', 'catch-up read of 1 KB records', CATCH_UP_TARGETS)),
      ];
    } finally {
      await Promise.all([odradek, kafka].map((broker) => broker.dispose()));
    }
  });
}
