// Installs the package with pnpm and runs testdata/package/runners in each JavaScript test runner.
import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { createProject, createTarball, runIn, workDirectory } from './user-project.ts';

const tools = createProject('tools');
const project = createProject('project');
const toolPath = (name: string) => join(tools, 'node_modules/.bin', name);

before(async () => {
  await runIn(tools, 'npm', ['install', '--no-audit', '--no-fund', 'pnpm@10', 'bun@1']);
  const packages = ['jest@30', 'vitest@5', 'kafkajs@2', 'typescript@5', '@types/node@26'];
  await runIn(project, toolPath('pnpm'), ['add', await createTarball(), ...packages]);
  cpSync(join(ROOT_DIRECTORY, 'testdata/package/runners'), project, { recursive: true });
});
after(workDirectory.remove);

for (const [name, command, args, success] of [
  [
    'Jest, with CommonJS and no flags,',
    'node_modules/.bin/jest',
    ['jest.test.js'],
    /Tests: +6 passed, 6 total/,
  ],
  ['Vitest', 'node_modules/.bin/vitest', ['run', 'vitest'], /Tests +7 passed \(7\)/],
  ['Bun', toolPath('bun'), ['test', './bun.test.mjs'], /5 pass\n 0 fail/],
] as const) {
  test(`${name} runs brokers and clusters`, async () => {
    const { stdout, stderr } = await runIn(project, command, args, { NO_COLOR: '1' });
    assert.match(stdout + stderr, success);
  });
}

test('a CommonJS TypeScript project gets the types', async () => {
  const source = `
    import { Broker, BrokerError, type TopicRecord } from 'odradek';
    export const read = (broker: Broker): Promise<TopicRecord[]> => broker.records('orders');
    export const code = (error: unknown) => error instanceof BrokerError && error.code;
    // @ts-expect-error
    void Broker.start({ port: 'any' });`;
  writeFileSync(join(project, 'typed.ts'), source);
  for (const module of ['node16', 'commonjs'])
    await runIn(project, 'node_modules/.bin/tsc', [
      '--strict',
      '--noEmit',
      '--target',
      'es2022',
      '--types',
      'node',
      '--module',
      module,
      'typed.ts',
    ]);
});

test("the libraries are in the user's dependency tree, where audits find them", async () => {
  const { stdout } = await runIn(project, toolPath('pnpm'), ['list', '--depth', '1', '--parseable']);
  for (const name of ['commander', 'jose', 'node-forge', 're2js'])
    assert.match(stdout, new RegExp(`/${name}$`, 'm'));
});
