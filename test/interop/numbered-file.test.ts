// Writes a file of numbered records with every producer and checks that every consumer reads it back
// unchanged and in order: immediately, after a clean restart and after a crash. ODRADEK_RECORDS sets the
// record count. For a full run:
//   ODRADEK_RECORDS=1000000 npm run test:interop -- numbered-file
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { RECORD_COUNT, toolOrSkip } from '../harness/environment.ts';
import { KafkaTools } from '../harness/kafka-tools.ts';
import {
  type NumberedTopic,
  produceWithConsoleProducer,
  produceWithKafkajs,
  produceWithKcat,
  produceWithOwnClient,
  produceWithPlatformatic,
  readWithConsoleConsumer,
  readWithKcat,
  readWithOwnClient,
} from '../harness/numbered-clients.ts';
import { writeNumberedFile } from '../harness/numbered-records.ts';
import { startTarget } from '../harness/target.ts';

/** `produce` returns false if the client is not installed. */
interface Way {
  readonly topic: string;
  produce(t: TestContext, topic: NumberedTopic): Promise<boolean>;
}

/**
 * `read` returns null if the partition matches the file or the client is not installed, and otherwise the
 * mismatch.
 */
interface Reader {
  readonly name: string;
  read(t: TestContext, topic: NumberedTopic): Promise<string | null>;
}

/** Batches close to the broker's maximum size. */
const LARGE_BATCHES = { batchBytes: 1_000_000, lingerMs: 100 };

const WAYS: readonly Way[] = [
  { topic: 'kafkajs', produce: always((topic) => produceWithKafkajs(topic, false)) },
  { topic: 'kafkajs-idempotent', produce: always((topic) => produceWithKafkajs(topic, true)) },
  { topic: 'platformatic', produce: always(produceWithPlatformatic) },
  { topic: 'own', produce: always((topic) => produceWithOwnClient(topic)) },
  { topic: 'own-large', produce: always((topic) => produceWithOwnClient(topic, LARGE_BATCHES)) },
  { topic: 'kcat', produce: byKcat([]) },
  { topic: 'kcat-large', produce: byKcat(['-X', 'batch.size=1000000', '-X', 'linger.ms=100']) },
  { topic: 'kcat-idempotent', produce: byKcat(['-X', 'enable.idempotence=true']) },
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
  { name: 'the built-in client', read: (_t, topic) => readWithOwnClient(topic) },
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

function always(produce: (topic: NumberedTopic) => Promise<void>): Way['produce'] {
  return async (_t, topic) => {
    await produce(topic);
    return true;
  };
}

function byKcat(extra: readonly string[]): Way['produce'] {
  return async (t, topic) => {
    const kcat = toolOrSkip(t, 'kcat');
    if (kcat !== null) await produceWithKcat(kcat, topic, extra);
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

  for (const way of WAYS) {
    const topic = { bootstrap, topic: way.topic, count: RECORD_COUNT, file, workDirectory };
    await t.test(`${way.topic} produces the file`, async (step) => {
      if (await way.produce(step, topic)) written.push(topic);
    });
  }
  const readAll = async (when: string): Promise<void> => {
    for (const topic of written) {
      for (const reader of READERS) {
        await t.test(`${when}, ${reader.name} reads what ${topic.topic} wrote`, async (step) => {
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
