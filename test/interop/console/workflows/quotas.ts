import assert from 'node:assert/strict';
import type { QuotaList } from '../../../../src/gateway/api/quotas/model.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';

export const QUOTA_WORKFLOWS: readonly Workflow[] = [
  { name: 'quotas: set, edit and remove the quotas of an entity', run: manage },
];

async function manage({ page, goto, checkPage, api }: ConsoleFixture): Promise<void> {
  const dialog = page.getByRole('dialog');
  const row = page.getByRole('row').filter({ hasText: 'quota-app' });
  await goto('quotas');
  await page.getByRole('button', { name: 'Set quotas' }).click();
  await dialog.getByLabel('Applies to').selectOption('A user with a client ID');
  await dialog.getByLabel('User', { exact: true }).fill('quota-app');
  await dialog.getByLabel('Default for each client ID').check();
  await dialog.getByLabel('Produce rate').fill('fast');
  await dialog.getByText('Expected a positive number').waitFor();
  await dialog.getByLabel('Produce rate').fill('1.5 MiB');
  await dialog.getByLabel('Request time').fill('50');
  await checkPage('quotas-set');
  await dialog.getByRole('button', { name: 'Save' }).click();
  await row.getByText('1.5 MiB/s').waitFor();
  await checkPage('quotas');
  await row.getByRole('button', { name: /^Edit/ }).click();
  await dialog.getByLabel('Request time').clear();
  await dialog.getByRole('button', { name: 'Save' }).click();
  await row.getByText('50 %').waitFor({ state: 'hidden' });
  assert.deepEqual(
    (await api<QuotaList>('GET', 'quotas')).entities.filter(({ entity }) => entity.user === 'quota-app'),
    [{ entity: { user: 'quota-app', clientId: null }, quotas: { producer_byte_rate: 1_572_864 } }],
  );
  await row.getByRole('button', { name: /^Remove/ }).click();
  await dialog.getByRole('button', { name: 'Remove quotas' }).click();
  await row.waitFor({ state: 'hidden' });
}
