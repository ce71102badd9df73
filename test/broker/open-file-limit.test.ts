// Logs must stay writable even if there are more partitions and clients than the open file limit allows.
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { createPorts } from '../../src/io/node/ports.ts';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { CreateTopics, Produce } from './helpers/apis.ts';
import { batchOf } from './helpers/broker-harness.ts';
import { TestClient } from './helpers/test-client.ts';

const PARTITIONS = 150;

for (const limit of [72, 200]) {
  test(`with at most ${limit} open files and 240 idle clients, all partitions accept writes`, async (t) => {
    const temporary = temporaryDirectory('few');
    const port = await freePort();
    const startArgs = [
      ODRADEK_PROGRAM,
      'start',
      '--port',
      String(port),
      '--data-dir',
      `${temporary.path}/data`,
    ];
    const broker = new BrokerProcess({
      name: 'Odradek',
      command: 'sh',
      args: ['-c', `ulimit -n ${limit} && exec "$0" "$@"`, process.execPath, ...startArgs],
      port,
      startTimeoutMs: 20_000,
    });
    const { network } = createPorts();
    t.after(async () => {
      await new Promise<void>((done) => network.shutdown(done));
      await broker.dispose();
      temporary.remove();
    });
    await broker.start();
    const address = { host: '127.0.0.1', port };
    const client = new TestClient(network, address);
    await client.open();
    const topic = {
      name: 'many',
      numPartitions: PARTITIONS,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    };
    await client.call(CreateTopics, 7, { topics: [topic] });
    const idleClients = Array.from({ length: 240 }, () => new TestClient(network, address));
    await Promise.all(idleClients.map((idleClient) => idleClient.open()));
    for (let index = 0; index < PARTITIONS; index++) {
      const partitionData = [{ index, records: batchOf(['a record']) }];
      const request = { acks: -1, timeoutMs: 20_000, topicData: [{ name: 'many', partitionData }] };
      const response = await client.call(Produce, 9, request);
      assert.equal(response.responses[0]?.partitionResponses[0]?.errorCode, 0, `partition ${index}`);
    }
    for (const idleClient of idleClients) idleClient.close();
    assert.deepEqual(await broker.stop(), { code: 0, signal: null });
    const warnings = broker.lines.filter((line) => /"level":"(warn|error)"/.test(line));
    assert.ok(warnings.length > 0);
    for (const line of warnings) assert.match(line, new RegExp(`the open file limit is ${limit}`));
  });
}
