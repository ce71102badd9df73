/** Finds elections, fencings and errors in the logs of the nodes that no step of the test explains. */
import { readFileSync } from 'node:fs';
import type { ClusterNode } from '../harness/cluster/cluster-node.ts';
import { isEvent } from '../harness/logged-events.ts';

/** What a step of the test may cause. */
export interface ExpectedEvents {
  /** 1 if the step stops the active controller, and otherwise 0. */
  readonly elections: number;
  /** The broker that the step kills. A broker that shuts down is not reported as fenced. */
  readonly fencedBrokerId?: number;
  /** Whether the step follows the kill of all brokers. The election of a sole replica is then unclean. */
  readonly followsTotalOutage?: boolean;
}

/** Violations printed per step. */
const MAX_PRINTED = 10;

/** Reads the log files of the nodes incrementally. */
export class ClusterEvents {
  /** The number of characters already read, by log file. */
  readonly #positions: Map<string, number>;
  #violationCount = 0;

  constructor(nodes: readonly ClusterNode[]) {
    this.#positions = new Map(nodes.map(({ spec }) => [spec.logFile as string, 0]));
  }

  /** Prints and counts the violations among the lines logged since the previous call. */
  report(expected: ExpectedEvents): void {
    const violations = this.#check(expected);
    this.#violationCount += violations.length;
    for (const violation of violations.slice(0, MAX_PRINTED)) console.error(`VIOLATION  ${violation}`);
  }

  /** Returns the number of violations. Call before the cleanup, which can take longer than the test. */
  printVerdict(): number {
    console.log(this.#violationCount === 0 ? 'passed' : `failed with ${this.#violationCount} violations`);
    return this.#violationCount;
  }

  #check({ elections, fencedBrokerId, followsTotalOutage = false }: ExpectedEvents): string[] {
    const lines = this.#readNewLines();
    const activations = lines.filter(isEvent('controller.activated'));
    const fencings = lines.filter(isEvent('controller.broker_fenced'));
    const shutdowns = lines.filter(isEvent('controller.broker_shut_down'));
    const fencedIds = fencings.map((line) => (JSON.parse(line) as { brokerId: number }).brokerId);
    const isExpected = (id: number): boolean => followsTotalOutage || id === fencedBrokerId;
    const spuriousFencings = fencedIds.flatMap((id, i) =>
      isExpected(id) && fencedIds.indexOf(id) === i ? [] : [fencings[i]],
    );
    return [
      // Too few activations would mean that this check cannot see them.
      ...(activations.length === elections
        ? []
        : [`${activations.length} controller elections instead of ${elections}: ${activations.join(' ')}`]),
      // A controller that shuts down resigns last. An earlier election would otherwise pass for that one.
      ...activations
        .filter((line) => shutdowns.some((shutdown) => timeOf(line) < timeOf(shutdown)))
        .map((line) => `election during a controlled shutdown: ${line}`),
      ...spuriousFencings.map((line) => `spurious fencing: ${line}`),
      ...(followsTotalOutage ? [] : lines)
        .filter(isEvent('controller.unclean_leader_elected'))
        .map((line) => `unclean election: ${line}`),
      ...lines.filter(isEvent('broker.controlled_shutdown_failed')),
      ...lines.filter((line) => line.includes('"level":"error"')).map((line) => `error: ${line}`),
    ];
  }

  #readNewLines(): string[] {
    return [...this.#positions].flatMap(([path, position]) => {
      const text = readFileSync(path, 'utf8');
      const end = text.lastIndexOf('\n') + 1;
      this.#positions.set(path, end);
      return text.slice(position, end).split('\n');
    });
  }
}

function timeOf(line: string): number {
  return Date.parse((JSON.parse(line) as { time: string }).time);
}
