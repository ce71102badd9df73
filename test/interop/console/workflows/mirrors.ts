import assert from 'node:assert/strict';
import { Broker } from '../../../../src/index.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { OpenTransactions } from '../../../harness/gateway/open-transactions.ts';

const ORDERS = 'mirrored-orders';
const PAYMENTS = 'mirrored-payments';

export const MIRROR_WORKFLOWS: readonly Workflow[] = [
  { name: 'mirrors: accept a loss, promote a topic and fail over the rest', only: 'plain', run: cutOver },
  { name: 'mirrors: a user without Alter can only view a mirror', only: 'secured', run: restricted },
];

async function startMirror({ t, cli }: ConsoleFixture): Promise<Broker> {
  const topics = {
    [ORDERS]: { partitions: 1 },
    [PAYMENTS]: { partitions: 3, configs: { 'retention.ms': '-1' } },
  };
  const source = await Broker.start({ topics });
  t.after(() => source.close());
  await cli(['mirror', 'create', 'prod', '--source', source.bootstrapServers]);
  t.after(() => cli(['mirror', 'delete', 'prod', '--delete-topics', '--yes']));
  return source;
}

async function cutOver(fixture: ConsoleFixture): Promise<void> {
  const { t, page, goto, checkPage } = fixture;
  const source = await startMirror(fixture);
  const transactions = new OpenTransactions({ bootstrap: [source.bootstrapServers] });
  t.after(() => transactions.close());
  await transactions.ongoing('checkout', PAYMENTS);
  const dialog = page.getByRole('dialog');
  const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const submit = (name: string) => dialog.getByRole('button', { name, exact: true }).click();
  const stateIs = (state: string) => page.locator('.page-header').getByText(state, { exact: true }).waitFor();
  await goto('mirrors');
  await page.getByRole('cell', { name: 'Mirroring', exact: true }).waitFor();
  await checkPage('mirrors');
  await goto(`topics/${ORDERS}`);
  await stateIs('Read-only');
  await page.getByRole('button', { name: 'Produce', exact: true, disabled: true }).waitFor();
  await checkPage('mirror-topic');
  await page.getByRole('link', { name: 'prod', exact: true }).click();
  await click('Pause');
  await submit('Pause');
  await stateIs('Paused');
  await page.getByRole('cell', { name: '≥ 0' }).waitFor();
  await source.produce(ORDERS, [{ value: 'a' }, { value: 'b' }]);
  await source.advanceRetention(30 * 86_400_000);
  await click('Resume');
  await submit('Resume');
  await stateIs('Stopped');
  await checkPage('mirror-stopped');
  await click('Resume');
  await dialog.getByText(`${ORDERS}:0 offsets 0 to 1`).waitFor();
  await dialog.getByRole('checkbox').check();
  await submit('Accept loss and resume');
  await stateIs('Mirroring');
  await click('Promote');
  await dialog.getByLabel('to confirm').fill(ORDERS);
  await submit('Promote');
  await stateIs('Promoted');

  await goto('mirrors/prod');
  await click('Promote');
  await dialog
    .getByRole('alert')
    .getByText(/transaction/)
    .waitFor();
  assert.ok(await dialog.getByRole('button', { name: 'Promote' }).isDisabled());
  await submit('Cancel');
  await click('Fail over');
  await dialog.getByLabel('to confirm').fill('prod');
  await checkPage('mirror-failover');
  await submit('Fail over');
  await page.getByText('Aborted the transaction of producer').waitFor();
  await checkPage('mirror-failover-report');
}

async function restricted(fixture: ConsoleFixture): Promise<void> {
  await startMirror(fixture);
  const { page, goto } = await fixture.openAs('mirror-viewer', [
    { resource: 'cluster', operations: ['Describe'] },
  ]);
  await goto('mirrors/prod');
  for (const name of ['Pause', 'Promote', 'Fail over'])
    await page.getByRole('button', { name, disabled: true }).waitFor();
}
