import type { NodeProgram } from '../harness/cluster/node-program.ts';
import { sleep } from '../harness/wait.ts';
import type { Testbed } from './testbed.ts';
import type { History } from './history.ts';

const IN_SYNC_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 20_000;
/** A JVM exits with 143 (128 + SIGTERM) after a clean shutdown. */
const CLEAN_EXIT_CODES: readonly (number | null)[] = [0, 143];

/**
 * Performs a rolling upgrade to `program` under load. Before and after each step, the cluster runs for a
 * while with its current mix of versions and creates a topic.
 */
export async function rollingUpgrade(
  testbed: Testbed,
  program: NodeProgram,
  history: History,
  durationMs: number,
): Promise<void> {
  const { cluster, ids } = testbed;
  const pauseMs = durationMs / (ids.length + 1);
  const runStep = async (): Promise<void> => {
    const versions = cluster.nodes.map((node) => `${node.id}: ${node.program.name}`).join(', ');
    console.log(`running with ${versions}`);
    await sleep(pauseMs);
    const name = `made-by-${cluster.nodes.map((node) => (node.program.name === program.name ? 'new' : 'old')).join('-')}`;
    await testbed
      .createTopics([{ name, numPartitions: 3 }])
      .catch((error: Error) =>
        history.report('mixed versions interoperate', `topic ${name}: ${error.message}`),
      );
  };
  await runStep();
  await rollingRestartWith(testbed, program, history, runStep);
}

/**
 * Restarts each node in turn with `program`, keeping its directory and settings. Calls `afterEachNode` after
 * each restart, once all replicas are in sync.
 */
export async function rollingRestartWith(
  testbed: Testbed,
  program: NodeProgram,
  history: History,
  afterEachNode: () => Promise<void>,
): Promise<void> {
  for (const node of testbed.cluster.nodes) {
    const { code, signal } = await node.process.stop(STOP_TIMEOUT_MS);
    if (!CLEAN_EXIT_CODES.includes(code))
      history.report('nodes shut down cleanly', `node ${node.id} exited with ${signal ?? `code ${code}`}`);
    node.changeProgram(testbed.inNamespaceOf(program, node.id));
    await node.process.start();
    await testbed.waitUntilInSync(IN_SYNC_TIMEOUT_MS);
    await afterEachNode();
  }
}
