// The topic list with 10,000 topics. Timings are diagnostics only.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { launchBrowser, withSessions } from '../../harness/console/browser.ts';
import { startConsole } from '../../harness/console/console-cluster.ts';
import { toolOrSkip } from '../../harness/environment.ts';

const TOPIC_COUNT = 10_000;
const TOPICS_PER_REQUEST = 1_000;
const MAX_DOM_ROWS = 100;

test('the topic list renders few rows of 10,000 topics, filters them and reaches the last', async (t) => {
  const chromium = toolOrSkip(t, 'chromium-headless-shell');
  if (chromium === null) return;
  const { bootstrap } = (await startTarget(t, {})).process;
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [bootstrap] });
  t.after(() => admin.close());
  t.after(close);
  for (let start = 0; start < TOPIC_COUNT; start += TOPICS_PER_REQUEST) {
    const topics = Array.from({ length: TOPICS_PER_REQUEST }, (_, i) => ({ name: `topic-${start + i}` }));
    for (const { error } of await admin.createTopics(topics)) assert.ifError(error);
  }
  const url = await startConsole(t, ['-b', bootstrap]);
  const timed = async (step: string, run: () => Promise<void>): Promise<void> => {
    const startMs = performance.now();
    await run();
    t.diagnostic(`${step}: ${Math.round(performance.now() - startMs)} ms`);
  };
  await withSessions(await launchBrowser(t, chromium), 'many', async (open) => {
    const { page, goto } = await open(url);
    const link = (name: string) => page.getByRole('link', { name, exact: true });
    const paths = new Set<string>();
    page.on('request', (request) => paths.add(new URL(request.url()).pathname));
    await timed('load', async () => {
      await goto('topics');
      await page.getByText('10,000 total').waitFor();
    });
    await timed('jump to the last row', async () => {
      await link('topic-0').press('End');
      await link('topic-9999').waitFor();
    });
    assert.ok((await page.locator('tr').count()) < MAX_DOM_ROWS);
    await timed('filter', async () => {
      await page.getByLabel('Filter topics').fill('topic-432');
      await page.getByText('11 of 10,000 total').waitFor();
    });
    await link('topic-4329').waitFor();
    await timed('rates', () => page.getByRole('row', { name: /topic-4329 .* 0\/s .* Empty/ }).waitFor());
    assert.deepEqual(
      [...paths].filter((path) => path.includes('/topics/')),
      [],
    );
  });
});
