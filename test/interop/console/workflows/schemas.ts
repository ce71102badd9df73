/** Registering, comparing, configuring and deleting schemas. */
import assert from 'node:assert/strict';
import type { Route } from 'playwright-core';
import { startConsole } from '../../../harness/console/console-cluster.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';

export const SCHEMA_WORKFLOWS: readonly Workflow[] = [
  { name: 'schemas: a subject is registered, evolved after a failed check, and compared', run: evolve },
  { name: 'schemas: references link both ways, and an ID is a deep link', run: references },
  { name: 'schemas: a subject is configured, soft-deleted and deleted permanently', run: configureAndDelete },
  {
    name: 'schemas: a dialog neither changes its target nor hides a failure',
    only: 'plain',
    run: leftDialog,
  },
  { name: 'schemas: a console without a registry says how to get one', only: 'plain', run: noRegistry },
];

function payment(...fields: object[]): string {
  return JSON.stringify({
    type: 'record',
    name: 'Payment',
    fields: [{ name: 'id', type: 'long' }, ...fields],
  });
}

async function evolve({ page, goto, checkPage }: ConsoleFixture): Promise<void> {
  const editor = page.getByLabel('Schema', { exact: true });
  await goto('schemas');
  await page.getByRole('link', { name: 'Register schema' }).click();
  await page.getByLabel('Subject', { exact: true }).fill('billing/payments 100%');
  await editor.fill(payment());
  await page.getByRole('button', { name: 'Register' }).click();
  await page.getByRole('heading', { name: 'billing/payments 100%' }).waitFor();
  await page.getByRole('link', { name: 'New version' }).click();
  await editor.fill(payment({ name: 'currency', type: 'string' }));
  await page.getByRole('button', { name: 'Check compatibility' }).click();
  await page
    .getByRole('alert')
    .filter({ hasText: /not compatible.*currency/s })
    .waitFor();
  await checkPage('schema-register');
  await editor.fill(payment({ name: 'currency', type: 'string', default: 'EUR' }));
  await page.getByRole('button', { name: 'Check compatibility' }).click();
  await page.getByText('The schema is compatible.').waitFor();
  await page.getByRole('button', { name: 'Register' }).click();
  await page.getByLabel('Compare with').selectOption('1');
  await page.reload();
  await page.locator('.schemas-diff .added', { hasText: '"default": "EUR"' }).waitFor();
  await checkPage('schema-diff');
}

async function references({ page, goto, api, checkPage }: ConsoleFixture): Promise<void> {
  const schema = 'syntax = "proto3"; message Address { string city = 1; }';
  const { id } = await api<{ id: number }>('POST', 'schemas', {
    subject: 'address',
    type: 'PROTOBUF',
    schema,
  });
  await goto('schemas/register?subject=customer');
  await page.getByLabel('Type', { exact: true }).selectOption('PROTOBUF');
  await page
    .getByLabel('Schema', { exact: true })
    .fill('syntax = "proto3"; import "address.proto"; message Customer { Address home = 1; }');
  await page.getByRole('button', { name: 'Add reference' }).click();
  await page.getByLabel('Reference 1 name').fill('address.proto');
  await page.getByLabel('Reference 1 subject').fill('address');
  await page.getByRole('button', { name: 'Register' }).click();
  await page.getByRole('link', { name: 'address v1' }).click();
  await page.getByRole('link', { name: 'customer v1' }).waitFor();
  await checkPage('schema-subject');
  await goto('schemas');
  await page.getByLabel('Go to schema ID').fill(String(id));
  await page.keyboard.press('Enter');
  await page.getByRole('link', { name: 'address v1' }).waitFor();
  assert.match(await page.getByRole('group', { name: 'Schema text' }).innerText(), /string city = 1;/);
  await checkPage('schema-id');
}

async function configureAndDelete({ page, goto, api, checkPage }: ConsoleFixture): Promise<void> {
  await api('POST', 'schemas', { subject: 'retired', type: 'JSON', schema: '{"type":"object"}' });
  const row = page.getByRole('row', { name: /retired/ });
  await goto('schemas/subject?subject=retired');
  await page.getByRole('button', { name: 'Settings' }).click();
  await page.getByLabel('Compatibility level').selectOption('FULL_TRANSITIVE');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('Settings saved').waitFor();
  await goto('schemas');
  await row.getByText('FULL_TRANSITIVE').waitFor();
  await checkPage('schemas');
  await row.getByRole('link').click();
  await page.getByRole('button', { name: 'Delete subject' }).click();
  await page.getByRole('button', { name: 'Soft-delete' }).click();
  await page.getByLabel('Show soft-deleted').check();
  await row.filter({ hasText: 'Soft-deleted' }).getByRole('link').click();
  await page.getByRole('button', { name: 'Delete subject' }).click();
  assert.ok(await page.getByRole('button', { name: 'Delete permanently' }).isDisabled());
  await page.getByLabel('Type retired to confirm').fill('retired');
  await checkPage('schema-delete');
  await page.getByRole('button', { name: 'Delete permanently' }).click();
  await page.getByText('Permanently deleted retired').waitFor();
  await assert.rejects(api('GET', 'schemas/subject?subject=retired'), /status 404/);
}

async function leftDialog({ page, goto, api }: ConsoleFixture): Promise<void> {
  for (const schema of [payment(), payment({ name: 'note', type: 'string', default: '' })])
    await api('POST', 'schemas', { subject: 'kept', type: 'AVRO', schema });
  await goto('schemas/subject?subject=kept');
  await page.getByLabel('Version', { exact: true }).selectOption('1');
  await page.getByRole('button', { name: 'Delete version' }).click();
  await page.getByRole('dialog', { name: 'Delete version 1 of kept?' }).waitFor();
  await page.goBack();
  await page.getByRole('dialog').waitFor({ state: 'hidden' });

  await api('PATCH', 'schemas/settings?subject=kept', { mode: 'READONLY' });
  const held = Promise.withResolvers<Route>();
  await page.route('**/schemas/subject?*permanent=*', (route) => held.resolve(route));
  await page.getByRole('button', { name: 'Delete subject' }).click();
  await page.getByRole('button', { name: 'Soft-delete' }).click();
  const route = await held.promise;
  await page.getByRole('button', { name: 'Cancel' }).click();
  await route.continue();
  await page.getByText('Soft-delete failed').waitFor();
}

async function noRegistry({ t, cluster, openAnonymous }: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = await openAnonymous(await startConsole(t, ['-b', cluster.bootstrap]));
  await goto('schemas');
  await page.getByText('No schema registry is configured').waitFor();
  await checkPage('schemas-no-registry');
}
