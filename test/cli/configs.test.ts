// Runs the `odradek configs` cases, including those for client quotas, against Odradek. test/interop runs the
// same cases against Apache Kafka.
import { test } from 'node:test';
import { Cli } from '../harness/clients/cli.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { configsCases, quotasCases } from './cases/configs-cases.ts';

test('odradek configs', async (t) => {
  const target = await startTarget(t);
  const cli = new Cli(target.process.bootstrap);
  for (const { title, run } of [...configsCases, ...quotasCases])
    await t.test(title, (step) => run(cli, step));
});
