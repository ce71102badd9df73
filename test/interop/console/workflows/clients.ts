import assert from 'node:assert/strict';
import type { QuotaList } from '../../../../src/gateway/api/quotas/model.ts';
import { dailyJob } from '../../../harness/console/daily-job.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';

export const CLIENT_WORKFLOWS: readonly Workflow[] = [
  { name: 'clients: find the busiest client, limit it and open its topic', run: findBusiest },
];

async function findBusiest(fixture: ConsoleFixture): Promise<void> {
  const { page, checkPage, cli, api } = fixture;
  const produce = (topic: string, clientId: string, count: number): Promise<string> =>
    cli(['produce', topic, '-X', `client.id=${clientId}`], {
      input: `${'x'.repeat(50_000)}\n`.repeat(count),
    });
  await cli(['topics', 'create', 'page-views', 'checkouts']);
  await Promise.all([
    produce('page-views', 'clickstream-ingest', 200),
    produce('checkouts', 'checkout-service', 5),
  ]);
  const busiest = page.getByRole('table', { name: 'Traffic' }).getByRole('row').nth(1);
  const dialog = page.getByRole('dialog');
  await dailyJob(fixture, async (user) => {
    await user.click(page.getByRole('link', { name: 'Clients', exact: true }));
    await user.select(page.getByLabel('Period'), 'Last minute');
    await busiest.getByRole('link', { name: 'clickstream-ingest' }).waitFor();
    await user.click(busiest.getByRole('button', { name: /^Set the quotas/ }));
    await user.type(dialog.getByLabel('Produce rate'), '1MB', { enter: true });
    await dialog.waitFor({ state: 'hidden' });
  });
  await checkPage('clients');
  const { entities } = await api<QuotaList>('GET', 'quotas');
  assert.deepEqual(entities.find(({ entity }) => entity.clientId === 'clickstream-ingest')?.quotas, {
    producer_byte_rate: 1_000_000,
  });

  await busiest.getByRole('link', { name: 'clickstream-ingest' }).click();
  await busiest.getByRole('link', { name: 'Show clients' }).waitFor();
  await checkPage('clients-topics');
  await busiest.getByRole('link', { name: 'page-views' }).click();
  await page.getByRole('heading', { name: 'page-views', level: 1 }).waitFor();
  await fixture.goto('topics');
  await page
    .getByRole('row')
    .filter({ hasText: 'page-views' })
    .getByText(/ ago$|just now/)
    .waitFor();
  await checkPage('topics-activity');
}
