import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BestEffortAdmin } from '../../src/client/admin/best-effort-admin.ts';
import { sampleTraffic } from '../../src/client/traffic/traffic-sample.ts';
import { ClientTraffic } from '../../src/gateway/api/traffic/model.ts';
import { Broker } from '../../src/index.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { GroupMembers } from '../harness/gateway/group-members.ts';
import { jsonClient, startTestGateway } from '../harness/gateway/in-process.ts';

test("the gateway's periodic requests cause no errors on a healthy broker, and its probes are not counted", async (t) => {
  const broker = await Broker.start({ topics: ['orders'], settings: { 'offsets.topic.num.partitions': 1 } });
  const gateway = await startTestGateway({ bootstrap: broker.bootstrapServers, schemaRegistry: true });
  const members = new GroupMembers(broker.bootstrapServers);
  const { ports, close } = realPorts();
  const admin = new BestEffortAdmin(ports, { bootstrap: [broker.bootstrapServers] });
  t.after(async () => {
    admin.close();
    await close();
    await members.close();
    await gateway.close();
    await broker.close();
  });
  const errorsAfter = async (path: string): Promise<number | undefined> => {
    assert.equal((await gateway.api('GET', path)).status, 200, path);
    const [report] = (await sampleTraffic(admin, 60_000)).reports.values();
    return report?.clients.find(({ clientId }) => clientId === 'odradek-gateway')?.counts.errors;
  };
  assert.equal((await jsonClient(gateway.registryUrl)('GET', '/subjects/none/versions')).status, 404);
  for (const path of ['/cluster', '/cluster/health', '/topics', '/traffic/topics', '/groups'])
    assert.equal(await errorsAfter(path), 0, path);

  // Only the first lookup of a group has to find out its type.
  await members.commit('billing', 'orders', [0]);
  const path = '/group?groupId=billing';
  assert.equal(await errorsAfter(path), await errorsAfter(path));
  assert.notEqual(await errorsAfter(path), 0);
  const { body } = await gateway.api('GET', '/traffic/clients?clientId=odradek-gateway&windowMs=60000');
  assert.equal(ClientTraffic.parse(body).total.counts.errors, 0);
  await members.joinConsumer('billing', 'orders');
  assert.equal((await gateway.api('GET', path)).body.type, 'consumer');
});
