// Runs the `odradek groups` cases against Odradek. test/interop runs the same cases against Apache Kafka.
import { test } from 'node:test';
import { Cli } from '../harness/clients/cli.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { groupsCases } from './cases/groups-cases.ts';

test('odradek groups', async (t) => {
  const target = await startTarget(t, { 'group.initial.rebalance.delay.ms': '0' });
  const cli = new Cli(target.process.bootstrap);
  for (const { title, run } of groupsCases) await t.test(title, (step) => run(cli, step));
});
