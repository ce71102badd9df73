import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { changeMirror, describeMirrors } from '../../../src/client/admin/mirror-admin.ts';
import { Broker } from '../../../src/index.ts';
import { createPorts } from '../../../src/io/node/ports.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';
import { startPair } from '../gateway/broker-pair.ts';

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const SECRET = 'hunter2';

test('a mirror authenticates with a secret that no response, log or metadata record contains', async (t) => {
  const directory = temporaryDirectory('mirror-secrets');
  t.after(directory.remove);
  // The source's error message contains the second value, as if it had echoed the password.
  writeFileSync(`${directory.path}/secrets`, `right=${SECRET}\nechoed=Invalid username\n`);
  const address = `127.0.0.1:${await freePort()}`;
  await using source = await Broker.start({
    topics: ['t'],
    settings: {
      listeners: `PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://${address}`,
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config': `${PLAIN} user_mirror=${SECRET};`,
    },
  });
  await source.produce('t', [{ value: 'a' }]);
  const output: unknown[] = [];
  const log = (...line: unknown[]): void => void output.push(line);
  await using destination = await Broker.start({
    logger: { debug: log, info: log, warn: log, error: log },
    settings: {
      'config.providers': 'file',
      'config.providers.file.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
      'config.providers.file.param.allowed.paths': directory.path,
    },
  });
  const ports = createPorts();
  const admin = new Admin(ports, { bootstrap: [destination.bootstrapServers] });
  t.after(() => admin.close());
  const reference = (key: string) => `\${file:${directory.path}/secrets:${key}}`;
  const change = (type: 'create' | 'alter', password: string) => {
    const settings = {
      'bootstrap.servers': address,
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.mechanism': 'PLAIN',
      'sasl.jaas.config': `${PLAIN} username=mirror password="${password}";`,
    };
    return changeMirror(admin, { type, mirror: 'm', sourceClusterId: '', settings });
  };

  await assert.rejects(change('create', SECRET), /cannot store a secret/);
  await assert.rejects(change('create', reference('missing')), /cannot resolve/);
  await assert.rejects(change('create', reference('echoed')), /SASL_AUTHENTICATION_FAILED.*\[hidden\]/);
  await change('create', reference('right'));
  await assert.rejects(change('alter', reference('missing')), /cannot resolve/);
  await eventually(
    'the record is copied',
    async () => {
      const [mirror] = await describeMirrors(admin, 'm');
      output.push(mirror);
      assert.equal(mirror?.settings['sasl.jaas.config'], '[hidden]');
      return mirror.topics[0]?.partitions[0]?.progress?.highWatermark === 1;
    },
    { timeoutMs: 5000 },
  );
  const metadata = globSync(`${destination.dataDirectory}/**/__cluster_metadata-0/*.log`)
    .map((path) => readFileSync(path, 'latin1'))
    .join();
  assert.ok(metadata.includes(reference('right')));
  assert.ok(!(metadata + JSON.stringify(output)).includes(SECRET));
});

test('a mirror rejects a pipe as a TLS store, because reading it would freeze the broker', async (t) => {
  const directory = temporaryDirectory('mirror-pipe');
  t.after(directory.remove);
  const pipe = `${directory.path}/pipe`;
  execFileSync('mkfifo', [pipe]);
  const { createMirror } = await startPair(t);
  for (const name of ['ssl.keystore.location', 'ssl.truststore.location'])
    await assert.rejects(createMirror({ [name]: pipe }), /must be a regular file/);
});
