import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import tls from 'node:tls';
import { Broker } from '../../src/index.ts';
import { certificateFor, testCa } from '../harness/security/tls.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

const HOST = '127.0.0.1';

test('a node of an embedded cluster counts unfinished TLS handshakes against its connection limits', async (t) => {
  const directory = temporaryDirectory('tls-limits');
  t.after(directory.remove);
  const { key, certificate } = certificateFor('node');
  const keystore = join(directory.path, 'node.pem');
  writeFileSync(keystore, key + certificate);
  const port = await freePort();
  const cluster = await Broker.startCluster({
    nodes: 1,
    settings: {
      listeners: `SSL://${HOST}:${port}`,
      'inter.broker.listener.name': 'SSL',
      'ssl.keystore.location': keystore,
      'max.connections.per.ip': '1',
    },
  });
  t.after(() => cluster.close());
  const canConnect = async (): Promise<boolean> => {
    const socket = tls.connect({ host: HOST, port, ca: testCa.certificate });
    t.after(() => socket.destroy());
    return await once(socket, 'secureConnect').then(
      () => true,
      () => false,
    );
  };
  const silent = net.connect(port, HOST).resume();
  t.after(() => silent.destroy());
  await once(silent, 'connect');
  assert.equal(await canConnect(), false);
  silent.destroy();
  await eventually('the slot of the unfinished handshake is free', canConnect, {
    timeoutMs: 5000,
    intervalMs: 10,
  });
});
