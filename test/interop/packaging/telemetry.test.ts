// The protobuf library is loaded on first use, which differs in each distribution.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { encodePoints } from '../../../src/broker/api/telemetry/testing/payloads.ts';
import type * as Package from '../../../src/index.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { TelemetryClient } from '../../harness/clients/telemetry-client.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

/** Returns the error code of a push by a subscribed client. */
async function push(t: TestContext, bootstrap: string, payload: Buffer): Promise<string> {
  await new Cli(bootstrap).text(['configs', 'alter', 'client-metrics', 'all', '-c', 'metrics=*']);
  const { ports, close } = realPorts();
  const client = new TelemetryClient(ports, bootstrap, 'test');
  t.after(close);
  const isSubscribed = async () => {
    client.instanceId = ZERO_UUID;
    return (await client.getSubscription()).requestedMetrics.length > 0;
  };
  await eventually('the client is subscribed', isSubscribed, { timeoutMs: 10_000 });
  return await client.push(payload).finally(() => client.close());
}

const PAYLOAD = encodePoints([{ name: 'answer', value: 42 }]);

test('the single executable decodes and exports pushed metrics', async (t) => {
  const work = temporaryDirectory('telemetry');
  t.after(work.remove);
  await run(process.execPath, [join(ROOT_DIRECTORY, 'tools/build-executable.ts'), work.path], {
    timeoutMs: 120_000,
  });
  const [port, adminPort] = [await freePort(), await freePort()];
  const broker = new BrokerProcess({
    name: 'the executable',
    command: join(work.path, 'odradek'),
    args: [
      'start',
      '--port',
      `${port}`,
      '--admin-port',
      `${adminPort}`,
      '--data-dir',
      join(work.path, 'data'),
    ],
    port,
    startTimeoutMs: 30_000,
  });
  await broker.start();
  assert.equal(await push(t, broker.bootstrap, PAYLOAD), 'NONE');
  const page = await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text();
  assert.match(page, /^kafka_client_answer\{.*\} 42$/m);
});

test("the package's embedded broker decodes pushed metrics", async (t) => {
  const entry = join(ROOT_DIRECTORY, 'dist/index.mjs');
  const { Broker } = (await import(entry)) as typeof Package;
  const broker = await Broker.start();
  t.after(() => broker.close());
  assert.equal(await push(t, broker.bootstrapServers, PAYLOAD), 'NONE');
});
