/**
 * Workers, tiered topics, the backup, a mirror, policies and evidence files: what a released build stores,
 * and how the CLI reads it back.
 */
import assert from 'node:assert/strict';
import { globSync, mkdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { nodeOf } from '../harness/environment.ts';
import { isEvent } from '../harness/logged-events.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';
import { run } from '../harness/run.ts';
import { eventually, retryUntilPasses } from '../harness/wait.ts';
import { hashOf } from './content.ts';
import { prepareBroker } from './write-directories.ts';

const WAIT = { timeoutMs: 150_000, intervalMs: 200 };
/** Keeps the archived data valid regardless of its age. */
const SETTINGS = {
  'log.retention.ms': '-1',
  'offsets.retention.minutes': '2147483647',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};
/** Makes uploads, local retention, compaction and the backup happen quickly. */
const WRITER_SETTINGS = {
  'log.retention.check.interval.ms': '300',
  'log.initial.task.delay.ms': '0',
  'log.segment.delete.delay.ms': '0',
  'log.cleaner.backoff.ms': '200',
  'remote.log.manager.task.interval.ms': '200',
  'odradek.remote.backup.interval.ms': '1000',
};
const SMALL_SEGMENTS = '-c internal.segment.bytes=2000';
const ROUNDS = 6;
/** Files that the archive must have, so that later releases are tested with each kind. */
const EXPECTED_FILES = [
  'node/disk-*/.odradek-workers',
  'node/disk-*/worker1/spread-*/*.log',
  'node/**/compacted-0/gap-evidence.deleted',
  'node/**/compacted-0/*.gap-evidence.cleaned',
  'node/**/tiered-0/*.snapshot-copy',
  'store/**/*.rsm-manifest',
  'store/**/*.jsonl.gz',
];

export type FeaturesContent = Awaited<ReturnType<typeof readFeatures>>;

/** A node from a checkout, with that checkout's CLI. */
export class FeatureNode {
  readonly process: BrokerProcess;
  readonly #checkout: string;

  private constructor(checkout: string, process: BrokerProcess) {
    this.#checkout = checkout;
    this.process = process;
  }

  /** The mirror's source, or any other plain broker. */
  static async plain(checkout: string, directory: string): Promise<FeatureNode> {
    return new FeatureNode(checkout, await prepareBroker(checkout, directory, SETTINGS));
  }

  /** The node in `root/node`, with two workers and its store in `root/store`. */
  static async tiered(checkout: string, root: string, extra = {}): Promise<FeatureNode> {
    const [port, , controllerPort] = await reservePorts(3);
    const settings = {
      ...SETTINGS,
      listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
      'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
      'odradek.workers': '2',
      'odradek.worker.port.step': '1',
      'odradek.remote.storage': join(root, 'store'),
      ...extra,
    };
    return new FeatureNode(checkout, await prepareBroker(checkout, join(root, 'node'), settings, port));
  }

  async start(): Promise<void> {
    await this.process.start();
    await eventually('the node is ready', () => this.process.lines.some(isEvent('node.ready')), WAIT);
  }

  /** Runs a command line, whose arguments are separated by spaces, and returns its standard output. */
  async cli(line: string, input = ''): Promise<string> {
    return await this.offline([...line.split(' '), '-b', this.process.bootstrap], input);
  }

  /** Runs a command without the node's address. */
  async offline(args: readonly string[], input = ''): Promise<string> {
    const command = [join(this.#checkout, 'dist/odradek.mjs'), ...args];
    return (await run(nodeOf(this.#checkout), command, { input, timeoutMs: WAIT.timeoutMs })).stdout;
  }

  /**
   * Returns the number of committed records, and a hash of their positions and contents.
   * @param isLatestOnly counts only the last record of each key, so that the cleaner's progress does not
   * matter
   */
  async records(topic: string, isLatestOnly = false): Promise<string> {
    const text = await this.cli(`consume ${topic} --isolation read_committed -f %k|%p|%o|%T|%s\\n`);
    const all = text.trimEnd().split('\n');
    const lines = isLatestOnly ? [...new Map(all.map((line) => [line.split('|')[0], line])).values()] : all;
    return `${lines.length} ${hashOf(lines.sort().join('\n'))}`;
  }

  async offsets(group: string): Promise<string> {
    return await this.cli(`groups reset-offsets ${group} --all-topics --to-current --export`);
  }
}

/** Populates `root` with a released build. The mirror is still running when the node stops. */
export async function writeFeatures(checkout: string, root: string): Promise<FeaturesContent> {
  mkdirSync(join(root, 'store'));
  const source = await FeatureNode.plain(checkout, join(root, 'source'));
  const node = await FeatureNode.tiered(checkout, root, WRITER_SETTINGS);
  try {
    await Promise.all([source.start(), node.start()]);
    await writeTopics(node);
    await source.cli('topics create mirrored -p 2');
    await source.cli('produce mirrored -K :', linesOf(0));
    await source.cli('consume mirrored -g mirrored-readers -n 10');
    await node.cli(`mirror create origin --source ${source.process.bootstrap} --throttle 50MB`);
    await node.cli('mirror status origin --wait --timeout 2m');
    await node.cli('policies set guarded topics=spread,new-* partitions.max=4 deletion.protection=true');
    await waitForStore(node, root);
    const content = await readFeatures(node);
    await node.process.stop();
    assert.notDeepEqual(globSync('node/**/compacted-0/header-evidence_*', { cwd: root }), []);
    return content;
  } finally {
    await Promise.all([source.process.kill(), node.process.dispose()]);
  }
}

export async function readFeatures(node: FeatureNode) {
  return {
    ...(await readRestorable(node)),
    spread: await node.records('spread'),
    mirrored: await node.records('mirrored'),
    mirroredOffsets: await node.offsets('mirrored-readers'),
    policies: JSON.parse(await node.cli('policies list --json')) as unknown,
  };
}

/** Reads what a restore from the store brings back. */
export async function readRestorable(node: FeatureNode) {
  return {
    tiered: await node.records('tiered'),
    compacted: await node.records('compacted', true),
    offsets: await node.offsets('readers'),
    acls: JSON.parse(await node.cli('acls list --json')) as unknown,
  };
}

/** Returns 40 `key:value` lines. Half of the keys occur in every round, so compaction leaves gaps. */
export function linesOf(round: number): string {
  const line = (i: number) => `key ${i % 2 === 0 ? i : `${round}.${i}`}:${hashOf(`${round} ${i}`)}\n`;
  return Array.from({ length: 40 }, (_, i) => line(i)).join('');
}

async function writeTopics(node: FeatureNode): Promise<void> {
  await node.cli('topics create spread -p 4');
  await node.cli(
    `topics create tiered -p 1 ${SMALL_SEGMENTS} -c remote.storage.enable=true -c local.retention.ms=1000`,
  );
  await node.cli(
    `topics create compacted -p 1 ${SMALL_SEGMENTS} -c cleanup.policy=compact -c min.cleanable.dirty.ratio=0`,
  );
  for (let round = 0; round < ROUNDS; round++)
    for (const target of ['spread', 'tiered --transactional-id writer', 'compacted'])
      await node.cli(`produce ${target} -K :`, linesOf(round));
  await node.cli('consume tiered -g readers -n 25');
  await node.cli('acls add topic tiered --user anna --operation read');
}

/** Waits until the tiered records are only remote, and the store has a backup of everything. */
async function waitForStore(node: FeatureNode, root: string): Promise<void> {
  await retryUntilPasses(async () => {
    for (const pattern of EXPECTED_FILES) assert.notDeepEqual(globSync(pattern, { cwd: root }), [], pattern);
    const local = globSync('node/**/tiered-0/*.log', { cwd: root });
    // Each round ends with a transaction marker.
    assert.deepEqual(
      local.map((path) => Number.parseInt(basename(path), 10)),
      [ROUNDS * 41],
    );
    assert.ok(Number.parseInt(await node.records('compacted'), 10) < ROUNDS * 40);
    assert.doesNotMatch(
      await node.offline(['mirror', 'check', '--source', join(root, 'store')]),
      /records-not-uploaded/,
    );
  }, WAIT);
}
