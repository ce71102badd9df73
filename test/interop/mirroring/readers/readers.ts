/** Third-party consumers that read partition 0 of a topic, each in a process of its own. */
import { join } from 'node:path';
import process from 'node:process';
import type { KafkaTools } from '../../../harness/brokers/kafka-tools.ts';
import { provideGoClient, providePython } from '../../../harness/registry-clients/install.ts';
import { run } from '../../../harness/run.ts';
import type { Reachable, ReadRecord } from '../clusters.ts';

const TIMEOUT_MS = 20_000;

interface Read extends Reachable {
  readonly topic: string;
  readonly firstOffset: number;
  readonly fetchBytes: number;
  readonly records: readonly ReadRecord[];
}

/** Returns a command line that prints the offset and value of each record. */
type Reader = (read: Read) => readonly [string, ...string[]];

export async function provideReaders(tools: KafkaTools): Promise<Record<string, Reader>> {
  const go = await provideGoClient(join(import.meta.dirname, 'go'));
  return {
    librdkafka: ({ bootstrap, topic, firstOffset, fetchBytes }) => [
      'kcat',
      `-b${bootstrap}`,
      `-t${topic}`,
      `-o${firstOffset}`,
      `-Xmax.partition.fetch.bytes=${fetchBytes}`,
      '-Ceqf%o %s\n',
    ],
    kafkajs: driver(process.execPath, join(import.meta.dirname, 'read.ts'), 'kafkajs'),
    platformatic: driver(process.execPath, join(import.meta.dirname, 'read.ts'), 'platformatic'),
    'franz-go': driver(go, 'franz-go'),
    sarama: driver(go, 'sarama'),
    'kafka-go': driver(go, 'kafka-go'),
    Java: ({ bootstrap, topic, firstOffset, records, fetchBytes }) => [
      tools.java,
      ...tools.javaArguments('org.apache.kafka.tools.consumer.ConsoleConsumer', [
        `--bootstrap-server=${bootstrap}`,
        `--topic=${topic}`,
        '--partition=0',
        `--offset=${firstOffset}`,
        `--max-messages=${records.length}`,
        `--command-property=max.partition.fetch.bytes=${fetchBytes}`,
        '--formatter-property=print.offset=true',
      ]),
    ],
  };
}

export async function providePythonReaders(): Promise<Record<string, Reader>> {
  const python = await providePython(['kafka-python==3.0.13', 'aiokafka==0.15.0']);
  const script = join(import.meta.dirname, 'read.py');
  return {
    'kafka-python': driver(python, script, 'kafka-python'),
    aiokafka: driver(python, script, 'aiokafka'),
  };
}

/** Returns a line `OFFSET VALUE` for each record, up to the last one that `read` expects. */
export async function readLines(reader: Reader, read: Read): Promise<string[]> {
  const [command, ...args] = reader(read);
  const { stdout } = await run(command, args, { timeoutMs: TIMEOUT_MS });
  return stdout
    .replaceAll(/^Offset:(\d+)\t/gm, '$1 ')
    .split('\n')
    .slice(0, -1);
}

export function linesOf(records: readonly ReadRecord[]): string[] {
  return records.map(({ offset, payload }) => `${offset} ${payload}`);
}

function driver(...command: [string, ...string[]]): Reader {
  return ({ bootstrap, topic, firstOffset, records, fetchBytes }) => [
    ...command,
    ...[bootstrap, topic, firstOffset, records.at(-1)?.offset, fetchBytes].map(String),
  ];
}
