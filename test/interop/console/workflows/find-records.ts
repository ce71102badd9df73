/** Finding records by key, field and time, and what the console says about those it left out. */
import assert from 'node:assert/strict';
import { parse } from 'csv-parse/sync';
import type { Page } from 'playwright-core';
import { type Actions, dailyJob } from '../../../harness/console/daily-job.ts';
import { ORDER_FORMATS, type OrderFormat } from '../../../harness/console/order-formats.ts';
import { button, download, expectRecords, rows } from '../../../harness/console/records-page.ts';
import { createOrdersTopic, sampleOrders } from '../../../harness/console/sample-orders.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { OpenTransactions } from '../../../harness/gateway/open-transactions.ts';
import { IS_FULL } from '../../../harness/rounds.ts';

const DAY_MS = 86_400_000;
/** The browser's clock, in UTC. Together, the formats cover both ends of a day. */
const TIME_OF_DAY_MS: Readonly<Record<OrderFormat, number>> = {
  json: 0,
  avro: DAY_MS / 2,
  protobuf: DAY_MS - 1,
};

export const FIND_RECORD_WORKFLOWS: readonly Workflow[] = [
  ...ORDER_FORMATS.filter((format) => IS_FULL || format === 'avro').map(
    (format): Workflow => ({
      name: `find: the latest record for a key and yesterday's failed orders, in ${format}`,
      only: 'plain',
      run: (fixture) => dailyJobs(fixture, format),
    }),
  ),
  { name: 'find: conditions and columns survive a reload and are exported', only: 'plain', run: refine },
  { name: 'find: hidden records link to their open transaction', only: 'plain', run: openTransaction },
  { name: 'find: omitted records and a failed export are reported', only: 'plain', run: omissions },
  { name: 'find: the key format, schema context and logical view are chosen', only: 'plain', run: decoding },
];

async function openTopic(page: Page, user: Actions, topic: string): Promise<void> {
  await user.click(page.getByRole('navigation').getByRole('link', { name: 'Topics', exact: true }));
  await user.click(page.getByRole('link', { name: topic, exact: true }));
}

async function dailyJobs(fixture: ConsoleFixture, format: OrderFormat): Promise<void> {
  const { page, checkPage } = fixture;
  const topic = `shop-orders-${format}`;
  // The browser lives one day in the past, because the broker rejects future timestamps.
  const midnightMs = (Math.floor(Date.now() / DAY_MS) - 1) * DAY_MS;
  const nowMs = midnightMs + TIME_OF_DAY_MS[format];
  await page.clock.setFixedTime(nowMs);
  const { records } = await createOrdersTopic(fixture, topic, format, sampleOrders(nowMs));
  const newestFirst = records.toReversed();

  await dailyJob(fixture, async (user) => {
    await openTopic(page, user, topic);
    await user.select(page.getByLabel('Find by'), 'Key');
    await user.type(page.getByLabel('Record key'), 'order-1024', { enter: true });
  });
  const history = newestFirst.filter(({ order }) => order.orderId === 'order-1024');
  await expectRecords(page, history.slice(0, 1));
  const value = page.getByRole('group', { name: 'Value contents' });
  await value.getByText(new Date(history[0]?.order.updatedAtMs ?? 0).toISOString()).waitFor();
  assert.match(await value.innerText(), /"status": "SHIPPED",\s+"total": 12\.50?,.*"coupon": "WELCOME10"/s);
  if (IS_FULL) await checkPage(`find-latest-${format}`);
  await button(page, 'All records with this key').click();
  await expectRecords(page, history);
  await page.getByLabel('Record key').fill('order-1025');
  await page.keyboard.press('Enter');
  await page.locator('.records-panel').waitFor({ state: 'hidden' });

  await dailyJob(fixture, async (user) => {
    await openTopic(page, user, topic);
    await user.select(page.getByLabel('Find by'), 'value.status');
    await user.type(page.getByLabel('Field value'), 'FAILED', { enter: true });
    await user.select(page.getByLabel('Time range'), 'Yesterday');
  });
  const yesterday = newestFirst.filter(
    ({ order }) => order.updatedAtMs >= midnightMs - DAY_MS && order.updatedAtMs < midnightMs,
  );
  await page.getByText(/Search complete\..* until /).waitFor();
  await expectRecords(
    page,
    yesterday.filter(({ order }) => order.status === 'FAILED'),
  );
  assert.equal(await page.locator('.records-list .notice').count(), 0);
  await checkPage(`find-failed-${format}`);
}

async function addCondition(page: Page, field: string, operator: string, operand: string): Promise<void> {
  await page.getByLabel('Find by').selectOption(field);
  await page.getByLabel('Operator').selectOption(operator);
  await page.getByLabel('Field value').fill(operand);
  await page.keyboard.press('Enter');
}

async function refine(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = fixture;
  const { records } = await createOrdersTopic(fixture, 'shop-orders', 'avro');
  await goto('topics/shop-orders');
  await page.getByLabel('Find by').selectOption('CEL expression');
  await page.getByLabel('Filter', { exact: true }).fill('value.total > 20 && stauts == "FAILED"');
  await page.keyboard.press('Enter');
  assert.equal(await page.getByRole('alert').locator('mark').innerText(), 'stauts');
  if (IS_FULL) await checkPage('find-invalid-filter');
  await button(page, 'Clear').click();

  await addCondition(page, 'value.total', '>', '189.00');
  await addCondition(page, 'value.failureReason', 'contains', 'u');
  await addCondition(page, 'value.items[].sku', 'is', 'GRINDER-PRO');
  assert.equal(await page.locator('datalist option[value="GRINDER-PRO"]').count(), 1);
  const sinceMs = Math.floor((Date.now() - 2 * DAY_MS) / 60_000) * 60_000;
  await page.getByLabel('Time range').selectOption('Custom range');
  await page.getByLabel('From', { exact: true }).fill(new Date(sinceMs).toISOString().slice(0, 16));
  await page.keyboard.press('Enter');
  await button(page, 'Columns').click();
  for (const field of ['value.customer.name', 'value.total', 'value.items[].sku'])
    await page.getByRole('checkbox', { name: field }).check();
  if (IS_FULL) await checkPage('find-columns-dialog');
  await button(page, 'Show columns').click();
  await page.reload();

  const matches = records.filter(
    ({ order }) =>
      order.totalCents > 18_900 && order.failureReason?.includes('u') && order.updatedAtMs >= sinceMs,
  );
  const cells = matches.map(({ order }) => [order.customer.name, (order.totalCents / 100).toFixed(2)]);
  await expectRecords(page, matches.toReversed());
  assert.deepEqual(
    await rows(page).locator('td:nth-child(n+5)').allTextContents(),
    cells.toReversed().flatMap((row) => [...row, '["GRINDER-PRO"]']),
  );
  if (IS_FULL) await checkPage('find-columns');
  await button(page, 'Export').click();
  await page.getByLabel('Format').selectOption('CSV');
  const file = await download(button(page, 'Download'));
  assert.match(file.toString(), /^\uFEFFtimestamp,/);
  const exported: string[][] = parse(file, { bom: true, from: 2 });
  assert.deepEqual(
    exported.map((row) => row.slice(3, 6)),
    matches.map(({ order }, index) => [order.orderId, ...(cells[index] ?? [])]),
  );
  await page.getByText(`Exported ${matches.length} records to shop-orders.csv`).waitFor();
  await checkPage('find-export');
}

async function openTransaction(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage, api } = fixture;
  const topic = 'shop-invoices';
  await api('POST', 'topics', { name: topic, partitionCount: 1 });
  const transactions = new OpenTransactions({ bootstrap: fixture.cluster.bootstrap.split(',') });
  fixture.t.after(() => transactions.close());
  const producer = await transactions.ongoing('shop-billing', topic);
  await goto(`topics/${topic}`);
  await page.getByText('No committed records to show').waitFor();
  if (IS_FULL) await checkPage('find-open-transaction');
  await page.getByRole('link', { name: 'View the transaction' }).click();
  await page.getByRole('link', { name: 'shop-billing' }).waitFor();
  await producer.commit();
}

async function omissions(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage, api } = fixture;
  const { records } = await createOrdersTopic(fixture, 'shop-mixed', 'avro');
  const truncated = { encoding: 'hex', data: records[0]?.value.subarray(0, 12).toString('hex') };
  await api('POST', 'topics/shop-mixed/records', {
    records: [{ value: truncated }, { value: '{"ping":1}' }],
    force: true,
  });
  const failed = records.filter(({ order }) => order.status === 'FAILED');
  await goto(`topics/shop-mixed?filter=${encodeURIComponent('value.status == "FAILED"')}`);
  await page.getByText('1 record could not be decoded').waitFor();
  await page.getByText('Skipped 1 record without a field').waitFor();
  if (IS_FULL) await checkPage('find-omissions');

  let downloadCount = 0;
  page.on('download', () => downloadCount++);
  await button(page, 'Export').click();
  await button(page, 'Download').click();
  await page
    .getByText(/The export failed, and no file was saved\..*offset \d+.*Select “Skip records”/)
    .waitFor();
  if (IS_FULL) await checkPage('find-export-failed');
  await page.getByLabel('Skip records').check();
  const lines = (await download(button(page, 'Download'))).toString().trimEnd().split('\n');
  assert.deepEqual(
    lines.map((line) => JSON.parse(line).value.orderId),
    failed.map(({ order }) => order.orderId),
  );
  await page.getByRole('dialog').getByText('1 record could not be decoded').waitFor();
  assert.equal(downloadCount, 1);
}

async function decoding(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage, api } = fixture;
  const topic = 'shop-deliveries';
  await api('POST', 'topics', { name: topic, partitionCount: 1 });
  const fields = [{ name: 'due', type: { type: 'int', logicalType: 'date' } }];
  const subject = ':.staging:deliveries';
  await api('POST', 'schemas', {
    subject,
    type: 'AVRO',
    schema: JSON.stringify({ type: 'record', name: 'Delivery', fields }),
  });
  const key = { encoding: 'hex', data: '0020000000000001' };
  await api('POST', `topics/${topic}/records`, {
    records: [{ key, value: { encoding: 'schema', subject, data: '{"due":20000}' } }],
  });
  await goto(`topics/${topic}?record=0-0&schemaContext=.`);
  await rows(page).locator('td:nth-child(5)').getByText('Not decoded').waitFor();
  await button(page, 'Decoding (custom)').click();
  await page.getByLabel('Keys as').selectOption('Int64');
  // The value has 8 bytes too, and the topic has no subject.
  await page.getByLabel('Values as').selectOption('schema');
  await page.getByLabel('Schema context').selectOption('.staging');
  if (IS_FULL) await checkPage('find-decoding');
  await button(page, 'Apply').click();
  await rows(page).getByText('2024-10-04').waitFor();
  await button(page, 'Decoding (custom)').click();
  await page.getByLabel('Show logical types').uncheck();
  await button(page, 'Apply').click();
  await page.getByRole('link', { name: 'Full page' }).click();
  await page.getByRole('link', { name: 'Browse from here' }).waitFor();
  await page.getByRole('group', { name: 'Key contents' }).getByText('9007199254740993').waitFor();
  await page.getByRole('group', { name: 'Value contents' }).getByText('20000').waitFor();
  await page.getByRole('link', { name: /^Schema \d+$/ }).click();
  await page.getByText('"Delivery"').waitFor();
}
