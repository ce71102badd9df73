// Runs the commands of "Individual partitions" in migration.md on a log whose producer ID collides.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildBatch } from '../../src/records/builder.ts';
import { Produce } from '../broker/helpers/apis.ts';
import { compute } from '../broker/helpers/broker-harness.ts';
import type { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { withClient } from '../harness/brokers/metadata-fixtures.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { Cli } from '../harness/clients/cli.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { errorsIn } from '../requests/schema-values.ts';
import { prepareBroker } from '../released/write-directories.ts';

const GUIDE = readFileSync(join(ROOT_DIRECTORY, 'docs/guides/migration.md'), 'utf8');
const COMMANDS = /## Individual partitions.*?```sh\n(.*?)```/s.exec(GUIDE)?.[1] ?? '';

async function produce({ port }: BrokerProcess, producerId: number, value: string): Promise<void> {
  const record = { key: null, value: Buffer.from(value), timestampMs: Date.now() };
  const records = buildBatch({ records: [record], producerId, producerEpoch: 0, baseSequence: 0 }, compute);
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }];
  const request = { acks: -1, timeoutMs: 10_000, topicData };
  assert.deepEqual(errorsIn(await withClient(port, (client) => client.call(Produce, 9, request))), []);
}

test('a producer with the ID of an imported one loses no records, also after a replay', async (t) => {
  const { path, remove } = temporaryDirectory('import');
  t.after(remove);
  const populate = async (name: string, values: readonly string[]) => {
    const broker = await prepareBroker(ROOT_DIRECTORY, join(path, name), {});
    t.after(() => broker.dispose());
    await broker.start();
    await new Cli(broker.bootstrap).text(['topics', 'create', 't', '-p', '1']);
    for (const [producerId, value] of values.entries()) await produce(broker, producerId, value);
    await broker.stop();
    return { broker, directory: globSync(join(path, name, '*/t-0'))[0] ?? assert.fail() };
  };
  const source = await populate('source', ['a', 'b']);
  const { broker, directory } = await populate('target', ['placeholder']);
  cpSync(join(directory, 'partition.metadata'), join(source.directory, 'partition.metadata'));
  rmSync(directory, { recursive: true });
  cpSync(source.directory, directory, { recursive: true });
  const script = ['-ec', `alias odradek='"$0" "$1"'\n${COMMANDS}`, process.execPath, ODRADEK_PROGRAM];
  const runCommands = () => execFileSync('sh', script, { cwd: directory, stdio: 'pipe' });
  runCommands();

  await broker.start();
  await produce(broker, 0, 'c');
  await broker.kill();
  // Like a new replica, the broker now derives the producer state from the batches alone.
  for (const snapshot of globSync(join(directory, '*.snapshot'))) rmSync(snapshot);
  await broker.start();
  await produce(broker, 1, 'd');
  assert.equal(await new Cli(broker.bootstrap).text(['consume', 't']), 'a\nb\nc\nd\n');
  assert.throws(runCommands, /not a partition directory of a cleanly stopped broker/);
  await broker.stop();
});
