/** Finding out why a consumer is stuck, and getting it past the cause. */
import assert from 'node:assert/strict';
import { dailyJob } from '../../../harness/console/daily-job.ts';
import { OrderConsumer } from '../../../harness/console/order-consumer.ts';
import { ORDER_FORMATS, type OrderFormat } from '../../../harness/console/order-formats.ts';
import { createOrdersTopic } from '../../../harness/console/sample-orders.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { GroupMembers } from '../../../harness/gateway/group-members.ts';
import { OpenTransactions } from '../../../harness/gateway/open-transactions.ts';
import { IS_FULL } from '../../../harness/rounds.ts';
import { retryUntilPasses } from '../../../harness/wait.ts';
import { click } from './topics.ts';

export const STALLED_GROUP_WORKFLOWS: readonly Workflow[] = [
  ...ORDER_FORMATS.filter((format) => IS_FULL || format === 'avro').map(
    (format): Workflow => ({
      name: `stalls: a consumer proceeds after its poison ${format} record is skipped`,
      only: 'plain',
      run: (fixture) => skipPoisonRecord(fixture, format),
    }),
  ),
  {
    name: 'stalls: a stale preview is rejected, and an open transaction is linked',
    only: 'plain',
    run: otherCauses,
  },
];

async function skipPoisonRecord(fixture: ConsoleFixture, format: OrderFormat): Promise<void> {
  const { t, page, checkPage, api, cluster } = fixture;
  const [topic, groupId] = [`placed-${format}`, `fulfillment-${format}`];
  const { records } = await createOrdersTopic(fixture, topic, format);
  const valid = records[0]?.value ?? assert.fail();
  const poisonOffset = records.filter(({ partition }) => partition === 1).length;
  await api('POST', `topics/${topic}/records`, {
    records: [valid.subarray(0, 12), valid, valid].map((value, index) => ({
      partition: 1,
      key: `order-${2000 + index}`,
      value: { encoding: 'base64', data: value.toString('base64') },
      timestamp: String(Date.now() - 300_000),
    })),
  });
  const consumer = new OrderConsumer(cluster.bootstrap, format);
  t.after(() => consumer.stop());
  await consumer.start(groupId, topic);
  await retryUntilPasses(async () => {
    assert.partialDeepStrictEqual(await api('GET', `groups?topic=${topic}`), { groups: [{ maxLag: '3' }] });
  });
  await dailyJob(fixture, async (user) => {
    await user.click(page.getByRole('link', { name: 'Groups', exact: true }));
    await user.click(page.getByRole('link', { name: groupId }));
    const stalled = page.getByRole('table', { name: 'Partitions without progress' });
    await stalled.getByRole('link', { name: `Record ${poisonOffset}` }).waitFor();
    await checkPage('group-stalled');
    await user.click(stalled.getByRole('button', { name: 'Skip record' }));
    await page.getByRole('region', { name: 'Record to skip' }).getByText('order-2000').waitFor();
    await user.click(page.getByRole('button', { name: 'Skip when the group is empty' }));
    await page.getByText('Waiting for 1 member: fulfillment').waitFor();
    await checkPage('group-skip');
    await consumer.stop();
    await page.getByText(`Skipped record ${poisonOffset} of ${topic}-1`).waitFor();
  });
  await consumer.start(groupId, topic);
  await retryUntilPasses(() =>
    assert.deepEqual(consumer.processed.slice(records.length), [
      `1-${poisonOffset + 1}`,
      `1-${poisonOffset + 2}`,
    ]),
  );
}

async function otherCauses({ t, page, goto, checkPage, api, cluster }: ConsoleFixture): Promise<void> {
  const members = new GroupMembers(cluster.bootstrap);
  const transactions = new OpenTransactions({ bootstrap: cluster.bootstrap.split(',') });
  t.after(() => Promise.all([members.close(), transactions.close()]));
  await api('POST', 'topics', { name: 'transfers', partitionCount: 2 });
  await api('POST', 'topics/transfers/records', {
    records: ['first', 'second'].map((value) => ({ partition: 1, value })),
  });
  const producer = await transactions.ongoing('settlement', 'transfers');
  const leave = await members.joinConsumer('auditor', 'transfers');
  await goto('groups/detail?id=auditor');
  await page.getByText('Up to 3', { exact: true }).waitFor();
  await checkPage('group-uncommitted');
  await page.getByRole('button', { name: 'Skip record in transfers-1' }).first().click();
  const record = page.getByRole('region', { name: 'Record to skip' });
  await click(page, 'Skip when the group is empty');
  await page.getByText('Waiting for 1 member').waitFor();
  await click(page, 'Cancel');
  await page.getByRole('button', { name: 'Skip record in transfers-1' }).first().click();
  await record.getByText('first').waitFor();
  await leave();
  await page.getByRole('button', { name: 'Skip this record' }).waitFor();
  assert.deepEqual(await members.admin.committedOffsets('auditor'), [], 'a canceled skip is not applied');
  await members.commit('auditor', 'transfers', [0, 1]);
  await click(page, 'Skip this record');
  await page.getByText('has changed from none to 1').waitFor();
  await click(page, 'Preview again');
  await record.getByText('second').waitFor();
  await page.getByLabel('Offset in the consumer’s error').fill('0');
  await page.getByText('already passed offset 0').waitFor();
  await click(page, 'Cancel');
  await page.getByRole('link', { name: 'Open transaction at 0' }).last().click();
  await page.getByRole('link', { name: 'settlement' }).click();
  await page.getByRole('button', { name: 'Abort transaction' }).waitFor();
  await producer.abort();
}
