// Checks the errors for broken Kerberos setups, and the behavior while the KDC is unavailable.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, renameSync } from 'node:fs';
import process from 'node:process';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { Admin } from '../../../src/client/admin/admin.ts';
import { GssapiClient } from '../../../src/security/sasl/kerberos/gssapi-client.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { nodeKerberos } from '../../../src/io/node/kerberos/node-kerberos.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { BROKER_PRINCIPAL, Kdc } from '../../harness/security/kdc.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';
import { prepareNode, saslOptions, WAIT } from './kerberos-node.ts';

const LIST = ['topics', 'list'];
const MAY_FAIL = { ...WAIT, expectCodes: 'any' } as const;
const RENEWAL = { windowFactor: 0.8, jitter: 0, minIntervalMs: 0 };

test('startup and --check name an unusable library or keytab', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const node = await prepareNode(t, kdc.nodeSettings());
  const valid = kdc.keytab(BROKER_PRINCIPAL);
  kdc.write('libgssapi_krb5.so.2', '');
  const cases: readonly (readonly [string, Record<string, string>, RegExp])[] = [
    [valid, { LD_LIBRARY_PATH: kdc.path('') }, /libgssapi_krb5\.so\.2.*install libgssapi-krb5-2/],
    [valid, { ODRADEK_ADDON: 'off' }, /Kerberos requires the native addon/],
    [valid, { KRB5_CONFIG: kdc.write('broken.conf', '[realms') }, /format of Kerberos configuration file/],
    [valid, { KRB5RCACHEDIR: kdc.path('missing') }, /replay cache directory .*missing is not writable/],
    [kdc.path('missing'), {}, /cannot read keytab .*missing: ENOENT/],
    [kdc.path(''), {}, /cannot read keytab .*not a regular file/],
    [kdc.path('krb5.conf'), {}, /cannot use keytab .*krb5\.conf: Unsupported key table format/],
    [kdc.keytab('anna'), {}, /anna\.keytab: No key table entry found for kafka\/localhost@TEST/],
  ];
  for (const [keytab, env, message] of cases) {
    node.configure({
      'listener.name.controller.gssapi.sasl.jaas.config': kdc.jaas(BROKER_PRINCIPAL, keytab),
    });
    for (const flags of [['--check'], []]) {
      const args = [ODRADEK_PROGRAM, 'start', '--config', node.propertiesFile, ...flags];
      const { code, stderr } = await run(process.execPath, args, { ...MAY_FAIL, env });
      assert.match(stderr, message);
      assert.equal(code, 2);
    }
  }
});

test('--check rejects a console that no user could sign in to', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const node = await prepareNode(t, { ...kdc.nodeSettings(), 'odradek.console.enable': 'true' });
  const args = [ODRADEK_PROGRAM, 'start', '--config', node.propertiesFile, '--check'];
  await assert.rejects(run(process.execPath, args, WAIT), /cannot sign in with SASL mechanism GSSAPI/);
  node.amend({ 'sasl.enabled.mechanisms': 'GSSAPI,SCRAM-SHA-512' });
  await run(process.execPath, args, WAIT);
});

test('the CLI names the cause of a failed authentication', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  const faketime = toolOrSkip(t, 'faketime');
  if (kdc === null || faketime === null) return;
  const { process: broker } = await prepareNode(t, kdc.nodeSettings());
  await broker.start();
  const cli = new Cli(`localhost:${broker.port}`);
  const withKeytab = [...LIST, '--command-config', kdc.clientConfig('anna')];
  const withCache = [...LIST, ...saslOptions('sasl.mechanism=GSSAPI')];
  const errorOf = async (args: readonly string[]): Promise<string> => (await cli.failure(args)).stderr;

  assert.match(await errorOf(withCache), /No Kerberos credentials available.*run kinit/);
  const withBoth = kdc.jaas('anna', kdc.path('missing')).replace(';', ' useTicketCache=true;');
  assert.match(
    await errorOf([...withCache, '-X', `sasl.jaas.config=${withBoth}`]),
    /run kinit.*cannot read keytab .*missing/,
  );
  assert.match(
    await errorOf([...withKeytab, '-X', 'sasl.kerberos.service.name=other']),
    /other\/localhost@TEST not found in Kerberos database/,
  );

  const { stdout: preload } = await run(faketime, ['-f', '+0', 'printenv', 'LD_PRELOAD'], WAIT);
  // A client that adopts the KDC's time gets a ticket, and leaves it to the broker to detect the skew.
  const timeSync = kdc.write('sync.conf', '[libdefaults]\nkdc_timesync = 1\n');
  const env = { KRB5_CONFIG: `${timeSync}:${kdc.path('krb5.conf')}` };
  for (const offset of ['+1h', '-1h']) {
    await kdc.stop();
    await kdc.start({ LD_PRELOAD: preload.trim(), FAKETIME: offset });
    assert.match(await errorOf(withKeytab), /cannot log in as anna@TEST.*clock skew/);
    assert.match((await cli.call(withKeytab, { env })).stderr, /Authentication failed due to clock skew/);
  }
  await kdc.rotateKey('anna', kdc.path('other.keytab'));
  assert.match(await errorOf(withKeytab), /anna\.keytab: .*the keytab may be wrong or outdated/);
  kdc.freeze();
  const frozen = await cli.call([...withKeytab, '--timeout', '2s']);
  assert.match(frozen.stderr, /check the KDC/);
  assert.ok(frozen.elapsedMs < 10_000, 'the exit must not wait for the KDC');
  await kdc.stop();
  assert.match(await errorOf(withKeytab), /Cannot contact any KDC for realm 'TEST'\n/);
});

test('concurrent connections share a login, which is renewed without waiting for the KDC', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const keytab = { principal: 'anna', path: kdc.keytab('anna') };
  const initiate = (policy = {}, host = 'localhost') =>
    nodeKerberos.keytabInitiator(keytab, { ...RENEWAL, windowFactor: 0, ...policy })('kafka', host);
  // The library's threads do not keep the process alive.
  const keepAlive = setTimeout(() => undefined, WAIT.timeoutMs);
  t.after(() => clearTimeout(keepAlive));
  const rarely = { minIntervalMs: 3_600_000 };
  await Promise.all(Array.from({ length: 50 }, () => initiate(rarely)));
  await initiate(rarely);
  assert.equal(kdc.loginCount('anna'), 1);

  kdc.freeze();
  const uncached = assert.rejects(initiate({}, 'uncached'), { code: 'transient' });
  assert.equal(await Promise.race([uncached, initiate().then(() => 'cached')]), 'cached');
  await kdc.stop();
  await uncached;
  await kdc.start();
  await eventually('the login is renewed', () => initiate().then(() => kdc.loginCount('anna') > 0), WAIT);
});

test('an acceptor rejects truncated tokens and tickets for another key in its keytab', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const path = kdc.keytab(BROKER_PRINCIPAL);
  await kdc.addPrincipal('http/localhost');
  await kdc.rotateKey('http/localhost', path);
  const accept = nodeKerberos.acceptor({ principal: BROKER_PRINCIPAL, path });
  const initiate = nodeKerberos.keytabInitiator({ principal: 'anna', path: kdc.keytab('anna') }, RENEWAL);
  await assert.rejects(accept((await initiate('http', 'localhost')).token), { code: 'wrong-key' });
  const { token } = await initiate('kafka', 'localhost');
  for (let length = 0; length < token.length; length += 7)
    await assert.rejects(accept(token.subarray(0, length)), { code: 'other' });

  const large = Buffer.alloc(512 << 10);
  const codes = Array.from({ length: 40 }, () => accept(large).catch(({ code }: { code: string }) => code));
  assert.deepEqual(new Set(await Promise.all(codes)), new Set(['other', 'transient']));
  assert.equal((await accept(token)).client, 'anna@TEST');
});

test('a client replaces a ticket that the service has rejected', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const node = await prepareNode(t, kdc.nodeSettings());
  await node.process.start();
  const initiate = nodeKerberos.keytabInitiator({ principal: 'anna', path: kdc.keytab('anna') }, RENEWAL);
  const { ports, close } = realPorts();
  t.after(close);
  const connect = async (): Promise<unknown> => {
    const security = { tls: null, createSaslClient: () => new GssapiClient(initiate, 'kafka') };
    const admin = new Admin(ports, { bootstrap: [`localhost:${node.process.port}`], security });
    return await admin.probe().finally(() => admin.close());
  };
  await connect();
  await kdc.rotateKey(BROKER_PRINCIPAL, kdc.path('new.keytab'));
  renameSync(kdc.path('new.keytab'), kdc.keytab(BROKER_PRINCIPAL));
  await assert.rejects(connect(), /keytab has no key that matches/);
  await retryUntilPasses(connect);
});

test('a full replay cache is not blamed on the credentials', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const path = kdc.keytab(BROKER_PRINCIPAL);
  const accept = nodeKerberos.acceptor({ principal: BROKER_PRINCIPAL, path });
  const initiate = nodeKerberos.keytabInitiator({ principal: 'anna', path: kdc.keytab('anna') }, RENEWAL);
  const keepAlive = setTimeout(() => undefined, WAIT.timeoutMs);
  t.after(() => {
    clearTimeout(keepAlive);
    delete process.env['KRB5RCACHENAME'];
  });
  for (const file of ['/dev/full', kdc.path('missing/cache')]) {
    process.env['KRB5RCACHENAME'] = `file2:${file}`;
    const { token } = await initiate('kafka', 'localhost');
    await assert.rejects(accept(token), { code: 'transient', message: /replay cache/ });
  }
});

test('a worker thread', async (t) => {
  const kdc = await Kdc.startOrSkip(t);
  if (kdc === null) return;
  const source = `
    const { parentPort, workerData: { url, keytab, renewal } } = require('node:worker_threads');
    import(url).then(({ nodeKerberos }) => {
      nodeKerberos.keytabInitiator(keytab, renewal)('kafka', 'localhost');
      setInterval(() => parentPort.postMessage('logging in'), 10);
    });`;
  const workerData = {
    url: import.meta.resolve('../../../src/io/node/kerberos/node-kerberos.ts'),
    keytab: { principal: 'anna', path: kdc.keytab('anna') },
    renewal: RENEWAL,
  };
  const terminateDuringLogin = async (env = process.env): Promise<void> => {
    const worker = new Worker(source, { eval: true, execArgv: [], workerData, env });
    await once(worker, 'message');
    await worker.terminate();
  };

  await t.test('rejects a krb5.conf that it cannot apply', async () => {
    const env = { ...process.env, KAFKA_OPTS: `-Djava.security.krb5.conf=${kdc.write('other.conf', '')}` };
    await assert.rejects(terminateDuringLogin(env), /start the process with KRB5_CONFIG=.*other\.conf/);
  });

  await t.test('can exit while its call waits for the KDC', async () => {
    kdc.freeze();
    await terminateDuringLogin();
    const threadCount = (): number => readdirSync('/proc/self/task').length;
    const whileWaiting = threadCount();
    await kdc.stop();
    await eventually("the call's thread exits", () => threadCount() < whileWaiting, WAIT);
  });
});
