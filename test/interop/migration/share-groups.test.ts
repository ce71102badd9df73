// Replaces three Apache Kafka 4.4.0 nodes with Odradek one at a time, and back, while share consumers and a
// Kafka Streams application run.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { MemberProcess } from '../../harness/clients/member-process.ts';
import { kafkaProgram, ODRADEK_NODE, smallJvmFlags } from '../../harness/cluster/node-program.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';
import { errorsIn } from '../../requests/schema-values.ts';
import { park, PARKED, resume } from '../../share/parked-group.ts';
import { QUEUE, QueueCluster, WAIT } from '../../share/queue-cluster.ts';
import { AlterShareGroupOffsets, ShareGroupDescribe } from '../../share/share-apis.ts';
import { ShareSessionClient } from '../../share/share-member.ts';
import { javaWorkers, ShareWorkers } from '../../share/share-workers.ts';

const HEAP_MEGABYTES = 400;
const WORDS = ['a', 'b', 'c', 'd', 'e', 'f'];

async function openSession(queue: QueueCluster, groupId: string): Promise<ShareSessionClient> {
  const [{ topicId, partitions } = assert.fail()] = await queue.admin.describeTopics([PARKED]);
  const client = await queue.connect(partitions[0]?.leader ?? -1);
  return new ShareSessionClient(client, { groupId, memberId: 'member', topicId });
}

async function parkGroup(queue: QueueCluster, groupId: string): Promise<void> {
  const topics = [{ topicName: PARKED, partitions: [{ partitionIndex: 0, startOffset: 0 }] }];
  const altered = await queue.callCoordinator(AlterShareGroupOffsets, 0, { groupId, topics });
  assert.deepEqual(errorsIn(altered), [], groupId);
  await park(await openSession(queue, groupId));
}

async function resumeGroup(queue: QueueCluster, groupId: string): Promise<void> {
  await resume(await openSession(queue, groupId));
  assert.equal((await queue.offsets(groupId))[0]?.lag, 0, groupId);
}

/** Starts a word count, and returns a function that sends each word once more and waits for its count. */
function startWordCount(t: TestContext, queue: QueueCluster, tools: KafkaTools): () => Promise<void> {
  const directory = temporaryDirectory('streams');
  const { bootstrap } = queue.cluster;
  const args = tools.javaArguments(join(ROOT_DIRECTORY, 'test/java/StreamsCount.java'), [
    'application.id=count',
    'group.protocol=streams',
    'processing.guarantee=exactly_once_v2',
    'statestore.cache.max.bytes=0',
    `bootstrap.servers=${bootstrap}`,
    `state.dir=${directory.path}`,
  ]);
  const application = new MemberProcess(t, tools.java, args);
  t.after(directory.remove);
  const expected: string[] = [];
  return async () => {
    const count = expected.length / WORDS.length + 1;
    expected.push(...WORDS.map((word) => `${word} ${count}`));
    await Promise.all(WORDS.map((value) => queue.producer.send({ topic: 'words', key: value, value })));
    const readCounts = async () => {
      assert.doesNotMatch(application.output, /Exception/);
      const command = ['consume', 'counts', '--isolation', 'read_committed', '--format', '%k %s\\n'];
      const lines = (await new Cli(bootstrap).text(command)).split('\n').slice(0, -1);
      return lines.length >= expected.length && lines;
    };
    const counts = await eventually('the words are counted', readCounts, { ...WAIT, intervalMs: 1000 });
    assert.deepEqual((counts as string[]).sort(), expected.toSorted());
  };
}

test('a rolling migration from Apache Kafka 4.4.0 and back preserves share groups and streams groups', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  const streamsTools = await KafkaTools.orSkip(t, 'streams.xml', '4.4.0');
  if (tools === null || streamsTools === null) return;
  const kafka = kafkaProgram(tools, smallJvmFlags(HEAP_MEGABYTES));
  const queue = await QueueCluster.start(t, kafka, ['workers']);
  const workers = new ShareWorkers(
    t,
    'workers',
    javaWorkers(tools, [queue.cluster.bootstrap, QUEUE, 'workers', 'explicit']),
  );
  await queue.admin.createTopics([PARKED, 'words', 'counts'].map((name) => ({ name, numPartitions: 2 })));
  const countWords = startWordCount(t, queue, streamsTools);
  for (let batch = 0; batch < 4; batch++)
    await Promise.all(
      WORDS.slice(0, 5).map((value) => queue.producer.send({ topic: PARKED, partition: 0, value })),
    );
  await queue.waitForProgress([workers], 'on Apache Kafka');
  await countWords();
  const describe = async () =>
    (
      await queue.callCoordinator(ShareGroupDescribe, 1, {
        groupIds: ['workers'],
        includeAuthorizedOperations: false,
      })
    ).groups.map((group) => ({
      ...group,
      members: group.members.toSorted((a, b) => a.memberId.localeCompare(b.memberId)),
    }));
  const membership = await retryUntilPasses(async () => {
    const groups = await describe();
    const member = { memberEpoch: groups[0]?.groupEpoch };
    assert.partialDeepStrictEqual(groups, [{ groupState: 'Stable', members: [member, member] }]);
    return groups;
  });

  await parkGroup(queue, 'round trip');
  for (const program of [ODRADEK_NODE, kafka]) {
    // One group is resumed after each node, so that every mix of implementations loads stored state.
    for (const { id } of queue.cluster.nodes) await parkGroup(queue, `${program.name} ${id}`);
    for (const node of queue.cluster.nodes) {
      await node.process.stop();
      node.changeProgram(program);
      await node.process.start();
      await queue.restoreLeaders();
      await queue.waitForProgress([workers], `with ${program.name} on node ${node.id}`);
      await countWords();
      await retryUntilPasses(async () => assert.deepEqual(await describe(), membership));
      const groupId = `${program.name} ${node.id}`;
      await retryUntilPasses(async () => assert.equal((await queue.offsets(groupId))[0]?.lag, 8, groupId));
      await resumeGroup(queue, groupId);
    }
  }
  await resumeGroup(queue, 'round trip');
  await queue.finish([workers]);
  t.diagnostic(workers.summary);
});
