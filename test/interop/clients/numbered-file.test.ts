// Writes a file of numbered records with every producer and checks that every consumer reads it back
// unchanged and in order: immediately, after a clean restart and after a crash. ODRADEK_RECORDS sets the
// record count. For a full run:
//   ODRADEK_RECORDS=1000000 npm run test:interop -- numbered-file
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { RECORD_COUNT, toolOrSkip } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import {
  type NumberedTopic,
  produceWithConsoleProducer,
  produceWithKafkajs,
  produceWithKcat,
  produceWithBuiltInClient,
  produceWithPlatformatic,
  readWithConsoleConsumer,
  readWithKcat,
  readWithBuiltInClient,
} from '../../harness/clients/numbered-clients.ts';
import { writeNumberedFile } from '../../harness/data/numbered-records.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';

/** A producer client and the topic it writes to. `produce` returns false if the client is not installed. */
interface Writer {
  readonly topic: string;
  produce(t: TestContext, topic: NumberedTopic): Promise<boolean>;
}

/**
 * A consumer client. `read` returns null if the partition matches the file or the client is not installed,
 * and otherwise a description of the mismatch.
 */
interface Reader {
  readonly name: string;
  read(t: TestContext, topic: NumberedTopic): Promise<string | null>;
}

/** Batches close to the broker's maximum size. */
const LARGE_BATCHES = { batchBytes: 1_000_000, lingerMs: 100 };

const WRITERS: readonly Writer[] = [
  { topic: 'kafkajs', produce: alwaysAvailable((topic) => produceWithKafkajs(topic, false)) },
  { topic: 'kafkajs-idempotent', produce: alwaysAvailable((topic) => produceWithKafkajs(topic, true)) },
  { topic: 'platformatic', produce: alwaysAvailable(produceWithPlatformatic) },
  { topic: 'built-in', produce: alwaysAvailable((topic) => produceWithBuiltInClient(topic)) },
  {
    topic: 'built-in-large',
    produce: alwaysAvailable((topic) => produceWithBuiltInClient(topic, LARGE_BATCHES)),
  },
  { topic: 'kcat', produce: withKcat([]) },
  { topic: 'kcat-large', produce: withKcat(['-X', 'batch.size=1000000', '-X', 'linger.ms=100']) },
  { topic: 'kcat-idempotent', produce: withKcat(['-X', 'enable.idempotence=true']) },
  {
    topic: 'console',
    produce: async (t, topic) => {
      const tools = await KafkaTools.orSkip(t);
      if (tools !== null) await produceWithConsoleProducer(tools, topic);
      return tools !== null;
    },
  },
];

const READERS: readonly Reader[] = [
  { name: 'the built-in client', read: (_t, topic) => readWithBuiltInClient(topic) },
  {
    name: 'kcat',
    read: async (t, topic) => {
      const kcat = toolOrSkip(t, 'kcat');
      return kcat === null ? null : await readWithKcat(kcat, topic);
    },
  },
  {
    name: 'ConsoleConsumer',
    read: async (t, topic) => {
      const tools = await KafkaTools.orSkip(t);
      return tools === null ? null : await readWithConsoleConsumer(tools, topic);
    },
  },
];

function alwaysAvailable(produce: (topic: NumberedTopic) => Promise<void>): Writer['produce'] {
  return async (_t, topic) => {
    await produce(topic);
    return true;
  };
}

function withKcat(extraArgs: readonly string[]): Writer['produce'] {
  return async (t, topic) => {
    const kcat = toolOrSkip(t, 'kcat');
    if (kcat !== null) await produceWithKcat(kcat, topic, extraArgs);
    return kcat !== null;
  };
}

test(`${RECORD_COUNT} numbered records round-trip through every client and survive a restart and a crash`, async (t) => {
  const target = await startTarget(t);
  const file = join(target.workDirectory, 'numbered');
  writeNumberedFile(file, RECORD_COUNT);
  const { bootstrap } = target.process;
  const { workDirectory } = target;
  const written: NumberedTopic[] = [];

  for (const writer of WRITERS) {
    const topic = { bootstrap, topic: writer.topic, count: RECORD_COUNT, file, workDirectory };
    await t.test(`${writer.topic} produces the file`, async (step) => {
      if (await writer.produce(step, topic)) written.push(topic);
    });
  }
  const readAll = async (phase: string): Promise<void> => {
    for (const topic of written) {
      for (const reader of READERS) {
        await t.test(`${phase}, ${reader.name} reads what ${topic.topic} wrote`, async (step) => {
          assert.equal(await reader.read(step, topic), null);
        });
      }
    }
  };
  await readAll('immediately');
  await t.test('the broker shuts down cleanly and restarts', async () => {
    await target.process.stop(60_000);
    await target.process.start();
  });
  await readAll('after a restart');
  await t.test('the broker restarts after being killed', async () => {
    await target.process.kill();
    await target.process.start();
  });
  await readAll('after a crash');
});
