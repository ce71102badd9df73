import type { TestContext } from 'node:test';
import type { ClusterNode } from '../../harness/cluster/cluster-node.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';

export const WAIT = { timeoutMs: 60_000, intervalMs: 100 };

/** Configures a single node, which formats its directory when it starts. */
export async function prepareNode(
  t: TestContext,
  settings: Readonly<Record<string, string>>,
): Promise<ClusterNode> {
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    nodes: [{ id: 1, roles: 'broker,controller', program: ODRADEK_NODE }],
    settings: { 'odradek.auto.format': 'true', ...settings },
  });
  return cluster.node(1);
}

/** The `-X` options of kcat and the CLI for a SASL listener. */
export function saslOptions(...properties: readonly string[]): string[] {
  return ['security.protocol=SASL_PLAINTEXT', ...properties].flatMap((property) => ['-X', property]);
}
