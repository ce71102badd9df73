/** Navigation, themes, the narrow layout and read-only mode. */
import assert from 'node:assert/strict';
import { startConsole } from '../../../harness/console/console-cluster.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';

export const SHELL_WORKFLOWS: readonly Workflow[] = [
  { name: 'shell: an unknown address shows a page that leads back to the overview', run: unknownAddress },
  {
    name: 'shell: the keyboard reaches a page and the last row of a long table',
    only: 'plain',
    run: keyboardOnly,
  },
  {
    name: 'shell: the theme survives a reload, and a narrow window has a menu',
    only: 'plain',
    run: appearance,
  },
  { name: 'shell: a read-only console offers no changes', only: 'plain', run: readOnly },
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

async function keyboardOnly({ page, goto, api }: ConsoleFixture): Promise<void> {
  const focused = page.locator(':focus');
  const tabTo = async (selector: string): Promise<void> => {
    for (let presses = 0; presses < 30; presses++) {
      await page.keyboard.press('Tab');
      if ((await focused.and(page.locator(selector)).count()) > 0) return;
    }
    assert.fail(`Tab does not reach ${selector}`);
  };
  await goto('');
  await page.getByRole('table', { name: 'Brokers' }).waitFor();
  await page.keyboard.press('Tab');
  assert.equal(await focused.textContent(), 'Skip to content');
  await page.keyboard.press('Enter');
  await page.locator('main:focus').waitFor();
  await tabTo('a[href="brokers/1"]');
  await page.keyboard.press('Enter');
  await page.locator('h1:focus', { hasText: 'Broker 1' }).waitFor();

  const { configs } = await api<{ configs: { name: string }[] }>('GET', 'cluster/brokers/1/configs');
  await page.getByRole('table', { name: 'Broker configs' }).waitFor();
  assert.ok((await page.getByRole('row').count()) < configs.length / 2, 'only the visible rows are rendered');
  await tabTo('.table-scroll');
  await page.keyboard.press('End');
  await page.locator('tr:focus', { hasText: configs.at(-1)?.name ?? '' }).waitFor();
  await page.keyboard.press('ArrowUp');
  await page.locator('tr:focus', { hasText: configs.at(-2)?.name ?? '' }).waitFor();
}

async function appearance({ page, goto, checkPage }: ConsoleFixture): Promise<void> {
  const background = (): Promise<string> => page.evaluate('getComputedStyle(document.body).backgroundColor');
  await goto('');
  const light = await background();
  await page.getByRole('button', { name: 'Dark theme' }).click();
  await page.reload();
  await page.getByRole('button', { name: 'Dark theme', pressed: true }).waitFor();
  assert.notEqual(await background(), light);
  await page.getByRole('button', { name: 'System theme' }).click();
  assert.equal(await background(), light);

  await page.setViewportSize({ width: 400, height: 800 });
  await checkPage('narrow');
  assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 400);
  await page.getByRole('button', { name: 'Menu' }).click();
  await page.getByRole('link', { name: 'Topics' }).click();
  await page.getByRole('heading', { name: 'Topics', level: 1 }).waitFor();
}

async function readOnly({ t, page, goto, cluster, openAnonymous }: ConsoleFixture): Promise<void> {
  await goto('topics');
  await page.getByRole('button', { name: 'Create topic' }).first().waitFor();
  const viewer = await openAnonymous(await startConsole(t, ['-b', cluster.bootstrap, '--read-only']));
  await viewer.goto('topics');
  await viewer.page.getByText('Read-only', { exact: true }).waitFor();
  await viewer.checkPage('read-only');
  assert.equal(await viewer.page.getByRole('button', { name: 'Create topic' }).count(), 0);
}
