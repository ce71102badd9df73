import { electLeaders } from '../../src/client/admin/elections.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { AmbiguousElection } from '../../src/controller/partitions/unclean-recovery.ts';
import { isEvent } from '../harness/logged-events.ts';
import type { Testbed } from './testbed.ts';

const isAmbiguousElection = isEvent('controller.election_ambiguous');

/**
 * Runs an unclean election, but only after the controller has asked for one, which can happen when all
 * replicas of a partition crash (docs/guides/recovery.md). The history still must not lose a record.
 */
export class ElectionOperator {
  readonly #testbed: Testbed;
  readonly #print: (line: string) => void;
  /** The log lines whose election is running or has succeeded. */
  readonly #handled = new Set<string>();

  constructor(testbed: Testbed, print: (line: string) => void) {
    this.#testbed = testbed;
    this.#print = print;
  }

  /** Starts the elections that the nodes have asked for. The next call repeats those that fail. */
  poll(): void {
    const requests = this.#testbed.cluster.nodes.flatMap(({ process }) =>
      process.lines.filter(isAmbiguousElection),
    );
    for (const line of requests) if (!this.#handled.has(line)) void this.#elect(line);
  }

  async #elect(line: string): Promise<void> {
    this.#handled.add(line);
    const { partition: name } = JSON.parse(line) as AmbiguousElection;
    const separator = name.lastIndexOf('-');
    const partition = { topic: name.slice(0, separator), partition: Number(name.slice(separator + 1)) };
    try {
      const [result] = await this.#testbed.withAdmin((admin) => electLeaders(admin, 'unclean', [partition]));
      if (result?.error) throw result.error;
      if (result?.isElected) this.#print(`the operator elected a leader for ${name}`);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      this.#handled.delete(line);
    }
  }
}
