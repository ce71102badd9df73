import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { User } from '../../../harness/console/console-cluster.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';

export const SIGN_IN_WORKFLOWS: readonly Workflow[] = [
  {
    name: 'sign-in: a deep link survives a wrong password and an ended session',
    only: 'secured',
    run: withPassword,
  },
  {
    name: 'sign-in: a certificate signs in, and signing out ends the session',
    only: 'secured',
    run: withCertificate,
  },
];

async function withPassword({ openAnonymous, cluster }: ConsoleFixture): Promise<void> {
  const { page, url, goto, checkPage } = await openAnonymous();
  await goto('brokers/1?q=broker.rack');
  await submitPassword(page, { ...cluster.admin, password: 'wrong' });
  await page.getByRole('alert').waitFor();
  await checkPage('sign-in');
  await submitPassword(page, cluster.admin);
  await page.getByRole('row', { name: 'broker.rack a Static' }).waitFor();
  assert.equal(page.url(), `${url}brokers/1?q=broker.rack`);

  await page.context().clearCookies();
  await page.getByRole('link', { name: 'Overview' }).first().click();
  await page.getByText('Your session has ended').waitFor();
  await submitPassword(page, cluster.admin);
  await page.getByText('3 of 3').waitFor();
}

async function withCertificate({ openAnonymous, cluster }: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = await openAnonymous();
  await goto('');
  await page.getByRole('radio', { name: 'Certificate' }).check();
  await page
    .getByLabel('Certificate and private key')
    .setInputFiles(join(cluster.directory, 'certificates', 'admin.pem'));
  await checkPage('sign-in-certificate');
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('table', { name: 'Quorum members' }).waitFor();
  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByRole('heading', { name: 'Sign in' }).waitFor();
  await page.reload();
  await page.getByRole('heading', { name: 'Sign in' }).waitFor();
}

async function submitPassword(page: Page, { username, password }: User): Promise<void> {
  await page.getByLabel('User name').fill(username);
  await page.locator('input[type=password]').fill(password);
  await page.keyboard.press('Enter');
}
