import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientTraffic } from '../../src/gateway/api/traffic/model.ts';
import { Broker } from '../../src/index.ts';
import { GroupMembers } from '../harness/gateway/group-members.ts';
import { jsonClient, startTestGateway } from '../harness/gateway/in-process.ts';

test("the gateway's periodic requests cause no errors on a healthy broker", async (t) => {
  const broker = await Broker.start({ topics: ['orders'], settings: { 'offsets.topic.num.partitions': 1 } });
  const gateway = await startTestGateway({ bootstrap: broker.bootstrapServers, schemaRegistry: true });
  const members = new GroupMembers(broker.bootstrapServers);
  t.after(async () => {
    await members.close();
    await gateway.close();
    await broker.close();
  });
  const errorsAfter = async (path: string): Promise<number | undefined> => {
    assert.equal((await gateway.api('GET', path)).status, 200, path);
    const { body } = await gateway.api('GET', '/traffic/clients?clientId=odradek-gateway');
    return ClientTraffic.parse(body).rows[0]?.counts.errors;
  };
  assert.equal((await jsonClient(gateway.registryUrl)('GET', '/subjects/none/versions')).status, 404);
  for (const path of ['/cluster', '/cluster/health', '/topics', '/traffic/topics', '/groups'])
    assert.equal(await errorsAfter(path), 0, path);

  // Only the first lookup of a group has to find out its type.
  await members.commit('billing', 'orders', [0]);
  const path = '/group?groupId=billing';
  assert.equal(await errorsAfter(path), await errorsAfter(path));
  await members.joinConsumer('billing', 'orders');
  assert.equal((await gateway.api('GET', path)).body.type, 'consumer');
});
