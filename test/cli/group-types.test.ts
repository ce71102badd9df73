// Runs the CLI cases for share and streams groups. test/interop runs the same cases against Apache Kafka.
import { test } from 'node:test';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { Cli } from '../harness/clients/cli.ts';
import { GROUP_TYPES_SETTINGS, shareGroupCases, streamsGroupCases } from './cases/group-types-cases.ts';

for (const [type, cases] of Object.entries({ share: shareGroupCases, streams: streamsGroupCases })) {
  test(`odradek with ${type} groups`, async (t) => {
    const cli = new Cli((await startTarget(t, GROUP_TYPES_SETTINGS)).process.bootstrap);
    for (const { title, run } of cases) await t.test(title, (step) => run(cli, step));
  });
}
