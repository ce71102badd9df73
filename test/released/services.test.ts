// Tests that the share groups, streams groups and schemas of released versions load and can be continued.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { withClient } from '../harness/brokers/metadata-fixtures.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { jsonClient } from '../harness/gateway/in-process.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { retryUntilPasses } from '../harness/wait.ts';
import { resume } from '../share/parked-group.ts';
import { ShareSessionClient } from '../share/share-member.ts';
import { FORMATS, unpackDirectories } from './fixtures.ts';
import { prepareGatewayBroker } from './gateway-broker.ts';
import {
  avroSchema,
  readServices,
  type ServicesContent,
  SETTINGS,
  SHARE_GROUP,
  STREAMS_GROUP,
  StreamsGroupHeartbeat,
} from './services-content.ts';

for (const { format, commit } of FORMATS.filter((released) => released.format >= 3))
  test(`a broker continues the groups and schemas of format ${format} (${commit.slice(0, 7)})`, async (t) => {
    const directory = temporaryDirectory('released');
    t.after(directory.remove);
    const released = unpackDirectories<ServicesContent>(format, 'services', directory.path);
    const node = await prepareGatewayBroker(ROOT_DIRECTORY, directory.path, SETTINGS);
    // The second startup reads the files as the current version has left them.
    for (const isFirst of [true, false]) {
      await node.start();
      assert.deepEqual(await retryUntilPasses(() => readServices(node)), released);
      if (isFirst) await node.broker.stop();
    }

    await withClient(node.broker.port, async (client) => {
      const topicId = released.shareOffsets?.topics[0]?.topicId ?? assert.fail();
      await resume(new ShareSessionClient(client, { groupId: SHARE_GROUP, memberId: 'member', topicId }));
      const { memberId, memberEpoch } = released.streams?.members[0] ?? assert.fail();
      const heartbeat = { groupId: STREAMS_GROUP, memberId, memberEpoch, endpointInformationEpoch: 0 };
      assert.partialDeepStrictEqual(await client.call(StreamsGroupHeartbeat, 0, heartbeat), {
        errorCode: ErrorCode.NONE,
        memberEpoch,
      });
    });
    const { body } = await jsonClient(node.registryUrl)('POST', '/subjects/orders/versions', avroSchema('z'));
    assert.partialDeepStrictEqual(body, { id: 8, version: 4 });
    await node.broker.stop();
  });
