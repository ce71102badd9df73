/** Locators and assertions for the records tab. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright-core';
import { retryUntilPasses } from '../wait.ts';

export function rows(page: Page): Locator {
  return page.getByRole('table', { name: 'Records' }).locator('.table-row');
}

export function button(page: Page, name: string): Locator {
  return page.getByRole('button', { name, exact: true });
}

/** Waits until the table lists exactly these records, in this order. */
export async function expectRecords(
  page: Page,
  records: readonly { readonly partition: number; readonly offset: string }[],
): Promise<void> {
  assert.ok(records.length > 0, 'a table that is still loading would match an empty list');
  const expected = records.flatMap(({ partition, offset }) => [String(partition), offset]);
  const cells = rows(page).locator('td:nth-child(2), td:nth-child(3)');
  await retryUntilPasses(async () => assert.deepEqual(await cells.allTextContents(), expected));
}

export async function download(trigger: Locator): Promise<Buffer> {
  const [file] = await Promise.all([trigger.page().waitForEvent('download'), trigger.click()]);
  return readFileSync(await file.path());
}
