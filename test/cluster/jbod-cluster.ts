import type { TestContext } from 'node:test';
import { DirectoryCluster } from '../harness/cluster/directory-cluster.ts';
import { ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { REPLICATED } from './odradek-cluster.ts';

/**
 * Starts three Odradek nodes with two log directories each. The cluster tolerates the loss of any one
 * directory.
 */
export async function startWithDirectories(t: TestContext): Promise<DirectoryCluster> {
  const cluster = await DirectoryCluster.prepare(t, {
    voters: 'configured',
    settings: {
      ...REPLICATED,
      'broker.heartbeat.interval.ms': '500',
      'broker.session.timeout.ms': '3000',
      'auto.leader.rebalance.enable': 'false',
      'log.segment.delete.delay.ms': '1000',
    },
    nodes: [1, 2, 3].map((id) => ({ id, roles: 'broker,controller', program: ODRADEK_NODE })),
  });
  await cluster.nodes.format();
  await cluster.nodes.start();
  return cluster;
}
