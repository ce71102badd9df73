import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { TestRegistry } from '../harness/gateway/registry.ts';
import { ACL_SETTINGS, checkAuthorization } from '../harness/gateway/registry-scenarios.ts';
import { freePort } from '../harness/temporary.ts';

test("the caller's topic and cluster ACLs govern the schema registry", async (t) => {
  const plain = `127.0.0.1:${await freePort()}`;
  const sasl = `127.0.0.1:${await freePort()}`;
  const listeners = `PLAINTEXT://${plain},SASL_PLAINTEXT://${sasl}`;
  const broker = await Broker.start({ settings: { ...ACL_SETTINGS, listeners } });
  const registry = new TestRegistry(plain);
  t.after(() => registry.close().then(() => broker.close()));
  await checkAuthorization(registry, sasl);
});
