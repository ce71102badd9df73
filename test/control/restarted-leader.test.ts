import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { createTopic } from './requests.ts';

/** The default of `controller.quorum.retry.backoff.ms`. */
const RETRY_BACKOFF_MS = 20;
const LEADERLESS_MS = 900;

test('observers back off from a restarted controller that is no longer the quorum leader', async () => {
  const controllers = [7, 8, 9];
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers });
  const oldLeader = await cluster.activeController();
  const others = controllers.filter((id) => id !== oldLeader.id).map((id) => cluster.node(id));
  // Without a majority there is no successor, so the broker keeps fetching from the former leader.
  for (const node of [...others, oldLeader]) node.kill();
  const restarted = oldLeader.start();
  await cluster.runFor(LEADERLESS_MS);
  const { body } = await oldLeader.http('/metrics');
  const fetches = Number(/requests_total\{api="Fetch"\} (\d+)/.exec(String(body))?.[1]);
  // The broker backs off from this node separately as the leader and as a bootstrap server, hence the factor
  // of 2.
  assert.ok(fetches > 1 && fetches <= (2 * LEADERLESS_MS) / RETRY_BACKOFF_MS, `${fetches} Fetch requests`);
  await cluster.wait(Promise.all([restarted, ...others.map((node) => node.start())]));
  await createTopic(cluster, 't', [1]);
});
