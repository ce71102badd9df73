import { ODRADEK_NODE } from '../../test/harness/cluster/node-program.ts';
import { S3Proxy } from '../../test/harness/tiering/s3-proxy.ts';
import { S3Server } from '../../test/harness/tiering/s3-servers.ts';
import { s3BrokerSettings } from '../../test/harness/tiering/s3-settings.ts';
import type { Row } from '../harness.ts';
import type { TieringPlan } from './plan.ts';
import { alternate, rowOf } from './rounds.ts';
import { TieredBroker } from './tiered-broker.ts';

const LATENCY_MS = 50;

/** Compares one consumer's throughput from SeaweedFS through a proxy, with and without added latency. */
export async function storeLatencyRow(plan: TieringPlan): Promise<Row> {
  const server = await S3Server.start('seaweedfs');
  const proxy = await S3Proxy.start(server.endpoint);
  const withBroker = TieredBroker.scope(ODRADEK_NODE, {
    ...s3BrokerSettings(server, proxy.endpoint),
    ...plan.settings,
  });
  try {
    const results = await withBroker((broker) =>
      broker.consumerScope(plan.dataBytes)(async (consumer) => {
        // Warms up the broker and the server.
        await consumer.readToEnd();
        return await alternate([LATENCY_MS, 0], (latencyMs) => {
          proxy.latencyMs = latencyMs;
          return broker.measure(() => consumer.readToEnd());
        });
      }),
    );
    return rowOf(results, {
      label: `remote read from S3 with ${LATENCY_MS} ms added to each request`,
      unit: 'MB/s',
      referenceName: 'no delay',
      target: { atLeast: 0.7 },
      of: (transfer) => transfer.megabytesPerSecond,
    });
  } finally {
    proxy.close();
    await server.stop();
  }
}
