import assert from 'node:assert/strict';
import type { LogDirList, Throughput } from '../../../../src/gateway/api/cluster/model.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { eventually } from '../../../harness/wait.ts';

export const OVERVIEW_WORKFLOWS: readonly Workflow[] = [
  { name: 'overview: shows health, throughput, brokers, disks and the quorum', run: healthyCluster },
  { name: 'overview: a drain shows its obstacles, and can be stopped', only: 'plain', run: drainBroker },
  {
    name: 'overview: a user without cluster ACLs sees the other sections',
    only: 'secured',
    run: restrictedUser,
  },
];

/** The node stays down, so this must run after all other workflows. */
export const KILLED_NODE_WORKFLOW: Workflow = {
  name: 'overview: a killed node is reported with its reason',
  only: 'plain',
  async run({ page, goto, checkPage, cluster, api }) {
    await api('POST', 'topics', { name: 'stranded', partitionCount: 1, replicationFactor: 3 });
    await goto('');
    await page.getByText('3 of 3').waitFor();
    cluster.killNode(3);
    await page.getByText('Unhealthy', { exact: true }).waitFor();
    await page.getByText(/Broker 3 at \S+ is fenced/).waitFor();
    await page.getByText('Controller 3 is not fetching from the quorum leader.').waitFor();
    await page.getByText('The disks of broker 3 are not listed').waitFor();
    await page.getByText('2 of 3').waitFor();
    await checkPage('overview-unhealthy');
    const findings = page.getByRole('region', { name: 'Health findings' });
    for (const name of ['Broker 3', '_schemas']) {
      await findings.getByRole('link', { name }).first().click();
      await page.getByRole('heading', { name, level: 1 }).waitFor();
      await findings.getByText('with out-of-sync replicas').waitFor();
      if (name === 'Broker 3') await page.getByText('The broker is unavailable').waitFor();
    }

    // The move cannot complete, so broker 1 keeps a replica that the balancer no longer counts there.
    await api('POST', 'topics/stranded/reassignment?force=true', {
      partitions: [{ partition: 0, replicas: [3] }],
    });
    const { logDirs } = await api<LogDirList>('GET', 'cluster/log-dirs');
    const stored = logDirs.find(({ nodeId }) => nodeId === 1)?.replicas ?? assert.fail();
    await goto('balancer');
    const row = page.getByRole('table', { name: 'Broker loads' }).getByRole('row', { name: /Broker 1/ });
    await row.getByText(new RegExp(`^${stored - 1} replicas?,`)).waitFor();
    await row.getByRole('cell', { name: String(stored), exact: true }).waitFor();
    await checkPage('balancer-moving');
  },
};

async function healthyCluster({ page, goto, checkPage, cli, api }: ConsoleFixture): Promise<void> {
  await api('GET', 'cluster/throughput');
  await goto('');
  await cli(['topics', 'create', 'overview-load']);
  const hasRates = async (): Promise<boolean> => {
    await cli(['produce', 'overview-load'], { input: 'a record\n'.repeat(500) });
    const { samples } = await api<Throughput>('GET', 'cluster/throughput');
    return samples.some((sample) => (sample.recordsPerSecond ?? 0) > 0 && (sample.bytesPerSecond ?? 0) > 0);
  };
  await eventually('a sample shows the produced records', hasRates, { timeoutMs: 15_000, intervalMs: 500 });
  await page.getByText('Collecting samples').first().waitFor({ state: 'hidden' });
  // A nearly full disk on the test machine is a warning.
  await page.getByText(/^(Healthy|Warning)$/).waitFor();
  await page.setViewportSize({ width: 1280, height: 800 });
  await checkPage('overview');
  const scroller = page.locator('.table-scroll', { has: page.getByRole('table', { name: 'Brokers' }) });
  const [table, visible] = [await scroller.locator('table').boundingBox(), await scroller.boundingBox()];
  assert.ok(table && visible && table.width <= visible.width + 1, 'the broker table is not cut off');
  const rows = (table: string, text: string): Promise<number> =>
    page.getByRole('table', { name: table }).getByRole('row').filter({ hasText: text }).count();
  assert.equal(await rows('Brokers', 'Active'), 3);
  assert.equal(await rows('Log directories', 'free of'), 3);
  assert.deepEqual(
    [await rows('Quorum members', 'Leader'), await rows('Quorum members', 'Follower')],
    [1, 2],
  );

  await page.getByRole('link', { name: 'Broker 2' }).first().click();
  await page.getByRole('heading', { name: 'Broker 2' }).waitFor();
  await checkPage('broker');
  await page.getByLabel('Filter configs').fill('broker.rack');
  await page.reload();
  await page.getByRole('row', { name: 'broker.rack b Static' }).waitFor();
  await goto('brokers/9');
  await page.getByText('Broker 9 is not registered').waitFor();
}

async function restrictedUser({ openAs }: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = await openAs('overview-guest', []);
  await goto('');
  for (const name of ['KRaft quorum', 'Disks'])
    await page.getByRole('region', { name }).getByText('Not authorized').waitFor();
  await page.getByText('3 of 3').waitFor();
  await page.getByText('Unknown', { exact: true }).waitFor();
  await checkPage('overview-restricted');
}

async function drainBroker({ page, goto, checkPage, cli }: ConsoleFixture): Promise<void> {
  await cli(['topics', 'create', 'drain-wide', '-p', '1', '-r', '3']);
  // With the other brokers in maintenance, the drain cannot move the topics of other workflows.
  const setMaintenance = (ids: string) =>
    cli(['configs', 'alter', 'broker', 'default', '-c', `odradek.maintenance.brokers=${ids}`]);
  await setMaintenance('1,2');
  await goto('');
  await page.getByRole('link', { name: 'Balancer and drains' }).click();
  await page.getByRole('row', { name: /Broker 2.*Maintenance/ }).waitFor();
  await page.getByRole('button', { name: 'Drain broker 3' }).click();
  await page.getByRole('dialog').getByText('The drain cannot complete').waitFor();
  await checkPage('drain-dialog');
  await page.getByRole('button', { name: 'Start drain' }).click();
  await page.getByText(/Draining, \d+ replicas? left/).waitFor();
  await page.getByText('no other machine is available').waitFor();
  await checkPage('balancer');
  await page.getByRole('button', { name: 'Stop draining broker 3' }).click();
  await page.getByRole('button', { name: 'Stop drain', exact: true }).click();
  await page.getByRole('button', { name: 'Drain broker 3' }).waitFor();
  await setMaintenance('');
  await cli(['topics', 'elect-leaders', '--all']);
}
