// Release 0.2.0 and Kafka 4.2 have the same feature levels, but only Kafka serves share and streams groups.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { errorName } from '../../../src/base/errors.ts';
import {
  countingTopology,
  StreamThread,
} from '../../../src/coordinator/group/streams/testing/streams-fixtures.ts';
import {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../../../src/protocol/messages/share-group-heartbeat.ts';
import {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '../../../src/protocol/messages/streams-group-heartbeat.ts';
import { buildCommit } from '../../../tools/build-commit.ts';
import { FindCoordinator } from '../../broker/helpers/apis.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { withClient } from '../../harness/brokers/metadata-fixtures.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE, odradekProgram } from '../../harness/cluster/node-program.ts';
import { retryUntilPasses } from '../../harness/wait.ts';

const ShareHeartbeat = { request: ShareGroupHeartbeatRequest, response: ShareGroupHeartbeatResponse };
const StreamsHeartbeat = { request: StreamsGroupHeartbeatRequest, response: StreamsGroupHeartbeatResponse };

test('members join share and streams groups only while every active broker serves them', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const released = odradekProgram(join(buildCommit('0.2.0').directory, 'dist', 'odradek.mjs'), '0.2.0');
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    releaseVersion: '4.2',
    nodes: [
      { id: 1, roles: 'broker,controller', program: ODRADEK_NODE },
      { id: 2, roles: 'broker', program: released },
    ],
  });
  const expectJoins = (...expected: string[]) =>
    retryUntilPasses(() =>
      withClient(cluster.node(1).process.port, async (client) => {
        await client.call(FindCoordinator, 3, { key: 'share', keyType: 0 });
        const share = { groupId: 'share', memberId: 'a', memberEpoch: 0, subscribedTopicNames: ['input'] };
        const streams = new StreamThread('streams', 'a').request({ topology: countingTopology() });
        const responses = [
          await client.call(ShareHeartbeat, 1, share),
          await client.call(StreamsHeartbeat, 0, streams),
        ];
        assert.deepEqual(
          responses.map(({ errorCode, errorMessage }) =>
            `${errorName(errorCode)} ${errorMessage ?? ''}`.trim(),
          ),
          expected,
        );
      }),
    );
  const rejection = (type: string) =>
    `COORDINATOR_NOT_AVAILABLE Broker 2 must be upgraded before ${type} groups can be used.`;

  await cluster.format();
  await cluster.start([1]);
  await expectJoins('NONE', 'NONE');
  await cluster.start([2]);
  await expectJoins(rejection('share'), rejection('streams'));
  for (const program of [kafkaProgram(tools), ODRADEK_NODE]) {
    await cluster.node(2).process.stop();
    cluster.node(2).changeProgram(program);
    await cluster.start([2]);
    await expectJoins('NONE', 'NONE');
  }
});
