// Tests that the last release continues from what the current version has stored, and the reverse.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OffsetCommitRequest, OffsetCommitResponse } from '../../src/protocol/messages/offset-commit.ts';
import { OffsetFetchRequest, OffsetFetchResponse } from '../../src/protocol/messages/offset-fetch.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { buildCommit } from '../../tools/build-commit.ts';
import { InitProducerId, Produce } from '../broker/helpers/apis.ts';
import { compute } from '../broker/helpers/broker-harness.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { withClient } from '../harness/brokers/metadata-fixtures.ts';
import { Cli } from '../harness/clients/cli.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { retryUntilPasses } from '../harness/wait.ts';
import { errorsIn } from '../requests/schema-values.ts';
import { resume } from '../share/parked-group.ts';
import { ShareSessionClient } from '../share/share-member.ts';
import { LAST_RELEASE } from './fixtures.ts';
import { prepareGatewayBroker } from './gateway-broker.ts';
import { readServices, SETTINGS, SHARE_GROUP, writeServices } from './services-content.ts';

const OffsetCommit = { request: OffsetCommitRequest, response: OffsetCommitResponse };
const OffsetFetch = { request: OffsetFetchRequest, response: OffsetFetchResponse };
const TOPIC = 'input';
/** A retention time selects another record version. */
const RETENTION_MS_BY_GROUP = { plain: -1, expiring: 3_600_000 };

test('records, offsets, share state and producer IDs survive a rollback and another upgrade', async (t) => {
  const released = buildCommit(LAST_RELEASE.commit).directory;
  const { path, remove } = temporaryDirectory('rollback');
  t.after(remove);
  let services = await writeServices(ROOT_DIRECTORY, path);
  const topicId = services.shareOffsets?.topics[0]?.topicId ?? assert.fail();
  const producerIds: number[] = [];
  for (const [round, checkout] of [ROOT_DIRECTORY, released, ROOT_DIRECTORY].entries()) {
    const node = await prepareGatewayBroker(checkout, path, SETTINGS);
    t.after(() => node.broker.dispose());
    await node.start();
    assert.deepEqual(await retryUntilPasses(() => readServices(node)), services);
    await withClient(node.broker.port, async (client) => {
      await continueProducers(client, producerIds);
      await continueOffsets(client, round);
      if (round === 0) return;
      const session = new ShareSessionClient(client, { groupId: SHARE_GROUP, memberId: 'member', topicId });
      if (checkout === released) await resume(session);
      else assert.equal(await session.fetch(), '');
    });
    const cli = new Cli(node.broker.bootstrap);
    assert.equal(await cli.text(['consume', TOPIC]), `${producerIds.join('\n')}\n`);
    const listed = await cli.json(['transactions', 'producers', TOPIC]);
    assert.partialDeepStrictEqual(
      listed,
      producerIds.map((producerId) => ({ producerId })),
    );
    services = await readServices(node);
    await node.broker.stop();
  }
});

/** Retries the only batch of each earlier producer, and appends one from a new producer. */
async function continueProducers(client: TestClient, producerIds: number[]): Promise<void> {
  const added = await client.call(InitProducerId, 1, { transactionalId: null, transactionTimeoutMs: 1000 });
  assert.ok(added.producerId > (producerIds.at(-1) ?? 2 ** 32), 'producer IDs must not be reused');
  producerIds.push(added.producerId);
  for (const [offset, producerId] of producerIds.entries()) {
    const record = { key: null, value: Buffer.from(String(producerId)), timestampMs: Date.now() };
    const records = buildBatch({ records: [record], producerId, producerEpoch: 0, baseSequence: 0 }, compute);
    const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }];
    const { responses } = await client.call(Produce, 9, { acks: -1, timeoutMs: 10_000, topicData });
    assert.equal(Number(responses[0]?.partitionResponses[0]?.baseOffset), offset);
  }
}

/** Checks the offsets of the previous round, and commits the next ones. */
async function continueOffsets(client: TestClient, round: number): Promise<void> {
  for (const [groupId, retentionTimeMs] of Object.entries(RETENTION_MS_BY_GROUP)) {
    const fetched = await retryUntilPasses(async () => {
      const topics = [{ name: TOPIC, partitionIndexes: [0] }];
      const response = await client.call(OffsetFetch, 5, { groupId, topics });
      assert.deepEqual(errorsIn(response), []);
      return response;
    });
    assert.equal(fetched.topics[0]?.partitions[0]?.committedOffset, round - 1, groupId);
    const topics = [
      { name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: round, committedMetadata: '' }] },
    ];
    assert.deepEqual(errorsIn(await client.call(OffsetCommit, 4, { groupId, retentionTimeMs, topics })), []);
  }
}
