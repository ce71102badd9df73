// Runs the `odradek produce --transactional-id` cases against Odradek.
import { test } from 'node:test';
import { Cli } from '../harness/cli.ts';
import { startTarget } from '../harness/target.ts';
import { produceTransactionsCases } from './produce-transactions-cases.ts';

test('odradek produce --transactional-id', async (t) => {
  const target = await startTarget(t);
  const cli = new Cli(target.process.bootstrap);
  for (const { title, run } of produceTransactionsCases) await t.test(title, (step) => run(cli, step));
});
