// Kerberos on the connections that a node opens: to its peers, to a mirror's source and from the gateway.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { BROKER_PRINCIPAL, Kdc } from '../../harness/security/kdc.ts';
import { certificateFor, testCa } from '../../harness/security/tls.ts';
import { freePort } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';
import { prepareNode, saslOptions, WAIT } from './kerberos-node.ts';

const PLAIN_USERS = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_ben="secret";';

test('a mixed cluster with Kafka keeps replicating across ticket expiry', async (t) => {
  const ticketSeconds = 15;
  const tools = await KafkaTools.orSkip(t);
  const kdc = await Kdc.startOrSkip(t, { ticketSeconds, clockSkewSeconds: 5 });
  if (tools === null || kdc === null) return;
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    // With two voters, every metadata change needs both implementations.
    nodes: [
      { id: 1, roles: 'broker,controller', program: ODRADEK_NODE },
      { id: 2, roles: 'broker,controller', program: kafkaProgram(tools) },
      { id: 3, roles: 'broker', program: ODRADEK_NODE },
    ],
    settings: {
      ...kdc.nodeSettings(),
      // Otherwise established connections would never need another ticket.
      'connections.max.reauth.ms': '4000',
      'sasl.kerberos.min.time.before.relogin': '1000',
      'default.replication.factor': '3',
      'min.insync.replicas': '3',
    },
  });
  await cluster.format();
  await Promise.all(cluster.nodes.map(({ process }) => process.start()));
  const cli = new Cli(cluster.node(2).process.bootstrap);
  const config = ['--command-config', kdc.clientConfig('anna')];
  await cli.text(['topics', 'create', 'orders', '--partitions', '3', ...config]);

  const endMs = Date.now() + 2.5 * ticketSeconds * 1000;
  const written: string[] = [];
  while (Date.now() < endMs) {
    const [partition, value] = [String(written.length % 3), String(written.length)];
    await cli.text(['produce', 'orders', '--partition', partition, ...config], { input: `${value}\n` });
    written.push(value);
  }
  const read = await cli.text(['consume', 'orders', ...config]);
  assert.deepEqual(read.trimEnd().split('\n').sort(), written.sort());
  const [topic] = (await cli.json(['topics', 'describe', 'orders', ...config])) as {
    readonly partitions: readonly { readonly leader: number; readonly isr: readonly number[] }[];
  }[];
  const states = topic?.partitions.map(({ leader, isr }) => `leader ${leader}, ISR of ${isr.length}`);
  assert.deepEqual(states?.sort(), ['leader 1, ISR of 3', 'leader 2, ISR of 3', 'leader 3, ISR of 3']);
  await cli.text(['topics', 'create', 'later', ...config]);
  assert.ok(kdc.loginCount(BROKER_PRINCIPAL) >= 3 * cluster.nodes.length);
});

test('a broker logs that the KDC is down, and joins the cluster once it is back', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    nodes: [
      { id: 1, roles: 'controller', program: ODRADEK_NODE },
      { id: 2, roles: 'broker', program: ODRADEK_NODE },
    ],
    settings: kdc.nodeSettings(),
  });
  await cluster.format();
  await kdc.stop();
  await cluster.node(1).process.start();
  const broker = cluster.node(2).process;
  const restoreKdc = async (): Promise<void> => {
    const isLogged = (): boolean => broker.lines.some((line) => line.includes('Cannot contact any KDC'));
    await eventually('the broker logs the cause', isLogged, WAIT);
    await kdc.start();
  };
  await Promise.all([broker.start(), restoreKdc()]);
  await new Cli(broker.bootstrap).text([
    'topics',
    'create',
    'a',
    '--command-config',
    kdc.clientConfig('anna'),
  ]);
});

test('a mirror copies from a Kerberos source, and a silent KDC stalls nothing else', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const { process: source } = await prepareNode(t, kdc.nodeSettings());
  const { process: destination } = await prepareNode(t, {
    ...kdc.nodeSettings(),
    'listener.name.plaintext.sasl.enabled.mechanisms': 'GSSAPI,PLAIN',
    'listener.name.plaintext.plain.sasl.jaas.config': PLAIN_USERS,
  });
  await Promise.all([source.start(), destination.start()]);
  await kdc.kinit('anna');
  const anna = saslOptions('sasl.mechanism=GSSAPI');
  const ben = saslOptions('sasl.mechanism=PLAIN', 'sasl.username=ben', 'sasl.password=secret');
  const [sourceCli, cli] = [new Cli(source.bootstrap), new Cli(destination.bootstrap)];
  await sourceCli.text(['topics', 'create', 'orders', ...anna]);
  await sourceCli.text(['produce', 'orders', ...anna], { input: 'one\n' });
  const from = ['--source', source.bootstrap, '--source-config', kdc.clientConfig('anna')];
  await cli.text(['mirror', 'check', ...from, ...ben]);
  await cli.text(['mirror', 'create', 'prod', ...from, ...ben]);
  await cli.text(['mirror', 'status', 'prod', '--wait', ...ben]);
  assert.equal(await cli.text(['consume', 'orders', ...ben]), 'one\n');

  await destination.stop();
  kdc.freeze();
  await destination.start();
  await cli.text(['topics', 'create', 'local', ...ben]);
  await cli.text(['produce', 'local', ...ben], { input: 'two\n' });
  // The service ticket is in the client's cache.
  assert.equal(await cli.text(['consume', 'local', '--timeout', '5s', ...anna]), 'two\n');
  assert.deepEqual(await destination.stop(5000), { code: 0, signal: null });
});

test('the schema registry stores schemas with Kerberos, and signs users in on another listener', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const registryPort = await freePort();
  const node = await prepareNode(t, {
    ...kdc.nodeSettings(),
    'listener.security.protocol.map': ['PLAINTEXT', 'CONTROLLER', 'APPS', 'USERS']
      .map((name) => `${name}:SASL_PLAINTEXT`)
      .join(),
    'listener.name.apps.gssapi.sasl.jaas.config': kdc.jaas(BROKER_PRINCIPAL),
    'listener.name.users.sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.users.plain.sasl.jaas.config': PLAIN_USERS,
    'odradek.schema.registry.enable': 'true',
    'odradek.schema.registry.host': '127.0.0.1',
    'odradek.schema.registry.port': String(registryPort),
  });
  const added = `APPS://127.0.0.1:${await freePort()},USERS://127.0.0.1:${await freePort()}`;
  node.amend({ listeners: `${node.setting('listeners')},${added}` });
  await node.process.start();
  const url = `http://127.0.0.1:${registryPort}/subjects`;
  const headers = { authorization: `Basic ${btoa('ben:secret')}`, 'content-type': 'application/json' };
  const isReady = async (): Promise<boolean> =>
    (await fetch(url, { headers }).catch(() => null))?.ok === true;
  await eventually('the registry is ready', isReady, WAIT);
  const body = JSON.stringify({ schema: '"string"' });
  const response = await fetch(`${url}/orders-value/versions`, { method: 'POST', headers, body });
  assert.match(await response.text(), /"id":1\b/);
});

test('a cluster on SASL_SSL authenticates its nodes and clients', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const { key, certificate } = certificateFor('broker');
  const caFile = kdc.write('ca.pem', testCa.certificate);
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    nodes: [
      { id: 1, roles: 'controller', program: ODRADEK_NODE },
      { id: 2, roles: 'broker', program: ODRADEK_NODE },
    ],
    settings: {
      ...kdc.nodeSettings(),
      'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': kdc.write('broker.pem', `${key}\n${certificate}`),
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': caFile,
    },
  });
  await cluster.format();
  const broker = cluster.node(2).process;
  // `start` probes the port without TLS.
  cluster.node(1).process.launch();
  broker.launch();
  await eventually('the broker is ready', () => broker.lines.some(isEvent('node.ready')), WAIT);
  const cli = new Cli(broker.bootstrap);
  const anna = ['--command-config', kdc.clientConfig('anna'), '-X', `ssl.ca.location=${caFile}`];
  await cli.text(['topics', 'create', 'orders', ...anna]);
});
