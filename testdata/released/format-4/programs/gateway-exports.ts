// Uses the options and members for the console and the schema registry, with their types.
import assert from 'node:assert/strict';
import { Broker, type ClusterOptions, type StartOptions } from 'odradek';

const options: StartOptions = { topics: ['orders'], schemaRegistry: true, console: { port: 0 } };
const clusterOptions: ClusterOptions = { nodes: 1, topics: ['orders'], schemaRegistry: { port: 0 }, console: true };

for (const target of [await Broker.start(options), await Broker.startCluster(clusterOptions)]) {
  assert.deepEqual(await (await fetch(`${target.schemaRegistryUrl}/subjects`)).json(), []);
  const topics = await fetch(new URL('api/v1/topics', String(target.consoleUrl)));
  assert.match(await topics.text(), /"orders"/);
  await target.close();
}
console.log('every export works');
