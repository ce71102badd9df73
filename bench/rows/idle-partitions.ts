/**
 * Measures what idle partitions add to the CPU time of a replicated write. Two clusters of three nodes take
 * the same writes in alternating rounds, and only one of them also hosts the idle partitions.
 */
import { ErrorCode } from '../../src/base/errors.ts';
import type { ClusterNode } from '../../test/harness/cluster/cluster-node.ts';
import { ODRADEK_NODE } from '../../test/harness/cluster/node-program.ts';
import { eventually } from '../../test/harness/wait.ts';
import { type BenchCluster, withCluster } from '../cluster-pair.ts';
import { cpuSeconds, median, type Row, runLoad, sendRequest } from '../harness.ts';
import { profiled } from '../profiling.ts';
import { batchOfSize, produceErrorCode, produceFrame } from '../requests.ts';

/** The benchmark's command-line options. */
export const IDLE_PARTITION_OPTIONS = { '--idle=30000': /^--idle=[1-9]\d*$/ };

const IDLE_PARTITIONS = 30_000;
const PARTITIONS_PER_TOPIC = 1000;
const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);
/** Five rounds of both clusters span an ISR check and several checkpoints. */
const ROUND_SECONDS = 2;
const WARM_UP_ROUNDS = 3;
const MAX_RATIO = 1.5;
const BUSY_TOPIC = 'busy';
const ACKS_ALL = -1;

/** CPU microseconds per write. */
interface Cost {
  readonly leader: number;
  readonly cluster: number;
}

export async function idlePartitionRows(_baseline?: string, flags: readonly string[] = []): Promise<Row[]> {
  const count = Number(flags.find((flag) => flag.startsWith('--idle='))?.split('=')[1] ?? IDLE_PARTITIONS);
  return await withCluster(ODRADEK_NODE, (empty) =>
    withCluster(profiled(ODRADEK_NODE), async (crowded) => {
      for (let created = 0; created < count; created += PARTITIONS_PER_TOPIC) {
        const numPartitions = Math.min(PARTITIONS_PER_TOPIC, count - created);
        await crowded.createTopic({ name: `idle-${created}`, numPartitions });
      }
      // Replicas are created in metadata order, so the idle ones exist once this topic accepts acks=all
      // writes.
      const [writeAlone, writeCrowded] = [await prepareWrites(empty), await prepareWrites(crowded)];
      const rounds: { readonly alone: Cost; readonly crowded: Cost }[] = [];
      for (let round = 0; round < WARM_UP_ROUNDS + ROUNDS; round++)
        rounds.push({ alone: await writeAlone(), crowded: await writeCrowded() });
      const measured = rounds.slice(WARM_UP_ROUNDS);
      return (['leader', 'cluster'] as const).map((scope) => {
        const ratios = measured.map((round) => round.crowded[scope] / round.alone[scope]);
        const spread = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
        const nodes = scope === 'leader' ? 'the leader' : 'all three nodes';
        return {
          label: `acks=all write next to ${count.toLocaleString('en-US')} idle partitions: CPU of ${nodes}`,
          measured: `${median(measured.map((round) => round.crowded[scope])).toFixed(0)} µs`,
          reference: `alone ${median(measured.map((round) => round.alone[scope])).toFixed(0)} µs`,
          ratio: `${median(ratios).toFixed(2)}× (${spread})${median(ratios) > MAX_RATIO ? ' MISSED' : ''}`,
        };
      });
    }),
  );
}

/** Creates the busy topic. Returns a function that writes to it for one round, one record at a time. */
async function prepareWrites(cluster: BenchCluster): Promise<() => Promise<Cost>> {
  await cluster.createTopic({ name: BUSY_TOPIC, numPartitions: 1 });
  const leaders = await cluster.leaders(BUSY_TOPIC);
  const leader = cluster.nodes.find((node) => leaders.get(node)?.length === 1) as ClusterNode;
  const port = leader.spec.port as number;
  const frame = produceFrame(BUSY_TOPIC, 0, batchOfSize(1024, 1024).batch, ACKS_ALL);
  const isWritable = async (): Promise<boolean> => {
    const response = await sendRequest(port, frame);
    return response !== null && produceErrorCode(response) === ErrorCode.NONE;
  };
  await eventually('the busy partition accepts writes', isWritable, { timeoutMs: 300_000, intervalMs: 100 });
  return async () => {
    const before = { leader: cpuSeconds(leader.process.pid), cluster: cluster.cpuSeconds };
    const { responses } = await runLoad(port, { frames: [frame], connections: 1, seconds: ROUND_SECONDS });
    const cost = {
      leader: ((cpuSeconds(leader.process.pid) - before.leader) * 1e6) / responses,
      cluster: ((cluster.cpuSeconds - before.cluster) * 1e6) / responses,
    };
    // The load generator does not decode responses, and rejected writes would be cheap.
    if (!(await isWritable())) throw new Error('the leader of the busy partition rejects writes');
    return cost;
  };
}
