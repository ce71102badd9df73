// Sends the same share group requests to Apache Kafka 4.4.0 and Odradek, and compares the transcripts.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { FindCoordinator } from '../../broker/helpers/apis.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import {
  kafkaProgram,
  type NodeProgram,
  ODRADEK_NODE,
  smallJvmFlags,
} from '../../harness/cluster/node-program.ts';
import { ShareCase } from '../../harness/tables/share-case.ts';
import { COORDINATOR_CASES } from '../../harness/tables/share-coordinator-cases.ts';
import { DELIVERY_CASES } from '../../harness/tables/share-delivery-cases.ts';
import { SHARE_DEVIATIONS } from '../../harness/tables/share-deviations.ts';
import { waitForGroupCoordinator } from '../../harness/tables/table-member.ts';
import { retryUntilPasses } from '../../harness/wait.ts';

const CONCURRENCY = 30;
const KAFKA_HEAP_MEGABYTES = 384;
const SETTINGS = {
  'auto.create.topics.enable': 'false',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'group.share.min.record.lock.duration.ms': '1000',
  // Kafka otherwise computes assignments in the background, which makes the epochs depend on timing.
  'group.share.assignment.interval.ms': '0',
  'group.share.assignor.offload.enable': 'false',
};

/** Creates the topics that the cases share. The internal ones are created before the second broker starts. */
async function prepare(c: ShareCase): Promise<void> {
  await c.createTopic('long');
  await c.produce(Array.from({ length: 80 }, (_, i) => [1, 7, 3, 12, 5][i % 5] as number));
  await c.createTopic('t');
  await c.produce([5, 5, 5, 5]);
  await c.call(FindCoordinator, 3, { key: 'any', keyType: 1 });
  await waitForGroupCoordinator(c.brokers.brokerPorts[0] as number);
  await retryUntilPasses(() => c.startAt(0));
  c.close();
}

async function runCases(t: TestContext, program: NodeProgram): Promise<Map<string, ShareCase['transcript']>> {
  const nodes = [
    { id: 1, roles: 'broker,controller', program },
    { id: 2, roles: 'broker', program },
  ] as const;
  const cluster = await NodeCluster.prepare(t, { voters: 'configured', settings: SETTINGS, nodes });
  await cluster.format();
  await cluster.start([1]);
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [cluster.node(1).process.bootstrap] });
  t.after(async () => {
    admin.close();
    await close();
  });
  const brokerPorts = cluster.nodes.map(({ process }) => process.port);
  const brokers = { ports, admin, brokerPorts, topicIds: new Map<string, string>() };
  await prepare(new ShareCase(brokers, 'first'));
  await cluster.node(2).process.start();
  const cases = Object.entries({ ...COORDINATOR_CASES, ...DELIVERY_CASES }).entries();
  const transcripts = new Map<string, ShareCase['transcript']>();
  const worker = async (): Promise<void> => {
    for (const [index, [name, run]] of cases) {
      const c = new ShareCase(brokers, `g${index}`);
      await run(c).catch((error: unknown) => c.note('failure', String(error)));
      c.close();
      transcripts.set(name, c.transcript);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, worker));
  await cluster.kill();
  return transcripts;
}

test('share groups behave as on Apache Kafka, except for the listed deviations', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const [actual, expected] = await Promise.all(
    [ODRADEK_NODE, kafkaProgram(tools, smallJvmFlags(KAFKA_HEAP_MEGABYTES))].map((program) =>
      runCases(t, program),
    ),
  );
  assert.ok(actual && expected);
  const unused = new Set(SHARE_DEVIATIONS);
  const unexplained: string[] = [];
  let identicalCount = 0;
  for (const [name, steps] of expected) {
    const others = actual.get(name) ?? [];
    if (String(steps) === String(others)) identicalCount++;
    for (let i = 0; i < Math.max(steps.length, others.length); i++) {
      const [[step = '', kafka = ''] = [], [otherStep = '', odradek = ''] = []] = [steps[i], others[i]];
      if (step === otherStep && kafka === odradek && step !== 'failure') continue;
      const deviation = SHARE_DEVIATIONS.find(
        ({ steps: pattern, explains }) =>
          step === otherStep && pattern.test(`${name} > ${step}`) && explains(kafka, odradek),
      );
      if (deviation !== undefined) unused.delete(deviation);
      else {
        unexplained.push(`${name}\n    Kafka   ${step}: ${kafka}\n    Odradek ${otherStep}: ${odradek}`);
        break;
      }
    }
  }
  t.diagnostic(`${identicalCount} of ${expected.size} transcripts are identical`);
  assert.ok(unexplained.length === 0, unexplained.join('\n'));
  assert.deepEqual(
    [...unused].map(({ reason }) => reason),
    [],
    'these deviations no longer occur',
  );
});
