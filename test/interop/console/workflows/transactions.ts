import assert from 'node:assert/strict';
import { resolveConnection } from '../../../../src/cli/profile/connection.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { OpenTransactions } from '../../../harness/gateway/open-transactions.ts';

export const TRANSACTION_WORKFLOWS: readonly Workflow[] = [
  { name: 'transactions: filter, describe and abort an ongoing transaction', run: abortOngoing },
  { name: 'transactions: find and abort a hanging transaction', run: abortHanging },
];

function connect({ t, cluster: { bootstrap, commandConfig } }: ConsoleFixture): OpenTransactions {
  const flags = {
    timeout: '',
    bootstrapServer: [bootstrap],
    ...(commandConfig === null ? {} : { commandConfig }),
  };
  const open = new OpenTransactions(resolveConnection(flags));
  t.after(() => open.close());
  return open;
}

async function abortOngoing(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage, cli } = fixture;
  await cli(['topics', 'create', 'txn-orders', 'txn-audit']);
  const producer = await connect(fixture).ongoing('billing/../100%', 'txn-orders');
  await goto('transactions?state=Ongoing');
  await page.getByLabel('Transactional ID', { exact: true }).fill('billing/');
  const link = page.getByRole('link', { name: 'billing/../100%' });
  await link.waitFor();
  await checkPage('transactions');
  await link.click();
  await page.reload();
  await page.getByRole('link', { name: 'txn-orders' }).waitFor();
  await checkPage('transaction');
  await page.getByRole('button', { name: 'Abort transaction' }).click();
  await page.getByText('This aborts the transaction that').waitFor();
  await producer.commit();
  await producer.begin();
  for (const topic of ['txn-orders', 'txn-audit']) await producer.send({ topic, value: Buffer.from('next') });
  await page.getByRole('button', { name: 'Abort and fence producer' }).click();
  await page.getByText('has ended since the preview').waitFor();
  await page.getByText('in 2 partitions so far').waitFor();
  await checkPage('transaction-abort');
  await page.getByRole('button', { name: 'Abort and fence producer' }).click();
  await page.getByText('No open transaction', { exact: true }).waitFor();
  await assert.rejects(producer.commit(), { reason: 'PRODUCER_FENCED' });
}

async function abortHanging(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage, cli } = fixture;
  const verification = 'transaction.partition.verification.enable';
  await cli(['topics', 'create', 'txn-hanging']);
  await cli(['configs', 'alter', 'broker', 'default', '-c', `${verification}=false`]);
  await connect(fixture).hanging(9_000_001, 'txn-hanging');
  await cli(['configs', 'alter', 'broker', 'default', '-d', verification]);
  await goto('transactions?tab=hanging&topic=txn-hanging');
  const abort = page.getByRole('button', { name: 'Abort producer 9000001 on txn-hanging:0' });
  await abort.waitFor();
  await checkPage('transactions-hanging');
  await abort.click();
  await page.getByLabel('Type txn-hanging to confirm').fill('txn-hanging');
  await page.getByRole('button', { name: 'Abort transaction' }).click();
  await page.getByText('No hanging transactions').waitFor();
}
