/** Navigation, themes and the narrow layout. */
import assert from 'node:assert/strict';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';

export const SHELL_WORKFLOWS: readonly Workflow[] = [
  { name: 'shell: an unknown address shows a page that leads back to the overview', run: unknownAddress },
];

async function unknownAddress({ page, url, goto, checkPage }: ConsoleFixture): Promise<void> {
  await goto('no/such/page');
  await page.getByRole('heading', { name: 'Page not found' }).waitFor();
  await checkPage('not-found');
  await page.getByRole('link', { name: 'Go to the overview' }).click();
  await page.getByRole('heading', { name: 'Overview' }).waitFor();
  assert.equal(page.url(), url);
  assert.equal(await page.title(), 'Overview · Odradek');
  await page.goBack();
  await page.getByRole('heading', { name: 'Page not found' }).waitFor();
}
