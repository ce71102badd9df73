import assert from 'node:assert/strict';
import type { AclList } from '../../../../src/gateway/api/acls/model.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';

export const ACL_WORKFLOWS: readonly Workflow[] = [
  { name: 'acls: a cluster without an authorizer says how to enable one', only: 'plain', run: noAuthorizer },
  { name: 'acls: create from a preset and by hand, filter, and delete one', only: 'secured', run: manage },
  { name: 'acls: a user without ACLs may not see ACLs, users or quotas', only: 'secured', run: denied },
];

async function noAuthorizer({ page, goto, checkPage }: ConsoleFixture): Promise<void> {
  await goto('acls');
  await page.getByText('This cluster has no authorizer').waitFor();
  await checkPage('acls-no-authorizer');
}

async function manage({ page, goto, checkPage, api }: ConsoleFixture): Promise<void> {
  const dialog = page.getByRole('dialog');
  await goto('acls?principal=acl-app');
  await page.getByRole('button', { name: 'Create ACLs' }).click();
  await dialog.getByRole('radio', { name: 'Consumer' }).check();
  await dialog.getByLabel('Topic', { exact: true }).fill('acl-');
  await dialog.getByLabel('Topic match').selectOption('Prefix');
  await dialog.getByLabel('Group', { exact: true }).fill('acl-readers');
  await checkPage('acls-create');
  await dialog.getByRole('button', { name: 'Create 3 ACLs' }).click();
  await dialog.getByText('credential yet').waitFor();
  await dialog.getByRole('button', { name: 'Done' }).click();
  await dialog.waitFor({ state: 'hidden' });
  await page.getByRole('button', { name: 'Create ACLs' }).click();
  await dialog.getByRole('radio', { name: 'Custom' }).check();
  await dialog.getByLabel('Permission').selectOption('Deny');
  await dialog.getByLabel('Resource', { exact: true }).fill('acl-secrets,acl-keys');
  await dialog.getByLabel('All', { exact: true }).check();
  await dialog.getByRole('button', { name: 'Create 1 ACL' }).click();
  await dialog.getByText('is one topic, not a list').waitFor();
  await dialog.getByLabel('Force this change').waitFor();
  await dialog.getByLabel('Resource', { exact: true }).fill('acl-secrets');
  await checkPage('acls-create-custom');
  await dialog.getByRole('button', { name: 'Create 1 ACL' }).click();
  const deny = page.getByRole('row').filter({ hasText: 'acl-secrets' });
  await deny.waitFor();
  await checkPage('acls');
  await page.getByLabel('Applies to').fill('acl-orders');
  await deny.waitFor({ state: 'hidden' });
  const remove = page.getByRole('button', { name: /^Delete: .* Describe on topic prefix acl-/ });
  await remove.click();
  await dialog.getByRole('button', { name: 'Delete ACL' }).click();
  await page.getByText('Deleted the ACL').waitFor();
  const { acls } = await api<AclList>('GET', 'acls?principal=User:acl-app');
  assert.deepEqual(
    acls.map(
      (acl) =>
        `${acl.permission} ${acl.operation} ${acl.resourceType} ${acl.patternType} ${acl.resourceName}`,
    ),
    [
      'ALLOW READ GROUP LITERAL acl-readers',
      'ALLOW READ TOPIC PREFIXED acl-',
      'DENY ALL TOPIC LITERAL acl-secrets',
    ],
  );
  await api('POST', 'acls', { acls: [{ ...acls.at(-1), principal: 'User:*', resourceName: 'acl-vault' }] });
  await goto('acls?principal=acl-app');
  await page.getByRole('button', { name: /^Delete: .*acl-vault/ }).click();
  assert.ok(await dialog.getByRole('button', { name: 'Delete ACL' }).isDisabled());
  await dialog.getByLabel('Type deny to confirm').fill('deny');
  await dialog.getByRole('button', { name: 'Delete ACL' }).click();
  await dialog.waitFor({ state: 'hidden' });
}

async function denied({ openAs }: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = await openAs('acl-guest', []);
  for (const path of ['quotas', 'users', 'acls']) {
    await goto(path);
    await page.getByText('Not authorized', { exact: true }).waitFor();
    assert.equal(await page.getByRole('button', { name: /^(Create|Set) / }).count(), 0);
  }
  await checkPage('acls-denied');
}
