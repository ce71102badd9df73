/**
 * Compares the broker's CPU time per record with Apache Kafka's while Java share consumers work off a
 * backlog.
 */
import assert from 'node:assert/strict';
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import type { BrokerProcess } from '../../test/harness/brokers/broker-process.ts';
import { PRODUCTION_JVM_FLAGS, prepareKafka } from '../../test/harness/brokers/kafka-broker.ts';
import type { KafkaTools } from '../../test/harness/brokers/kafka-tools.ts';
import { prepareOdradek } from '../../test/harness/brokers/odradek-broker.ts';
import { Cli } from '../../test/harness/clients/cli.ts';
import { median, ROOT, type Row, withDirectory } from '../harness.ts';
import { provideKafka } from '../kafka-peer.ts';
import { formatRatio, formatTarget, ratiosOf } from '../ratios.ts';
import { servingCpuSeconds, warmUp, warmUpNote } from '../warm-up.ts';

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);
const TARGET = { atMost: 0.5 };
const PARTITIONS = 4;
const RECORD_BYTES = 100;
const RECORDS_PER_ROUND = 500_000;
const QUICK_RECORDS_PER_ROUND = 20_000;
/** Stays unconsumed, so that no consumer reaches the end of a partition. */
const SPARE_RECORDS = 200_000;
const MAX_WARM_UP_SECONDS = { Odradek: 40, 'Apache Kafka': 240 } as const;
const CLIENT_FLAGS = ['-Xmx768m', '-XX:+UseParallelGC', '-XX:TieredStopAtLevel=1'];
/** Avoid segment rolls: the fsync of a rolled segment would disturb the measurement. */
const SETTINGS = { 'log.segment.bytes': '2147483647' };

export const SHARE_OPTIONS = { '--quick': /^--quick$/ };

/** `--quick` only checks that the benchmark works. */
export async function shareRows(_baseline?: string, flags: readonly string[] = []): Promise<Row[]> {
  const tools = await provideKafka();
  return await withDirectory(async (directory) => {
    const odradek = (await prepareOdradek(join(directory, 'odradek'), SETTINGS)).process;
    const kafka = (await prepareKafka(tools, directory, SETTINGS, { flags: PRODUCTION_JVM_FLAGS })).process;
    try {
      await Promise.all([odradek.start(), kafka.start()]);
      const rows: Row[] = [];
      for (const consumers of [1, 50])
        rows.push(await measure(tools, { odradek, kafka }, consumers, flags.includes('--quick')));
      return rows;
    } finally {
      await Promise.all([odradek.dispose(), kafka.dispose()]);
    }
  });
}

async function measure(
  tools: KafkaTools,
  brokers: Readonly<Record<'odradek' | 'kafka', BrokerProcess>>,
  consumers: number,
  isQuick: boolean,
): Promise<Row> {
  const title = `${consumers} share consumer${consumers === 1 ? '' : 's'}, ${RECORD_BYTES}-byte records`;
  const records = isQuick ? QUICK_RECORDS_PER_ROUND : RECORDS_PER_ROUND;
  const [odradek, kafka] = await Promise.all([
    Clients.start(tools, brokers.odradek, consumers),
    Clients.start(tools, brokers.kafka, consumers),
  ]);
  try {
    const isWarmByName: Record<string, boolean> = {};
    for (const [name, clients] of [
      ['Apache Kafka', kafka],
      ['Odradek', odradek],
    ] as const)
      isWarmByName[name] = await warmUp({
        name: `${title}, ${name}`,
        pids: [clients.broker.pid],
        maxSeconds: isQuick ? 0 : MAX_WARM_UP_SECONDS[name],
        round: () => clients.round(records),
      });
    const sides = [odradek, kafka].map((clients) => ({ clients, costs: [] as number[] }));
    for (let round = 0; round < ROUNDS; round++)
      for (const { clients, costs } of round % 2 === 0 ? sides : sides.toReversed())
        costs.push(await clients.round(records));
    const [ours = [], theirs = []] = sides.map(({ costs }) => costs);
    return {
      label: `${title}: CPU per record, ${formatTarget(TARGET)}${warmUpNote(isWarmByName)}`,
      measured: `${median(ours).toFixed(2)} µs`,
      reference: `Apache Kafka ${median(theirs).toFixed(2)} µs`,
      ratio: formatRatio(ratiosOf(ours, theirs), TARGET),
    };
  } finally {
    odradek.close();
    kafka.close();
  }
}

/** A JVM with one producer and the consumers. They stay in the group between rounds. */
class Clients {
  readonly broker: BrokerProcess;
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string>;

  private constructor(broker: BrokerProcess, child: ChildProcessByStdio<Writable, Readable, null>) {
    this.broker = broker;
    this.#child = child;
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  }

  static async start(tools: KafkaTools, broker: BrokerProcess, consumers: number): Promise<Clients> {
    const name = `queue-${consumers}`;
    const cli = new Cli(broker.bootstrap);
    await cli.text(['topics', 'create', name, '--partitions', String(PARTITIONS)]);
    await cli.text(['configs', 'alter', 'group', name, '-c', 'share.auto.offset.reset=earliest']);
    const args = [broker.bootstrap, name, String(consumers), String(RECORD_BYTES)];
    const javaArgs = tools.javaArguments(join(ROOT, 'test/java/ShareLoad.java'), args, CLIENT_FLAGS);
    const clients = new Clients(broker, spawn(tools.java, javaArgs, { stdio: ['pipe', 'pipe', 'inherit'] }));
    await clients.#run('produce', SPARE_RECORDS);
    // The consumers join when they first poll.
    await clients.#run('produce', await clients.#run('consume', 1));
    return clients;
  }

  /** Consumes records, replaces them, and returns the broker's CPU microseconds per consumed record. */
  async round(records: number): Promise<number> {
    await this.#run('produce', records);
    const before = servingCpuSeconds(this.broker.pid);
    const consumed = await this.#run('consume', records);
    const seconds = servingCpuSeconds(this.broker.pid) - before;
    await this.#run('produce', consumed - records);
    return (seconds * 1e6) / consumed;
  }

  close(): void {
    this.#child.stdin.end();
  }

  async #run(command: 'produce' | 'consume', records: number): Promise<number> {
    this.#child.stdin.write(`${command} ${records}\n`);
    const count = Number((await this.#lines.next()).value);
    assert.ok(count >= records, `the clients failed to ${command} ${records} records`);
    return count;
  }
}
