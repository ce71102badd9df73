// Runs the CLI test cases against Apache Kafka.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { clusterCases } from '../../cli/cases/cluster-cases.ts';
import { configsCases, loggersCases, quotasCases } from '../../cli/cases/configs-cases.ts';
import { groupsCases } from '../../cli/cases/groups-cases.ts';
import { produceTransactionsCases } from '../../cli/cases/produce-transactions-cases.ts';
import { recordsCases } from '../../cli/cases/records-cases.ts';
import { topicsCases } from '../../cli/cases/topics-cases.ts';
import { trimCases } from '../../cli/cases/trim-cases.ts';
import { waitUntilApplied } from '../../harness/brokers/applied-metadata.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import type { RunOptions, RunResult } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

/** Subcommands that change metadata that a later command may read. */
const MUTATING_SUBCOMMANDS = new Set(['create', 'alter', 'delete']);

/**
 * Waits after each `create`, `alter` or `delete` command until Kafka has applied the change, so that the next
 * command sees it, as it would on Odradek.
 */
class KafkaCli extends Cli {
  readonly #port: number;

  constructor(port: number) {
    super(`127.0.0.1:${port}`);
    this.#port = port;
  }

  override async call(args: readonly string[], options: Partial<RunOptions> = {}): Promise<RunResult> {
    const result = await super.call(args, options);
    if (MUTATING_SUBCOMMANDS.has(args[1] ?? '')) await waitUntilApplied(this.#port);
    return result;
  }
}

test('the shared CLI test cases pass against Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('cli-on-kafka');
  const home = join(directory.path, 'kafka');
  mkdirSync(home);
  const kafka = await prepareKafka(tools, home, { 'group.initial.rebalance.delay.ms': '0' });
  t.after(async () => {
    await kafka.process.dispose();
    directory.remove();
  });
  await kafka.process.start();
  const cli = new KafkaCli(kafka.process.port);
  for (const { title, run } of [
    ...topicsCases,
    ...trimCases,
    ...clusterCases,
    ...configsCases,
    ...quotasCases,
    ...loggersCases,
    ...recordsCases,
    ...produceTransactionsCases,
    ...groupsCases,
  ])
    await t.test(title, (step) => run(cli, step));
});
