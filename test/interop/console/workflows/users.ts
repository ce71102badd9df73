import assert from 'node:assert/strict';
import type { UserList } from '../../../../src/gateway/api/users/model.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';

export const USER_WORKFLOWS: readonly Workflow[] = [
  { name: 'users: create a user, change its password and delete it', run: manage },
];

async function manage({ page, goto, checkPage, api }: ConsoleFixture): Promise<void> {
  const name = 'team/a%';
  const dialog = page.getByRole('dialog');
  const row = page.getByRole('row').filter({ hasText: name });
  await goto('users');
  await page.getByRole('button', { name: 'Create user' }).click();
  await dialog.getByLabel('Name').fill(name);
  await dialog.getByRole('button', { name: 'Generate' }).click();
  await dialog.getByLabel('Mechanism').selectOption('Both');
  assert.match(await dialog.getByLabel('Password').inputValue(), /^[\w-]{24}$/);
  await checkPage('users-create');
  await dialog.getByRole('button', { name: 'Create user' }).click();
  await row.getByText('SCRAM-SHA-256').waitFor();
  await checkPage('users');
  await row.getByRole('button', { name: /^Change the password/ }).click();
  await dialog.getByLabel('Password').fill('another password');
  await dialog.getByLabel('Mechanism').selectOption('SCRAM-SHA-512');
  await dialog.getByLabel('Password').press('Enter');
  await row.getByText('SCRAM-SHA-256').waitFor({ state: 'hidden' });
  await row.getByRole('button', { name: /^Delete/ }).click();
  await dialog.getByRole('textbox').fill(name);
  await dialog.getByRole('button', { name: 'Delete user' }).click();
  await row.waitFor({ state: 'hidden' });
  assert.ok((await api<UserList>('GET', 'users')).users.every((user) => user.name !== name));
}
