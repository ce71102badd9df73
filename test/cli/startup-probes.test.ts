import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

test('the health probes pass only once the initial topics exist and the console listens', async (t) => {
  const directory = temporaryDirectory('startup-probes');
  const [adminPort, consolePort] = await reservePorts(2);
  const flags = `--port 0 --admin-port ${adminPort} --console --console-port ${consolePort} --topics orders`;
  const broker = new BrokerProcess({
    name: 'odradek start',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, 'start', '--data-dir', directory.path, ...flags.split(' ')],
    port: 0,
    startTimeoutMs: 30_000,
  });
  t.after(async () => {
    await broker.stop();
    directory.remove();
  });
  broker.launch();
  await Promise.all(
    ['healthz', 'readyz', 'insyncz'].map(async (probe) => {
      const passes = async () => (await fetch(`http://127.0.0.1:${adminPort}/${probe}`)).ok;
      await eventually(`/${probe} passes`, passes, { timeoutMs: 15_000, intervalMs: 10 });
      assert.equal((await fetch(`http://127.0.0.1:${consolePort}/api/v1/topics/orders`)).status, 200);
    }),
  );
});
