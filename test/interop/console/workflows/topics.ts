/** Creating, configuring, reassigning and deleting topics. */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import type { TopicDetail } from '../../../../src/gateway/api/topics/model.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { retryUntilPasses } from '../../../harness/wait.ts';

export const TOPIC_WORKFLOWS: readonly Workflow[] = [
  { name: 'topics: a topic is created, configured, extended, emptied and deleted', run: lifecycle },
  { name: 'topics: a reassignment shows its progress and can be canceled', run: reassignment },
  { name: 'topics: a user sees only the topics that the ACLs allow', only: 'secured', run: restricted },
];

export function click(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).click();
}

/** Submits the open dialog and waits until it closes. */
export async function submit(page: Page, name: string): Promise<void> {
  await page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
}

async function lifecycle({ page, goto, checkPage, api, cli }: ConsoleFixture): Promise<void> {
  await goto('topics');
  await click(page, 'Create topic');
  await page.getByLabel('Name', { exact: true }).fill('shipments');
  await page.getByRole('dialog').getByLabel('Partitions').fill('2');
  await click(page, 'Add config');
  await page.getByLabel('Config 1 name').fill('retention.ms');
  await page.getByLabel('Config 1 value').fill('86400000');
  await submit(page, 'Create');
  await page.getByRole('tab', { name: 'Configuration' }).click();
  const retention = page.getByRole('row', { name: /^retention\.ms/ });
  await retention.getByText('(1 d)').waitFor();
  await checkPage('topic-configs');
  await click(page, 'Edit retention.ms');
  await page.getByLabel('Value').fill('7200000');
  await submit(page, 'Save');
  await retention.getByText('(2 h)').waitFor();
  await click(page, 'Reset retention.ms');
  await submit(page, 'Reset to default');
  await retention.getByText('Topic override').waitFor({ state: 'hidden' });
  await cli(['produce', 'shipments', '-p', '0'], { input: 'a\nb\nc\n' });
  await goto('topics/shipments?tab=partitions');
  await api('PATCH', 'topics/shipments/configs?force=true', { set: { 'cleanup.policy': 'compact' } });
  await click(page, 'Delete records');
  await page.getByLabel('Type shipments to confirm').fill('shipments');
  await page.getByText('Cannot trim shipments').waitFor();
  assert.ok(await page.getByRole('dialog').getByRole('button', { name: 'Delete records' }).isDisabled());
  assert.equal(await page.getByLabel('Force this change').count(), 0);
  await page.keyboard.press('Escape');
  await api('PATCH', 'topics/shipments/configs?force=true', { set: { 'cleanup.policy': 'compact,delete' } });
  await click(page, 'Add partitions');
  await page.getByText('shipments is compacted').waitFor();
  await page.getByLabel('Force this change').check();
  await submit(page, 'Add partitions');
  await click(page, 'Delete records');
  await page.getByText('deletes up to 3 records').waitFor();
  await page.getByLabel('Type shipments to confirm').fill('shipments');
  await submit(page, 'Delete records');
  const { partitions } = await api<TopicDetail>('GET', 'topics/shipments');
  assert.deepEqual([partitions.length, partitions[0]?.startOffset], [3, '3']);
  await goto('topics?q=ship');
  await page.setViewportSize({ width: 1280, height: 800 });
  await checkPage('topics');
  const { x, width } = (await page.getByRole('table', { name: 'Topics' }).boundingBox()) ?? assert.fail();
  assert.ok(x + width <= 1252, 'the list fits within the margin of the page');
  await page.getByRole('link', { name: 'shipments' }).click();
  await click(page, 'Delete topic');
  assert.ok(await page.getByRole('dialog').getByRole('button', { name: 'Delete topic' }).isDisabled());
  await page.getByLabel('Type shipments to confirm').fill('shipments');
  await submit(page, 'Delete topic');
  await goto('topics/shipments');
  await page.getByText('Topic shipments does not exist').waitFor();
}

async function reassignment({ page, goto, checkPage, api, cli }: ConsoleFixture): Promise<void> {
  const configs = {
    'leader.replication.throttled.replicas': '*',
    'follower.replication.throttled.replicas': '*',
  };
  await api('POST', 'topics', { name: 'archive', partitionCount: 1, replicationFactor: 1, configs });
  await cli(['produce', 'archive'], { input: `${'x'.repeat(500_000)}\n`.repeat(16) });
  const replicas = async (): Promise<number[] | undefined> =>
    (await api<TopicDetail>('GET', 'topics/archive')).partitions[0]?.replicas;
  const original = await replicas();
  // The throttle applies only to this topic, and keeps its reassignment from completing.
  await cli([
    'configs',
    'alter',
    'broker',
    String(original?.[0]),
    '-c',
    'leader.replication.throttled.rate=1',
  ]);
  await goto('topics/archive?tab=partitions');
  await click(page, 'Reassign replicas');
  await page.getByLabel('Replication factor').fill('2');
  await click(page, 'Propose plan');
  await page.getByText('copies 1 replica').waitFor();
  await checkPage('topic-reassign');
  await submit(page, 'Start reassignment');
  await page.getByRole('progressbar', { name: 'Partition 0 copied' }).waitFor();
  await checkPage('topic-partitions');
  await click(page, 'Cancel reassignment');
  await submit(page, 'Restore original replicas');
  await retryUntilPasses(async () => assert.deepEqual(await replicas(), original));
  await api('DELETE', 'topics/archive');
}

async function restricted({ api, openAs }: ConsoleFixture): Promise<void> {
  for (const name of ['team-open', 'team-closed']) await api('POST', 'topics', { name });
  const { page, goto } = await openAs('topic-viewer', [
    { resource: 'topic', name: 'team-open', operations: ['describe'] },
  ]);
  await goto('topics');
  await page.getByRole('link', { name: 'team-open' }).waitFor();
  assert.equal(await page.getByRole('link', { name: 'team-closed' }).count(), 0);
  await goto('topics/team-open?tab=configs');
  await page.getByText('Not authorized', { exact: true }).waitFor();
}
