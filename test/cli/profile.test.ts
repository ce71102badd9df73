// Tests profiles and the precedence of the flag, the environment variable and the profile. Commands get
// --bootstrap-server only where a test passes it explicitly.
import assert from 'node:assert/strict';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';

/**
 * Creates an isolated user config directory. `call` returns the exit code, stdout and stderr as one string.
 */
function createUser(t: TestContext) {
  const directory = temporaryDirectory('profile');
  t.after(() => directory.remove());
  const call = async (args: readonly string[], variables: Readonly<Record<string, string>> = {}) => {
    const { code, stdout, stderr } = await run(process.execPath, [ODRADEK_PROGRAM, ...args], {
      timeoutMs: 60_000,
      expectCodes: 'any',
      env: { XDG_CONFIG_HOME: directory.path, ODRADEK_BOOTSTRAP_SERVERS: undefined, ...variables },
    });
    return `${code} ${stdout}${stderr}`;
  };
  return { call, directory: directory.path };
}

test('creates, lists, selects, shows and deletes profiles', async (t) => {
  const { call, directory } = createUser(t);
  assert.equal(
    await call(['profile', 'list']),
    '0 No profiles found. Create one with "odradek profile create".\n',
  );
  assert.equal(
    await call(['profile', 'create', 'test', '-b', 'a:1,b']),
    '0 Created profile test and set it as the current profile.\n',
  );
  const passphrase = 'sasl.oauthbearer.assertion.private.key.passphrase';
  const secret = ['-c', 'ssl.truststore.password=swordfish', '-c', `${passphrase}=swordfish`];
  assert.match(
    await call(['profile', 'create', 'prod', '-b', 'c:2', '-c', 'security.protocol=SASL_SSL', ...secret]),
    /^0 Created profile prod and set it as the current profile\.\nodradek: profile prod: .*sasl\.mechanism is GSSAPI/,
  );
  assert.equal(
    await call(['profile', 'list']),
    '0   PROFILE  ADDRESS\n* prod     c:2\n  test     a:1,b:9092\n',
  );
  const path = join(directory, 'odradek', 'profiles', 'prod.properties');
  assert.equal(
    await call(['profile', 'show']),
    `0 # ${path}\nsecurity.protocol=SASL_SSL\nssl.truststore.password=(hidden)\n${passphrase}=(hidden)\nbootstrap.servers=c:2\n`,
  );
  assert.equal(statSync(path).mode & 0o777, 0o600);
  assert.equal(statSync(join(directory, 'odradek')).mode & 0o777, 0o700);
  assert.equal(await call(['profile', 'use', 'test']), '0 Switched to profile test.\n');
  assert.equal(await call(['profile', 'delete', 'test']), '0 Deleted profile test.\n');
  assert.match(
    await call(['profile', 'show']),
    /^2 odradek: no current profile is set; specify a profile name\n$/,
  );
  assert.match(
    await call(['profile', 'use', 'prd']),
    /^2 odradek: profile prd does not exist \(did you mean prod\?\)\n$/,
  );
  assert.match(
    await call(['profile', 'create', 'prod', '-b', 'd']),
    /^2 .*profile prod already exists; use --force/,
  );
  assert.match(
    await call(['profile', 'create', '../prod', '-b', 'd']),
    /^2 .*invalid profile name "\.\.\/prod"/,
  );
  assert.match(await call(['profile', 'create', 'empty']), /^2 .*no bootstrap servers specified/);
  assert.deepEqual(readdirSync(join(directory, 'odradek', 'profiles')), ['prod.properties']);
});

test('the flag overrides --profile, which overrides the environment, which overrides the current profile', async (t) => {
  const target = await startTarget(t);
  const { call } = createUser(t);
  const { bootstrap } = target.process;
  const unreachable = `127.0.0.1:${await freePort()}`;
  const list = ['topics', 'list'];
  const noTopics = '0 No topics found.\n';
  const envWith = (address: string) => ({ ODRADEK_BOOTSTRAP_SERVERS: address });

  await call(['profile', 'create', 'here', '-b', bootstrap]);
  assert.equal(await call(list), noTopics);
  assert.match(
    await call(list, envWith(unreachable)),
    /^1 .*\(address taken from ODRADEK_BOOTSTRAP_SERVERS\)/,
  );
  assert.equal(await call([...list, '-b', bootstrap], envWith(unreachable)), noTopics);
  assert.equal(await call([...list, '--profile', 'here'], envWith(unreachable)), noTopics);

  await call(['profile', 'create', 'gone', '-b', unreachable]);
  assert.match(await call(list), /^1 odradek: cannot connect to .* \(address taken from profile gone\)/);
  assert.equal(await call(list, envWith(bootstrap)), noTopics);
  assert.equal(await call([...list, '--profile', 'here']), noTopics);
  assert.equal(await call([...list, '-b', bootstrap]), noTopics);
});

test("the current profile's security settings apply only to its own bootstrap servers", async (t) => {
  const target = await startTarget(t);
  const { call, directory } = createUser(t);
  const { bootstrap } = target.process;
  await call(['profile', 'create', 'secure', '-b', bootstrap, '-c', 'security.protocol=SSL']);
  const list = ['topics', 'list'];
  const handshakeError =
    /^1 odradek: cannot connect to .* during the TLS handshake; is this a PLAINTEXT listener\?/;
  assert.match(await call(list), handshakeError);
  assert.match(await call([...list, '--profile', 'secure', '-b', bootstrap]), handshakeError);
  assert.match(await call([...list, '-b', bootstrap]), /^0 /);
  const path = join(directory, 'client.properties');
  writeFileSync(path, `bootstrap.servers=${bootstrap}\nsecurity.protocol=PLAINTEXT\nclient.id=x\n`);
  assert.match(await call([...list, '--command-config', path]), /^0 /);
  writeFileSync(path, 'security.protocol=SSL\n');
  assert.match(await call([...list, '--command-config', path, '-b', bootstrap]), handshakeError);
  assert.match(
    await call([...list, '--command-config', `${path}.txt`]),
    /^1 odradek: Cannot read .*--command-config/,
  );
});
