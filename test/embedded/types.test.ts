// Checks that the package's type declarations compile in a user's project for old and new targets.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { run } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const TIMEOUT_MS = 120_000;
const USER_PROGRAM = `
import { Broker, type ClusterNode, type FaultOptions, type Producible, type StartOptions, type TopicRecord } from 'odradek';

const options: StartOptions = {
  topics: { orders: { partitions: 3, configs: { 'retention.ms': 1000 } } },
  settings: { 'num.partitions': 3, 'auto.create.topics.enable': false, 'log.retention.ms': '5' },
  logger: console,
  keepAlive: false,
};
export async function use(): Promise<string | undefined> {
  await using broker = await Broker.start(options);
  await using other = await Broker.start({ topics: ['orders'] });
  await using cluster = await Broker.startCluster({ ...options, nodes: 3 });
  const nodes: readonly ClusterNode[] = cluster.nodes;
  await nodes[0]?.kill();
  const input: Producible[] = ['text', new Uint8Array(1), { key: 'a', value: null, headers: { a: 'b' } }];
  const { offset } = await broker.produce('orders', 'text');
  const locations = await broker.produce('orders', input);
  const fault: FaultOptions = { error: 'NOT_LEADER_OR_FOLLOWER', times: 2 };
  const struck: number = other.failNext('Produce', fault).struck;
  const records: TopicRecord[] = await broker.records('orders', { partition: 0, from: offset + struck });
  // @ts-expect-error not a Kafka error name
  broker.failNext('Produce', { error: 'NOT_LEADER' });
  // @ts-expect-error a number is not a valid value
  await broker.produce('orders', { value: 1 });
  await broker.produce('orders', { value: { locations } });
  return records[0]?.value?.toString();
}
`;

test('a program that uses the embedding API compiles, even for targets without disposables', async (t) => {
  const directory = temporaryDirectory('embedding-types');
  t.after(directory.remove);
  const compile = async (project: string, ...args: readonly string[]) => {
    const compiler = join(ROOT_DIRECTORY, 'node_modules/typescript/bin/tsc');
    await run(process.execPath, [compiler, '-p', project, ...args], { timeoutMs: TIMEOUT_MS });
  };
  const types = join(directory.path, 'types');
  await compile(join(ROOT_DIRECTORY, 'tsconfig.types.json'), '--outDir', types);
  writeFileSync(join(directory.path, 'use.mts'), USER_PROGRAM);
  for (const target of ['es2020', 'esnext']) {
    const project = join(directory.path, `tsconfig.${target}.json`);
    const compilerOptions = {
      strict: true,
      noEmit: true,
      target,
      lib: [target],
      module: 'nodenext',
      types: ['node'],
      typeRoots: [join(ROOT_DIRECTORY, 'node_modules/@types')],
      paths: { odradek: [join(types, 'index.d.ts')] },
    };
    writeFileSync(project, JSON.stringify({ compilerOptions, files: ['use.mts'] }));
    await compile(project);
  }
});
