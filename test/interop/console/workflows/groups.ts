/** Following a group's lag, and resetting and deleting its offsets. */
import assert from 'node:assert/strict';
import type { GroupDetail } from '../../../../src/gateway/api/groups/model.ts';
import { GroupMembers } from '../../../harness/gateway/group-members.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { click, submit } from './topics.ts';

export const GROUP_WORKFLOWS: readonly Workflow[] = [
  { name: 'groups: the offsets of a group with an awkward ID are reset and deleted', run: resetAndDelete },
  { name: 'groups: an active group shows its members and cannot be reset', only: 'plain', run: activeGroup },
];

async function resetAndDelete({ page, goto, checkPage, api, cli }: ConsoleFixture): Promise<void> {
  const groupId = '../billing 100%&eu';
  await api('POST', 'topics', { name: 'invoices', partitionCount: 2 });
  await cli(['produce', 'invoices', '-p', '0'], { input: 'a\n'.repeat(9) });
  await cli(['groups', 'reset-offsets', groupId, '-t', 'invoices', '--to-earliest', '--execute']);
  await goto('topics/invoices?tab=groups');
  await page.getByRole('link', { name: groupId }).click();
  await page.getByRole('heading', { name: groupId }).waitFor();
  await page.reload();
  await page.getByRole('figure').getByText('9', { exact: true }).waitFor();
  await click(page, 'Reset offsets');
  await page.getByLabel('Reset to').selectOption('timestamp');
  await page.getByLabel('Zone').selectOption('UTC');
  await page.getByLabel('Time', { exact: true }).fill('2100-01-01T00:00');
  await page.getByText('2100-01-01T00:00:00.000Z is in the future').waitFor();
  await page.getByLabel('Use the end of the log').check();
  await page.getByText('skip up to 9').waitFor();
  await cli(['groups', 'reset-offsets', groupId, '-t', 'invoices:0', '--to-offset', '2', '--execute']);
  await click(page, 'Apply reset');
  await page.getByText('has changed from 0 to 2').waitFor();
  await page.getByText('skip up to 7').waitFor();
  await checkPage('group-reset');
  // The reset must commit the previewed end offset, not the new one.
  await cli(['produce', 'invoices', '-p', '0'], { input: 'b\n' });
  await submit(page, 'Apply reset');
  const { offsets, lag } = await api<GroupDetail>('GET', `group?groupId=${encodeURIComponent(groupId)}`);
  assert.deepEqual([offsets[0]?.committedOffset, lag], ['9', '1']);
  await checkPage('group');
  await click(page, 'Delete offsets');
  await submit(page, 'Delete offsets');
  await page.getByText('No offsets', { exact: true }).waitFor();
  await click(page, 'Delete group');
  await submit(page, 'Delete group');
  await page.goBack();
  await page.getByText(`Group ${groupId} does not exist`).waitFor();
}

async function activeGroup({ t, page, goto, checkPage, api, cluster }: ConsoleFixture): Promise<void> {
  const members = new GroupMembers(cluster.bootstrap);
  t.after(() => members.close());
  await api('POST', 'topics', { name: 'clicks', partitionCount: 3 });
  await members.commit('clicks-counter', 'clicks', [0, 0, 0]);
  await members.joinConsumer('clicks-indexer', 'clicks');
  const leave = await members.joinStreams('clicks-counter', 'clicks');
  await goto('groups?q=clicks');
  await page.getByRole('row', { name: /clicks-indexer Consumer/ }).waitFor();
  await page.setViewportSize({ width: 1024, height: 768 });
  await checkPage('groups');
  const name = await page.getByRole('cell', { name: 'clicks-counter' }).boundingBox();
  assert.ok((name?.width ?? 0) >= 180, 'a group name is readable in a narrow window');
  await page.getByRole('link', { name: 'clicks-counter' }).click();
  await page.getByRole('tab', { name: 'Members' }).click();
  await page.getByText('0_0, 0_1, 0_2').waitFor();
  await checkPage('group-members');
  await click(page, 'Reset offsets');
  await page.getByText('Stop them before you reset').waitFor();
  assert.ok(await page.getByRole('button', { name: 'Apply reset' }).isDisabled());
  await leave();
  await submit(page, 'Apply reset');
}
