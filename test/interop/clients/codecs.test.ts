// Tests combinations of producer codec and topic `compression.type`: all of them with kcat, and a sample with
// the console producer. Consumers read the records back, and DumpLogSegments verifies the stored codec.
import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import {
  type NumberedTopic,
  produceWithConsoleProducer,
  produceWithKcat,
  readWithConsoleConsumer,
  readWithKcat,
} from '../../harness/clients/numbered-clients.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';

const COUNT = 300;
/**
 * Lines must be compressible, because librdkafka sends a batch uncompressed if compression does not shrink
 * it.
 */
const line = (i: number): string => `${i}: ${`the thread of record ${i} is long, `.repeat(20)}`;
const DUMP_TIMEOUT_MS = 120_000;
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
type CodecName = (typeof CODECS)[number];

/** Extra topic configs for each `compression.type`, which select non-default compression levels. */
const TOPIC_CONFIGS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  producer: {},
  uncompressed: {},
  gzip: { 'compression.gzip.level': '9' },
  snappy: {},
  lz4: { 'compression.lz4.level': '12' },
  zstd: { 'compression.zstd.level': '19' },
};

interface CodecTopic extends NumberedTopic {
  readonly producerCodec: CodecName;
  readonly compressionType: string;
}

test("batches from third-party clients in every codec are stored in the topic's codec and can be consumed", async (t) => {
  const target = await startTarget(t);
  const { bootstrap } = target.process;
  const { workDirectory } = target;
  const file = join(workDirectory, 'numbered');
  writeFileSync(file, Array.from({ length: COUNT }, (_, i) => `${line(i)}\n`).join(''));
  const written: CodecTopic[] = [];
  const codecTopic = (
    producerName: string,
    producerCodec: CodecName,
    compressionType: string,
  ): CodecTopic => ({
    bootstrap,
    count: COUNT,
    file,
    workDirectory,
    producerCodec,
    compressionType,
    topic: `${producerName}-${producerCodec}-as-${compressionType}`,
  });
  const { ports, close } = realPorts();
  t.after(close);
  const admin = new Admin(ports, { bootstrap: [bootstrap] });
  t.after(() => admin.close());
  const createTopics = async (topics: readonly CodecTopic[]): Promise<void> => {
    const created = await admin.createTopics(
      topics.map(({ topic, compressionType }) => ({
        name: topic,
        numPartitions: 1,
        configs: { 'compression.type': compressionType, ...TOPIC_CONFIGS[compressionType] },
      })),
    );
    for (const { error } of created) assert.equal(error, null);
    written.push(...topics);
  };

  await t.test('kcat produces with every codec', async (step) => {
    const kcat = toolOrSkip(step, 'kcat');
    if (kcat === null) return;
    const topics = CODECS.flatMap((sent) =>
      Object.keys(TOPIC_CONFIGS).map((stored) => codecTopic('kcat', sent, stored)),
    );
    await createTopics(topics);
    for (const topic of topics) {
      await produceWithKcat(kcat, topic, topic.producerCodec === 'none' ? [] : ['-z', topic.producerCodec]);
      assert.equal(await readWithKcat(kcat, topic), null, topic.topic);
    }
  });

  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  await t.test('the console producer produces with every codec', async (step) => {
    // Each JVM launch is slow, so pair each producer codec only with `producer` and one other
    // `compression.type`.
    const topicCodecs = ['zstd', 'lz4', 'uncompressed', 'snappy', 'gzip'];
    const topics = CODECS.flatMap((sent, i) => [
      codecTopic('java', sent, 'producer'),
      codecTopic('java', sent, topicCodecs[i] as string),
    ]);
    await createTopics(topics);
    for (const topic of topics) {
      await produceWithConsoleProducer(tools, topic, ['--compression-codec', topic.producerCodec]);
      const kcat = toolOrSkip(step, 'kcat');
      if (kcat !== null) assert.equal(await readWithKcat(kcat, topic), null, topic.topic);
    }
  });

  await t.test('the console consumer reads what kcat produced with gzip, in every topic codec', async () => {
    for (const topic of written.filter(
      ({ topic: name, producerCodec }) => name.startsWith('kcat-') && producerCodec === 'gzip',
    ))
      assert.equal(await readWithConsoleConsumer(tools, topic), null, topic.topic);
  });

  await t.test("DumpLogSegments finds every record stored in the topic's codec", async () => {
    await target.process.stop();
    const files = written.flatMap(({ topic }) => {
      const directory = join(target.dataDirectory, `${topic}-0`);
      return readdirSync(directory)
        .filter((name) => name.endsWith('.log'))
        .map((name) => join(directory, name));
    });
    const { stdout, stderr } = await tools.run(
      'kafka.tools.DumpLogSegments',
      ['--deep-iteration', '--files', files.join(',')],
      { timeoutMs: DUMP_TIMEOUT_MS },
    );
    assert.equal(stderr.trim(), '');
    assert.doesNotMatch(stdout, /isvalid: false/);
    const sections = stdout.split(/^Dumping /m);
    for (const { topic, producerCodec, compressionType } of written) {
      const dumped = sections.filter((section) => section.includes(`/${topic}-0/`)).join('');
      assert.equal(dumped.match(/^\| offset: /gm)?.length, COUNT, topic);
      const codecs = new Set([...dumped.matchAll(/compresscodec: (\w+)/g)].map(([, codec]) => codec));
      const expected =
        compressionType === 'producer'
          ? producerCodec
          : compressionType === 'uncompressed'
            ? 'none'
            : compressionType;
      // librdkafka infers LZ4 support from FindCoordinator and sends uncompressed batches if that API is not
      // advertised.
      if (topic === 'kcat-lz4-as-producer' && codecs.has('none')) continue;
      assert.deepEqual([...codecs], [expected], topic);
    }
  });
});
