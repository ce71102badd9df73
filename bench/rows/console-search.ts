/**
 * Compares the wall-clock time of a search through the HTTP API with `kcat | grep` or `kcat | jq` on the same
 * topic. The gateway has the schema registry enabled, so it checks records for schema IDs.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { Producer } from '../../src/client/producer/producer.ts';
import type { SearchEvent } from '../../src/gateway/api/records/model.ts';
import { realPorts } from '../../test/harness/clients/real-ports.ts';
import { isRunning, processTree, residentBytesOf } from '../../test/harness/gateway/processes.ts';
import { eventually } from '../../test/harness/wait.ts';
import { cpuSeconds, freePort, median, ROOT, type Server, startBroker, withDirectory } from '../harness.ts';
import { formatRatio, formatTarget, ratiosOf } from '../ratios.ts';
import type { Report } from '../report.ts';
import { createTopic } from '../topics.ts';

/** The benchmark's command-line options. */
export const CONSOLE_SEARCH_OPTIONS = {
  '--megabytes=1000': /^--megabytes=[1-9]\d*$/,
  '--record-bytes=1000': /^--record-bytes=[1-9]\d{2,5}$/,
};

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);
const SAMPLE_INTERVAL_MS = 50;
const TOPIC = 'events';
const PARTITIONS = 6;
const MATCHES = 10;
const NEEDLE = 'payment-declined-40417';
const WORDS = 'order payment shipped customer address pending delivered invoice total item refund'.split(' ');
const MAX_BUFFERED_BYTES = 16_000_000;

interface Search {
  readonly label: string;
  readonly query: Readonly<Record<string, string>>;
  /** Reads the values and prints the number of matches. */
  readonly pipeline: string;
}

interface Suite {
  readonly tool: string;
  readonly target: { readonly atMost: number };
  readonly searches: readonly Search[];
  /** The members of a record that precede its free text. */
  readonly membersOf: (index: number, isMatch: boolean, word: () => string, recordBytes: number) => string;
}

const TEXT_SEARCH: Suite = {
  tool: 'grep',
  target: { atMost: 2 },
  searches: [
    { label: 'rare substring', match: 'substring', q: NEEDLE, grep: '-F' },
    { label: 'rare word', match: 'substring', q: 'declined', grep: '-F' },
    { label: 'case-insensitive', match: 'case-insensitive', q: NEEDLE.toUpperCase(), grep: '-Fi' },
    { label: 'regex', match: 'regex', q: '(payment|refund)-[a-z]+-[0-9]{5}', grep: '-E' },
  ].map(({ label, grep, ...query }) => ({ label, query, pipeline: `grep -c ${grep} -e '${query.q}'` })),
  membersOf: (index, isMatch, word) => `"id":${index},"status":"${isMatch ? NEEDLE : `payment-${word()}`}"`,
};

/** About two thirds of each order are nested line items. */
const FIELD_FILTER: Suite = {
  tool: 'jq',
  target: { atMost: 0.5 },
  searches: ['.status == "FAILED"', '.amount > 1000'].map((condition) => ({
    label: `\`value${condition}\``,
    query: { filter: `value${condition}` },
    pipeline: `jq -c 'select(${condition})' | wc -l`,
  })),
  membersOf: (index, isMatch, word, recordBytes) => {
    const items = Array.from({ length: Math.floor(recordBytes / 100) - 1 }, (_, i) => ({
      sku: `SKU-${(index * 31 + i) % 9973}`,
      name: `${word()} ${word()}`,
      quantity: i + 1,
      price: ((index + i) % 10_000) / 100,
    }));
    const amount = isMatch ? 1000.01 : (index % 100_000) / 100;
    return JSON.stringify({ id: index, items, status: isMatch ? 'FAILED' : word(), amount }).slice(1, -1);
  },
};

interface Gateway {
  readonly url: string;
  readonly pid: number;
}

/** The CPU time excludes the broker's. */
interface Timing {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

export function consoleSearchRows(_baseline?: string, flags: readonly string[] = []): Promise<Report> {
  return measure(TEXT_SEARCH, flags);
}

export function fieldFilterRows(_baseline?: string, flags: readonly string[] = []): Promise<Report> {
  return measure(FIELD_FILTER, flags);
}

async function measure(suite: Suite, flags: readonly string[]): Promise<Report> {
  const option = (name: string): number =>
    Number(flags.find((flag) => flag.startsWith(`--${name}=`))?.split('=')[1] ?? 1000);
  const [megabytes, recordBytes] = [option('megabytes'), option('record-bytes')];
  return await withDirectory(async (directory) => {
    const broker = await startBroker(directory);
    try {
      await fill(broker, suite, Math.max(MATCHES, Math.ceil((megabytes * 1e6) / recordBytes)), recordBytes);
      const cells = [
        [
          'Search',
          'Odradek',
          `\`kcat\` and \`${suite.tool}\``,
          `Ratio, ${formatTarget(suite.target)}`,
          'Peak RSS',
        ],
      ];
      for (const search of suite.searches)
        cells.push(await withGateway(broker, (gateway) => compareSearch(broker, gateway, search, suite)));
      const caption =
        `${megabytes} MB of uncompressed ${recordBytes}-byte JSON records in ${PARTITIONS} partitions, in ` +
        `the page cache, with ${MATCHES} matches. The ratio is of wall-clock time. CPU time excludes the ` +
        'broker. RSS is that of `odradek console` and its subprocesses.';
      return { cells, caption };
    } finally {
      await broker.stop();
    }
  });
}

async function compareSearch(
  broker: Server,
  gateway: Gateway,
  search: Search,
  { target }: Suite,
): Promise<string[]> {
  const ours: (Timing & { peakBytes: number })[] = [];
  const theirs: Timing[] = [];
  for (let round = 0; round <= ROUNDS; round++) {
    if (round % 2 === 0) theirs.push(await timeKcat(broker, search));
    ours.push(await timeGateway(gateway, search));
    if (round % 2 === 1) theirs.push(await timeKcat(broker, search));
  }
  // The first round warms up both sides.
  const measured = (timings: Timing[], field: keyof Timing): number[] =>
    timings.slice(1).map((timing) => timing[field]);
  const format = (timings: Timing[]): string =>
    `${median(measured(timings, 'seconds')).toFixed(2)} s ` +
    `(${median(measured(timings, 'cpuSeconds')).toFixed(2)} cpu-s)`;
  return [
    search.label,
    format(ours),
    format(theirs),
    formatRatio(ratiosOf(measured(ours, 'seconds'), measured(theirs, 'seconds')), target),
    `${Math.round(Math.max(...ours.map(({ peakBytes }) => peakBytes)) / 1e6)} MB`,
  ];
}

async function timeGateway(
  { url, pid }: Gateway,
  { query }: Search,
): Promise<Timing & { peakBytes: number }> {
  // A worker may exit after its request, so the processes are sampled while it runs.
  const cpuByPid = new Map<number, number>();
  let peakBytes = 0;
  const sample = (): number => {
    const pids = processTree(pid);
    peakBytes = Math.max(peakBytes, residentBytesOf(pids));
    for (const id of pids) {
      try {
        cpuByPid.set(id, cpuSeconds(id));
      } catch (error) {
        if (isRunning(id)) throw error;
      }
    }
    return [...cpuByPid.values()].reduce((sum, seconds) => sum + seconds, 0);
  };
  const [cpuBefore, startMs] = [sample(), performance.now()];
  using _sampler = setInterval(sample, SAMPLE_INTERVAL_MS);
  const response = await fetch(
    `${url}/topics/${TOPIC}/records/search?${new URLSearchParams(query).toString()}`,
  );
  const lastLine = (await response.text()).trimEnd().split('\n').at(-1) ?? '';
  const timing = {
    seconds: (performance.now() - startMs) / 1000,
    cpuSeconds: sample() - cpuBefore,
    peakBytes,
  };
  const end = JSON.parse(lastLine) as SearchEvent;
  if (end.type !== 'end' || end.reason !== 'complete' || end.matches !== MATCHES)
    throw new Error(`the search ended with ${lastLine}`);
  return timing;
}

/** By default, librdkafka pauses for a second whenever its queue is full, and waits 500 ms at the end. */
const KCAT_OPTIONS =
  '-X fetch.wait.max.ms=10 -X queued.min.messages=10000000 -X queued.max.messages.kbytes=2000000';

async function timeKcat(broker: Server, search: Search): Promise<Timing> {
  const kcat = `kcat -C -e -q -b 127.0.0.1:${broker.port} -t ${TOPIC} ${KCAT_OPTIONS}`;
  const pipeline = `${kcat} | ${search.pipeline}`;
  const child = spawn('bash', ['-c', `TIMEFORMAT='%R %U %S'; { time ${pipeline}; } 2>&1`], {
    env: { ...process.env, LC_ALL: 'C' },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const output = Buffer.concat(await child.stdout.toArray()).toString();
  const [count, seconds = 0, user = 0, system = 0] = output.trim().split(/\s+/).map(Number);
  if (count !== MATCHES) throw new Error(`the pipeline printed ${output}`);
  return { seconds, cpuSeconds: user + system };
}

async function withGateway<T>(broker: Server, use: (gateway: Gateway) => Promise<T>): Promise<T> {
  const port = await freePort();
  const args = ['console', '-b', `127.0.0.1:${broker.port}`, '--port', String(port)];
  const registry = ['--schema-registry', '--schema-registry-port', '0'];
  const child = spawn(process.execPath, [join(ROOT, 'dist/odradek.mjs'), ...args, ...registry], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const exited = once(child, 'exit');
  try {
    const url = `http://127.0.0.1:${port}/api/v1`;
    const isReady = (): Promise<boolean> =>
      fetch(`${url}/session`).then(
        ({ ok }) => ok,
        () => false,
      );
    await eventually('the gateway responds', isReady, { timeoutMs: 30_000 });
    return await use({ url, pid: child.pid as number });
  } finally {
    child.kill('SIGTERM');
    await exited;
  }
}

/** Writes JSON whose words overlap with the patterns, so that neither side can skip on a rare first byte. */
async function fill(broker: Server, { membersOf }: Suite, count: number, recordBytes: number): Promise<void> {
  await createTopic(broker, TOPIC, PARTITIONS);
  let state = 1;
  const word = (): string => WORDS[(state = (state * 48_271) % 2_147_483_647) % WORDS.length] as string;
  const text = Array.from({ length: 300_000 }, word).join(' ');
  const needles = new Set(Array.from({ length: MATCHES }, (_, i) => Math.floor((i * count) / MATCHES)));
  const { ports, close } = realPorts();
  const producer = new Producer(ports, { bootstrap: [`127.0.0.1:${broker.port}`] });
  const errors: Error[] = [];
  try {
    for (let i = 0; i < count; i++) {
      const head = `{${membersOf(i, needles.has(i), word, recordBytes)},"note":"`;
      const start = (i * 7919) % (text.length - recordBytes);
      const value = `${head}${text.slice(start, start + recordBytes - head.length - 2)}"}`;
      producer.produce({ topic: TOPIC, partition: i % PARTITIONS, value }, (error) => {
        if (error !== null) errors.push(error);
      });
      if (producer.outstandingCount * recordBytes >= MAX_BUFFERED_BYTES) await producer.flushed();
    }
    await producer.flushed();
  } finally {
    producer.close();
    await close();
  }
  if (errors[0] !== undefined) throw errors[0];
}
