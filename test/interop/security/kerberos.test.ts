// Authenticates real clients to one node with tickets from MIT's KDC.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { nodeKerberos } from '../../../src/io/node/kerberos/node-kerberos.ts';
import { ApiKey } from '../../../src/protocol/api-keys.ts';
import type { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { frame, RawConnection, request } from '../../harness/clients/raw-connection.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { run } from '../../harness/run.ts';
import { BROKER_PRINCIPAL, Kdc, KRB5_MODULE } from '../../harness/security/kdc.ts';
import { eventually } from '../../harness/wait.ts';
import { prepareNode, saslOptions, WAIT } from './kerberos-node.ts';

const LIST = ['topics', 'list'];
const NO_LAYER = Buffer.from([1, 0, 0, 0]);

test('a Kerberos listener', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const { process: broker } = await prepareNode(t, {
    ...kdc.nodeSettings(),
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:kafka;User:ANNA',
    'sasl.kerberos.principal.to.local.rules': 'RULE:[1:$1@$0](.*@TEST)s/@.*///U,RULE:[2:$1](kafka)',
  });
  await broker.start();
  await kdc.kinit('anna');
  await testClients(t, kdc, broker);
  await testRawTokens(t, broker);
  await testRejections(t, kdc, broker);
});

async function testClients(t: TestContext, kdc: Kdc, { bootstrap, port }: BrokerProcess): Promise<void> {
  const cli = new Cli(bootstrap);
  await t.test("accepts the CLI with librdkafka's keytab properties", async () => {
    const keytab = saslOptions(`sasl.kerberos.keytab=${kdc.keytab('anna')}`, 'sasl.kerberos.principal=anna');
    await cli.text(['topics', 'create', 'orders', ...keytab], { env: { KRB5CCNAME: kdc.path('missing') } });
  });

  await t.test('accepts the CLI with the default ticket cache', async () => {
    assert.match(await cli.text([...LIST, ...saslOptions('sasl.mechanism=GSSAPI')]), /orders/);
  });

  await t.test('accepts the CLI with krb5.conf and a JAAS file from Windows in KAFKA_OPTS', async () => {
    const jaas = `\ufeff// Clients\nKafkaClient {\n\t${KRB5_MODULE} /* from kinit */\n\tuseTicketCache="TRUE"
      ticketCache="FILE:${kdc.path('default.cache')}" // anna\n\tserviceName=kafka;\n};\n`;
    const file = kdc.write('jaas.conf', jaas.replaceAll('\n', '\r\n'));
    const env = {
      KRB5_CONFIG: kdc.write('broken.conf', '[libdefaults'),
      KRB5CCNAME: kdc.path('missing'),
      KAFKA_OPTS: `-Djava.security.auth.login.config=${file} -Djava.security.krb5.conf=${kdc.path('krb5.conf')}`,
    };
    assert.match(await cli.text([...LIST, ...saslOptions()], { env }), /orders/);
  });

  await t.test('accepts kcat', async (subtest) => {
    const kcat = toolOrSkip(subtest, 'kcat');
    if (kcat === null) return;
    const options = saslOptions('sasl.kerberos.min.time.before.relogin=0');
    const { stdout } = await run(kcat, ['-L', '-b', `localhost:${port}`, ...options], WAIT);
    assert.match(stdout, /topic "orders"/);
  });

  await t.test("accepts Kafka's Java client", async (subtest) => {
    const tools = await KafkaTools.orSkip(subtest);
    if (tools === null) return;
    const args = ['--bootstrap-server', bootstrap, '--command-config', kdc.clientConfig('anna'), '--list'];
    assert.equal((await tools.run('org.apache.kafka.tools.TopicCommand', args, WAIT)).stdout, 'orders\n');
  });
}

async function testRawTokens(t: TestContext, broker: BrokerProcess): Promise<void> {
  const initiate = nodeKerberos.cacheInitiator({ principal: null, path: null });
  const connect = async (firstFrame: Buffer): Promise<RawConnection> => {
    const connection = await RawConnection.open(broker.port);
    t.after(() => connection.close());
    connection.writeFrame(firstFrame);
    return connection;
  };
  const first = await initiate('kafka', 'localhost');

  await t.test('accepts raw tokens without SaslHandshake, and ignores the authorization ID', async () => {
    const connection = await connect(first.token);
    assert.deepEqual(await first.unwrap(await connection.readFrame(WAIT.timeoutMs)), NO_LAYER);
    connection.writeFrame(await first.wrap(Buffer.concat([NO_LAYER, Buffer.from('ben@TEST')])));
    connection.writeFrame(request(ApiKey.METADATA, 1, 1, Buffer.alloc(4, 0xff)));
    assert.match((await connection.readFrame(WAIT.timeoutMs)).toString(), /orders/);
  });

  await t.test('disconnects on a repeated token, without an error that would stop the client', async () => {
    const connection = await connect(request(ApiKey.SASL_HANDSHAKE, 1, 1, Buffer.from('\0\x06GSSAPI')));
    await connection.readFrame(WAIT.timeoutMs);
    connection.writeFrame(request(ApiKey.SASL_AUTHENTICATE, 0, 2, frame(first.token)));
    await assert.rejects(connection.readFrame(WAIT.timeoutMs), /connection ended/);
    await loggedFailure(broker, /is a replay/);
  });

  await t.test('rejects a reply that is empty, unsigned, echoed or selects encryption', async () => {
    for (const kind of ['empty', 'unsigned', 'echoed', 'encrypting'] as const) {
      const context = await initiate('kafka', 'localhost');
      const connection = await connect(context.token);
      const replies = {
        empty: Buffer.alloc(0),
        unsigned: NO_LAYER,
        echoed: await connection.readFrame(WAIT.timeoutMs),
        encrypting: await context.wrap(Buffer.from([4, 0, 16, 0])),
      };
      connection.writeFrame(replies[kind]);
      assert.ok(await connection.waitForClose(5000), kind);
    }
  });
}

async function testRejections(t: TestContext, kdc: Kdc, broker: BrokerProcess): Promise<void> {
  const listAs = (principal: string) =>
    new Cli(broker.bootstrap).call([...LIST, '--command-config', kdc.clientConfig(principal)]);

  await t.test('applies ACLs to the mapped name, and rejects a principal that no rule maps', async () => {
    for (const principal of ['ben', 'anna/admin']) await kdc.addPrincipal(principal);
    const { code, stdout } = await listAs('ben');
    assert.deepEqual([code, stdout.includes('orders')], [0, false]);
    assert.match((await listAs('anna/admin')).stderr, /local\.rules does not map anna\/admin@TEST/);
  });

  await t.test('names its outdated keytab, and uses a new key without a restart', async () => {
    await kdc.rotateKey(BROKER_PRINCIPAL, kdc.path('other.keytab'));
    assert.match((await listAs('anna')).stderr, /the broker's keytab has no key that matches/);
    await kdc.rotateKey(BROKER_PRINCIPAL);
    assert.match((await listAs('anna')).stdout, /orders/);
  });
}

async function loggedFailure(broker: BrokerProcess, reason: RegExp): Promise<void> {
  const isLogged = (): boolean =>
    broker.lines.filter(isEvent('sasl.authentication_failed')).some((line) => reason.test(line));
  await eventually(`the broker logs ${reason}`, isLogged, WAIT);
}
