// Runs the CLI cases for share and streams groups. test/interop runs the same cases against Apache Kafka.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { Cli } from '../harness/clients/cli.ts';
import { eventually } from '../harness/wait.ts';
import { GROUP_TYPES_SETTINGS, shareGroupCases, streamsGroupCases } from './cases/group-types-cases.ts';
import { startCommand } from './cases/records-cases.ts';

for (const [type, cases] of Object.entries({ share: shareGroupCases, streams: streamsGroupCases })) {
  test(`odradek with ${type} groups`, async (t) => {
    const cli = new Cli((await startTarget(t, GROUP_TYPES_SETTINGS)).process.bootstrap);
    for (const { title, run } of cases) await t.test(title, (step) => run(cli, step));
  });
}

test('a share consumer continues after the broker restarts', async (t) => {
  const { process: broker } = await startTarget(t, GROUP_TYPES_SETTINGS);
  const cli = new Cli(broker.bootstrap);
  await cli.text(['topics', 'create', 't']);
  await cli.text(['configs', 'alter', 'group', 'g', '-c', 'share.auto.offset.reset=earliest']);
  const member = await startCommand(cli, ['consume', 't', '--share-group', 'g', '--follow']);
  try {
    for (const value of ['before\n', 'after\n']) {
      await cli.text(['produce', 't'], { input: value });
      await eventually('the record is printed', () => member.output().endsWith(value), { timeoutMs: 10_000 });
      if (value === 'after\n') break;
      await broker.kill();
      await broker.start();
    }
  } finally {
    assert.equal(await member.terminate('SIGTERM'), 0);
  }
});
