import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import type { KafkaTools } from '../brokers/kafka-tools.ts';

const VERIFIABLE_CONSUMER = 'org.apache.kafka.tools.VerifiableConsumer';
const TIMEOUT_MS = 60_000;

export type GroupProtocol = 'classic' | 'consumer';

/** A JSON event printed by VerifiableConsumer. */
export interface VerifiableEvent {
  readonly name: string;
  readonly partitions?: readonly { readonly topic: string; readonly partition: number }[];
  readonly offsets?: readonly { readonly offset: number }[];
  readonly count?: number;
  readonly success?: boolean;
}

/** Returns the arguments for a member of group `g` that consumes topic `t` from the beginning. */
function memberArguments(bootstrap: string, protocol: GroupProtocol): string[] {
  return [
    '--bootstrap-server',
    bootstrap,
    '--topic',
    't',
    '--group-id',
    'g',
    '--group-protocol',
    protocol,
    '--reset-policy',
    'earliest',
  ];
}

function parseEvent(line: string): VerifiableEvent | null {
  return line.startsWith('{') ? (JSON.parse(line) as VerifiableEvent) : null;
}

/** Runs a VerifiableConsumer until it has consumed `maxMessages` records, and returns its events. */
export async function runVerifiableConsumer(
  tools: KafkaTools,
  bootstrap: string,
  protocol: GroupProtocol,
  maxMessages: number,
): Promise<VerifiableEvent[]> {
  const args = [...memberArguments(bootstrap, protocol), '--max-messages', String(maxMessages)];
  const { stdout } = await tools.run(VERIFIABLE_CONSUMER, args, {
    timeoutMs: TIMEOUT_MS,
    expectCodes: 'any',
  });
  return stdout
    .split('\n')
    .map(parseEvent)
    .filter((event) => event !== null);
}

/** A long-running VerifiableConsumer whose assignment and commits are tracked from its output. */
export class VerifiableMember {
  /** Currently assigned partitions, formatted as `topic-0`. */
  readonly owned = new Set<string>();
  /** The highest sum of offsets in a single commit. */
  committed = 0;
  readonly #child: ChildProcess;

  /** Starts the consumer. It is killed after the test. */
  constructor(t: TestContext, tools: KafkaTools, bootstrap: string, protocol: GroupProtocol) {
    const args = tools.javaArguments(VERIFIABLE_CONSUMER, [
      ...memberArguments(bootstrap, protocol),
      // Only the classic protocol has client-side assignors.
      ...(protocol === 'classic'
        ? ['--assignment-strategy', 'org.apache.kafka.clients.consumer.CooperativeStickyAssignor']
        : []),
    ]);
    this.#child = spawn(tools.java, args, { stdio: ['ignore', 'pipe', 'ignore'] });
    t.after(() => this.#child.kill('SIGKILL'));
    const { stdout } = this.#child;
    assert.ok(stdout !== null);
    createInterface({ input: stdout }).on('line', (line) => this.#onLine(line));
  }

  #onLine(line: string): void {
    const event = parseEvent(line);
    if (event === null) return;
    const { name, partitions = [], offsets = [], success } = event;
    if (name === 'offsets_committed' && success === true) {
      this.#recordCommit(offsets);
      return;
    }
    const names = partitions.map(({ topic, partition }) => `${topic}-${partition}`);
    if (name === 'partitions_assigned') for (const partitionName of names) this.owned.add(partitionName);
    if (name === 'partitions_revoked') for (const partitionName of names) this.owned.delete(partitionName);
  }

  #recordCommit(offsets: NonNullable<VerifiableEvent['offsets']>): void {
    let sum = 0;
    for (const { offset } of offsets) sum += Math.max(0, offset);
    this.committed = Math.max(this.committed, sum);
  }

  /** Leaves the group and waits for the process to exit. */
  async stop(): Promise<void> {
    const exited = new Promise((resolve) => this.#child.once('exit', resolve));
    this.#child.kill('SIGTERM');
    await exited;
    this.owned.clear();
  }
}
