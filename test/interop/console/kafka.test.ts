// A smoke test of `odradek console -b` against Apache Kafka.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { launchBrowser, withSessions } from '../../harness/console/browser.ts';
import { startConsole } from '../../harness/console/console-cluster.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { OpenTransactions } from '../../harness/gateway/open-transactions.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

test('the console shows the overview, topics, records and groups of an Apache Kafka cluster', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const chromium = toolOrSkip(t, 'chromium-headless-shell');
  if (tools === null || chromium === null) return;
  const directory = temporaryDirectory('console-kafka');
  t.after(directory.remove);
  const { process: kafka } = await prepareKafka(tools, directory.path, {
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
    'group.initial.rebalance.delay.ms': '0',
  });
  await kafka.start();
  const cli = new Cli(kafka.bootstrap);
  await cli.text(['topics', 'create', 'orders']);
  await cli.text(['produce', 'orders'], { input: 'first order\nsecond order\n' });
  await cli.text(['consume', 'orders', '--group', 'billing', '--from-beginning', '--max-messages', '2']);
  const top = await cli.call(['top', '--json']);
  assert.deepEqual([top.code, top.stdout], [1, '']);
  assert.match(top.stderr, /unavailable: Apache Kafka/);
  const url = await startConsole(t, ['-b', kafka.bootstrap]);

  await withSessions(await launchBrowser(t, chromium), 'kafka', async (open) => {
    const { page, goto, checkPage } = await open(url);
    await goto('');
    await page.getByText(/^(Healthy|Warning)$/).waitFor();
    await page.getByRole('table', { name: 'Quorum members' }).getByText('Leader').waitFor();
    await page.getByRole('table', { name: 'Log directories' }).getByText('Online').waitFor();
    await page.getByText('Bytes in 0 B/s').waitFor();
    await checkPage('overview');
    await goto('brokers/1?q=process.roles');
    await page.getByRole('cell', { name: 'broker,controller' }).waitFor();

    await page.getByRole('link', { name: 'Clients', exact: true }).click();
    await page.getByText('Client traffic is unavailable: Apache Kafka').waitFor();
    await checkPage('clients');

    await page.getByRole('link', { name: 'Mirrors' }).click();
    await page.getByText('Not available on this cluster').waitFor();

    await page.getByRole('link', { name: 'Topics' }).click();
    await page.getByText('This cluster does not report bytes out.').waitFor();
    await page.getByRole('row', { name: /orders .* 0\/s 0 B\/s – .* ago/ }).waitFor();
    await page.getByRole('link', { name: 'orders' }).click();
    await page.getByRole('heading', { name: 'orders', level: 1 }).waitFor();
    const records = page.getByRole('table', { name: 'Records' });
    await records.getByText('second order').waitFor();
    await page.getByRole('button', { name: 'Produce', exact: true }).click();
    await page.getByRole('textbox', { name: 'Value', exact: true }).fill('third order');
    await page.getByRole('button', { name: 'Produce record' }).click();
    await page.getByRole('heading', { name: 'Partition 0, offset 2' }).waitFor();
    await page.getByRole('group', { name: 'Value contents' }).getByText('third order').waitFor();
    await records.getByText('third order').waitFor();
    await checkPage('topic');

    await goto('groups');
    await page.getByRole('link', { name: 'billing' }).click();
    await page.getByRole('heading', { name: 'billing', level: 1 }).waitFor();
    await checkPage('group');
    await skipAndReset(page);

    const transactions = new OpenTransactions({ bootstrap: [kafka.bootstrap] });
    t.after(() => transactions.close());
    const producer = await transactions.ongoing('checkout', 'orders');
    await goto('transactions/detail?id=checkout');
    await abortTransaction(page);
    await assert.rejects(producer.commit(), { reason: 'PRODUCER_FENCED' });
  });
});

async function skipAndReset(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Skip record in orders-0' }).first().click();
  await page.getByRole('region', { name: 'Record to skip' }).getByText('third order').waitFor();
  await page.getByRole('button', { name: 'Skip this record' }).click();
  await page.getByText('Skipped record 2 of orders-0').waitFor();
  await page.getByRole('button', { name: 'Reset offsets' }).click();
  await page.getByText('consume up to 3 records again').waitFor();
  await page.getByRole('button', { name: 'Apply reset' }).click();
  await page.getByText('Reset the offsets of 1 partition').waitFor();
}

async function abortTransaction(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Abort transaction' }).click();
  await page.getByRole('button', { name: 'Abort and fence producer' }).click();
  await page.getByText('Aborted the transaction of checkout').waitFor();
}
