/** Measures the live JavaScript heap of a node with `heap-probe.mjs`. */
import { join } from 'node:path';
import type { ClusterNode } from '../test/harness/cluster/cluster-node.ts';
import { type NodeProgram, odradekProgram } from '../test/harness/cluster/node-program.ts';
import { eventually } from '../test/harness/wait.ts';
import { ROOT } from './harness.ts';

const WAIT = { timeoutMs: 300_000, intervalMs: 200 };

export function probedProgram(checkout: string): NodeProgram {
  const program = odradekProgram(join(checkout, 'dist/odradek.mjs'));
  return {
    ...program,
    command(propertiesFile) {
      const { command, args } = program.command(propertiesFile);
      return { command, args: ['--expose-gc', '--import', join(ROOT, 'bench/heap-probe.mjs'), ...args] };
    },
  };
}

/** The node must run a `probedProgram`. */
export async function heapBytes({ process }: ClusterNode): Promise<number> {
  const lastReport = (): string | undefined => process.lines.findLast((line) => line.startsWith('heap '));
  const previous = lastReport();
  process.signal('SIGUSR2');
  await eventually('the node reports its heap size', () => lastReport() !== previous, WAIT);
  return Number(lastReport()?.split(' ')[1]);
}
