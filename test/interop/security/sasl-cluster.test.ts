// Forms a three-node cluster with SASL on every listener, including inter-broker and controller connections.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { ErrorCode } from '../../../src/base/errors.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { defineCall } from '../../../src/client/apis.ts';
import {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../../src/protocol/messages/create-delegation-token.ts';
import { nodeSecurityPorts } from '../../../src/io/node/security-ports.ts';
import { saslClientFromProperties } from '../../../src/security/sasl/client-from-properties.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { findTool } from '../../harness/environment.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const TIMEOUT_MS = 40_000;
/** A short record and one larger than the maximum request size before authentication. */
const LINES = `one\n${'x'.repeat(900_000)}\n`;
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required';
const CLUSTER_ID = 'ZTKbdLGDQw2YIxJ8EqLr2g';

/** Requests a delegation token from one node with the built-in client. */
async function createToken(bootstrap: string, mechanism: string, jaas: string) {
  const properties = new Map([
    ['sasl.mechanism', mechanism],
    ['sasl.jaas.config', jaas],
  ]);
  const security = { tls: null, createSaslClient: saslClientFromProperties(nodeSecurityPorts, properties) };
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [bootstrap], security, timeoutMs: 5000 });
  const request = {
    ownerPrincipalType: null,
    ownerPrincipalName: null,
    renewers: [],
    maxLifetimeMs: -1,
  };
  try {
    const call = defineCall(CreateDelegationTokenRequest, CreateDelegationTokenResponse);
    const response = await admin.request(call, () => request);
    return { ...response, hmac: Buffer.from(response.hmac) };
  } finally {
    admin.close();
    await close();
  }
}

/** Formats three nodes with an initial SCRAM user. */
async function prepareNodes(t: TestContext): Promise<BrokerProcess[]> {
  const ports = await reservePorts(6);
  const directory = temporaryDirectory('sasl-cluster');
  t.after(directory.remove);
  const voters = [1, 2, 3].map((id) => `${id}@127.0.0.1:${ports[id + 2]}`).join(',');
  return await Promise.all(
    [1, 2, 3].map(async (id) => {
      const config = join(directory.path, `server-${id}.properties`);
      writeFileSync(
        config,
        `process.roles=broker,controller
node.id=${id}
log.dirs=${join(directory.path, String(id))}
controller.quorum.voters=${voters}
controller.listener.names=CONTROLLER
listeners=CLIENTS://127.0.0.1:${ports[id - 1]},CONTROLLER://127.0.0.1:${ports[id + 2]}
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
inter.broker.listener.name=CLIENTS
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
sasl.mechanism.controller.protocol=PLAIN
listener.name.clients.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
listener.name.controller.sasl.enabled.mechanisms=PLAIN
listener.name.clients.scram-sha-512.sasl.jaas.config=${SCRAM} username="node" password="node-secret";
listener.name.clients.plain.sasl.jaas.config=${PLAIN} user_anna="anna-secret";
listener.name.controller.plain.sasl.jaas.config=${PLAIN} username="quorum" password="q-secret" user_quorum="q-secret";
offsets.topic.replication.factor=3
delegation.token.secret.key=token-key
default.replication.factor=3
min.insync.replicas=3
`,
      );
      const scram = 'SCRAM-SHA-512=[name=node,password=node-secret]';
      const format = ['format', '-c', config, '-t', CLUSTER_ID, '--add-scram', scram];
      await run(process.execPath, [ODRADEK_PROGRAM, ...format], { timeoutMs: TIMEOUT_MS });
      const args = [ODRADEK_PROGRAM, 'start', '--config', config];
      const port = ports[id - 1] ?? 0;
      const node = new BrokerProcess({
        name: `node ${id}`,
        command: process.execPath,
        args,
        port,
        startTimeoutMs: TIMEOUT_MS,
      });
      t.after(() => node.dispose());
      return node;
    }),
  );
}

test('nodes authenticate to controllers with PLAIN and to brokers with SCRAM', async (t) => {
  const nodes = await prepareNodes(t);
  await Promise.all(nodes.map((node) => node.start()));

  const saslOptions = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN', 'sasl.username=anna'];
  const options = [...saslOptions, 'sasl.password=anna-secret'].flatMap((option) => ['-X', option]);
  const kcat = (args: readonly string[], input = '') =>
    run(
      findTool('kcat') ?? 'kcat',
      ['-b', nodes.map(({ bootstrap }) => bootstrap).join(), ...options, ...args],
      { input, timeoutMs: TIMEOUT_MS, expectCodes: 'any' },
    );
  await eventually(
    'all three brokers are registered',
    async () => / 3 brokers:/.test((await kcat(['-L', '-m', '5'])).stdout),
    { timeoutMs: TIMEOUT_MS, intervalMs: 100 },
  );
  await kcat(['-P', '-t', 'orders', '-X', 'acks=all'], LINES);
  const read = await kcat(['-C', '-t', 'orders', '-e', '-q']);
  assert.equal(read.stdout, LINES, read.stderr);

  // A token from one node must authenticate on the next. There, the request for another token is rejected,
  // because a client that authenticated with a token may not create tokens.
  const anna = `${PLAIN} username="anna" password="anna-secret";`;
  for (const [i, { bootstrap }] of nodes.entries()) {
    const token = await createToken(bootstrap, 'PLAIN', anna);
    assert.deepEqual([token.errorCode, token.principalName], [ErrorCode.NONE, 'anna']);
    const jaasConfig = `${SCRAM} username="${token.tokenId}" password="${token.hmac.toString('base64')}" tokenauth=true;`;
    const other = nodes[(i + 1) % nodes.length]?.bootstrap ?? '';
    const second = await eventually(
      'the token has propagated to the other node',
      async () => await createToken(other, 'SCRAM-SHA-512', jaasConfig).catch(() => null),
      { timeoutMs: TIMEOUT_MS, intervalMs: 100 },
    );
    assert.equal(second?.errorCode, ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
  }
  const log = nodes.flatMap(({ lines }) => lines).join('\n');
  assert.doesNotMatch(log, /secret|token-key/);
});
