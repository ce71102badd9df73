// Runs the `odradek produce --transactional-id` cases against Odradek.
import { test } from 'node:test';
import { Cli } from '../harness/clients/cli.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { produceTransactionsCases } from './cases/produce-transactions-cases.ts';

test('odradek produce --transactional-id', async (t) => {
  const target = await startTarget(t);
  const cli = new Cli(target.process.bootstrap);
  for (const { title, run } of produceTransactionsCases) await t.test(title, (step) => run(cli, step));
});
