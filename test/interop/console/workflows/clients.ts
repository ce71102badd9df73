import assert from 'node:assert/strict';
import { resolveConnection } from '../../../../src/cli/profile/connection.ts';
import { Producer } from '../../../../src/client/producer/producer.ts';
import type { QuotaList } from '../../../../src/gateway/api/quotas/model.ts';
import { realPorts } from '../../../harness/clients/real-ports.ts';
import { dailyJob } from '../../../harness/console/daily-job.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';

export const CLIENT_WORKFLOWS: readonly Workflow[] = [
  { name: 'clients: find the busiest client, limit it and open its topic', only: 'plain', run: findBusiest },
];

async function findBusiest(fixture: ConsoleFixture): Promise<void> {
  const { page, checkPage, cli, api } = fixture;
  await cli(['topics', 'create', 'page-views', 'checkouts']);
  await Promise.all([
    produce(fixture, 'page-views', 'clickstream-ingest', 200),
    produce(fixture, 'checkouts', 'checkout-service', 5),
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

async function produce(
  { cluster: { bootstrap, commandConfig } }: ConsoleFixture,
  topic: string,
  clientId: string,
  count: number,
): Promise<void> {
  const flags = {
    timeout: '',
    bootstrapServer: [bootstrap],
    ...(commandConfig !== null && { commandConfig }),
  };
  const { ports, close } = realPorts();
  const producer = new Producer(ports, { ...resolveConnection(flags), clientId });
  try {
    const value = Buffer.alloc(50_000, 'x');
    await Promise.all(Array.from({ length: count }, () => producer.send({ topic, value })));
  } finally {
    producer.close();
    await close();
  }
}
