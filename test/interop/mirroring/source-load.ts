/** Fills a source with plain, compacted and transactional topics, and compares their copies. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { MemberProcess } from '../../harness/clients/member-process.ts';
import type { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { providePythonClient } from '../../harness/registry-clients/install.ts';
import { run } from '../../harness/run.ts';
import { eventually } from '../../harness/wait.ts';
import {
  catchUp,
  crash,
  odradek,
  produce,
  type Reachable,
  type ReadRecord,
  readTopic,
  WAIT,
} from './clusters.ts';

const TOPIC_CONFIGS: Record<string, Record<string, string>> = {
  plain: {},
  compacted: { 'cleanup.policy': 'compact', 'segment.ms': '500', 'min.cleanable.dirty.ratio': '0' },
  transactional: { 'message.timestamp.type': 'LogAppendTime' },
};
export const TOPICS: readonly string[] = Object.keys(TOPIC_CONFIGS);
/** Inside a batch. */
const START_OFFSET = 32;

/** Runs load.py. */
export class SourceLoad {
  readonly #source: NodeCluster;
  readonly #process: MemberProcess;

  private constructor(source: NodeCluster, process: MemberProcess) {
    this.#source = source;
    this.#process = process;
  }

  /** Resolves once `plain` is trimmed and `compacted` has been cleaned. */
  static async start(t: TestContext, source: NodeCluster): Promise<SourceLoad> {
    await createTopics(source);
    const args = [join(import.meta.dirname, 'load.py'), source.bootstrap];
    const load = new SourceLoad(source, new MemberProcess(t, await providePythonClient(), args));
    await load.#advance(10);
    await odradek(source, `topics trim plain --offset ${START_OFFSET} --yes`);
    const isCleaned = async () =>
      ((await readTopic(source, 'compacted', 'read_uncommitted'))[0]?.offset ?? 0) > 0;
    await eventually('the source has compacted its log', isCleaned, WAIT);
    return load;
  }

  /** Kills the broker with each ID on both sides at the same time. */
  async crashBrokers(destination: NodeCluster, ids: readonly number[]): Promise<void> {
    for (const id of ids) {
      await catchUp(destination);
      const clusters = [this.#source, destination].filter(({ nodes }) => id <= nodes.length);
      await Promise.all(clusters.map((cluster) => crash(cluster, id)));
      await this.#advance(5);
    }
  }

  /** Stops the load, and waits until the source and any mirror of it have nothing left to compact. */
  async stopAndCompact(destination?: Reachable): Promise<void> {
    await this.#process.terminate('SIGTERM');
    assert.match(this.#process.output, /^finished$/m);
    let rollCount = 0;
    for (const cluster of destination === undefined ? [this.#source] : [this.#source, destination]) {
      if (cluster === destination) await catchUp(destination);
      const isCompacted = async (): Promise<boolean> => {
        for (const partition of [0, 1])
          await produce(this.#source, 'compacted', [`roll-${rollCount++}:x`], partition);
        const records = await readTopic(cluster, 'compacted', 'read_uncommitted');
        return new Set(records.map(({ partition, key }) => `${partition} ${key}`)).size === records.length;
      };
      await eventually(`${cluster.bootstrap} has one record per key`, isCompacted, WAIT);
    }
  }

  /** Stops the load, and requires the same record at every offset. */
  async stopAndCompare(destination: Reachable): Promise<void> {
    await this.stopAndCompact(destination);
    await catchUp(destination);
    await assertSameRecords(this.#source, destination, TOPICS);

    assert.equal((await readTopic(destination, 'plain'))[0]?.offset, START_OFFSET);
    const outcomes = async (isolation: string) =>
      new Set((await readTopic(destination, 'transactional', isolation)).map(({ payload }) => payload));
    assert.deepEqual(await outcomes('read_committed'), new Set(['commit']));
    assert.deepEqual(await outcomes('read_uncommitted'), new Set(['commit', 'abort']));
  }

  async #advance(rounds: number): Promise<void> {
    const completed = (): number => {
      assert.ok(this.#process.running, this.#process.output);
      return this.#process.output.split('round\n').length;
    };
    const target = completed() + rounds;
    await eventually('the load makes progress', () => completed() >= target, WAIT);
  }
}

/** Alternates between the brokers, of which only one is the controller of a ZooKeeper cluster. */
async function createTopics({ bootstrap, nodes }: NodeCluster): Promise<void> {
  const addresses = bootstrap.split(',');
  for (const [i, [topic, configs]] of Object.entries(TOPIC_CONFIGS).entries()) {
    const flags = Object.entries(configs).map(([name, value]) => ` -c ${name}=${value}`);
    const broker = { bootstrap: addresses[i % addresses.length] ?? bootstrap };
    await odradek(broker, `topics create ${topic} -p 2 -r ${nodes.length}${flags.join('')}`);
  }
}

/** Compares the topics at both isolation levels. */
export async function assertSameRecords(
  source: Reachable,
  copy: Reachable,
  topics: readonly string[],
): Promise<void> {
  for (const topic of topics)
    for (const isolation of ['read_uncommitted', 'read_committed']) {
      const [expected, actual] = await Promise.all([
        readTopic(source, topic, isolation),
        readTopic(copy, topic, isolation),
      ]);
      assert.notEqual(expected.length, 0, `${topic} is empty`);
      for (let i = 0; i <= expected.length; i++)
        assert.deepEqual({ isolation, record: actual[i] }, { isolation, record: expected[i] });
    }
}

/** Promotes the mirror while a group is partway through `plain`, which must then read exactly the rest. */
export async function assertGroupMoves(source: Reachable, destination: Reachable): Promise<void> {
  const consume = async ({ bootstrap }: Reachable, limit: string): Promise<string[]> => {
    const args = ['-b', bootstrap, '-G', 'readers', '-Xauto.offset.reset=earliest', '-qf', '%p %o\n'];
    return (await run('kcat', [...args, limit, 'plain'], WAIT)).stdout.split('\n').slice(0, -1);
  };
  const before = await consume(source, '-c100');
  await odradek(destination, 'mirror promote prod --yes --timeout 2m');
  const after = await consume(destination, '-e');
  const expected = (await readTopic(source, 'plain')).map(
    ({ partition, offset }) => `${partition} ${offset}`,
  );
  assert.deepEqual([...before, ...after].sort(), expected.sort());
}

/** Leaves only the promoted topic `expired`, in which an empty batch stands for the offsets 1 to 6. */
export async function mirrorWithLoss(source: Reachable, destination: Reachable): Promise<ReadRecord[]> {
  await odradek(source, 'topics create expired -p 1');
  await produce(source, 'expired', ['a:before']);
  const before = await readTopic(source, 'expired');
  const options = '--topic expired --skip-expired expired --retention local';
  await odradek(destination, `mirror create prod --source ${source.bootstrap} ${options}`);
  await catchUp(destination);
  await odradek(destination, 'mirror pause prod');
  await produce(
    source,
    'expired',
    Array.from({ length: 6 }, () => 'b:lost'),
  );
  await odradek(source, 'topics trim expired --all --yes');
  await produce(source, 'expired', ['c:after']);
  const after = await readTopic(source, 'expired');
  await odradek(destination, 'mirror resume prod');
  await odradek(destination, 'mirror promote prod --yes --timeout 2m');
  await odradek(destination, 'mirror delete prod --yes');
  await odradek(source, 'topics delete expired --yes');
  return [...before, ...after];
}
