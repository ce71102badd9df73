import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { Cli } from '../harness/clients/cli.ts';
import { freePort } from '../harness/temporary.ts';

const AUTHORIZER_SETTINGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

test('odradek acls', async (t) => {
  await using broker = await Broker.start({ settings: AUTHORIZER_SETTINGS });
  const cli = new Cli(broker.bootstrapServers);
  const listAcls = async (...filter: string[]) =>
    ((await cli.json(['acls', 'list', ...filter])) as Record<string, string>[])
      .map(({ permission, principal, host }) => `${permission} ${principal} ${host}`)
      .sort();
  const add = ['acls', 'add', 'topic', 'orders', '-o', 'read'];

  await t.test('--user and --host can be repeated', async () => {
    await cli.text([...add, '--user', 'a', '--user', 'b', '--deny']);
    await cli.text([...add, '--user', 'a', '--host', '127.0.0.1', '--host', '::1', '--allow']);
    assert.deepEqual(await listAcls('--user', 'a', '--user', 'b', '--deny'), [
      'deny User:a *',
      'deny User:b *',
    ]);
    assert.deepEqual(await listAcls('--allow'), ['allow User:a 127.0.0.1', 'allow User:a ::1']);
    assert.equal((await cli.failure([...add, '--user', 'a', '--allow', '--deny'])).code, 2);
  });

  await t.test('warns about an ACL that can never match, and a dry run changes nothing', async () => {
    const { stdout, stderr } = await cli.call([
      ...add,
      'app-*',
      '-u',
      'user:c',
      '--host',
      'localhost',
      '--dry-run',
    ]);
    assert.match(stderr, /host localhost never matches/);
    assert.match(stderr, /principal user:c never matches/);
    assert.match(stderr, /"\*" in app-\* is not a wildcard/);
    assert.match(stdout, /Would add 2 ACLs/);
    assert.match(await cli.text(['acls', 'remove', 'topic', '--dry-run']), /Would remove 4 ACLs/);
    assert.equal((await listAcls()).length, 4);
  });

  await t.test(
    'remove warns when it removes a DENY ACL, and with --allow it removes only ALLOW ACLs',
    async () => {
      assert.equal((await cli.call(['acls', 'remove', 'topic', '-u', 'a', '--allow', '--yes'])).stderr, '');
      const { stderr } = await cli.call(['acls', 'remove', 'topic', '-u', 'a', '--yes']);
      assert.match(
        stderr,
        /^Warning: removing DENY read on topic orders for User:a from \* may grant access/,
      );
      assert.deepEqual(await listAcls(), ['deny User:b *']);
    },
  );

  await t.test('a single-valued option rejects two different values, except for --timeout', async () => {
    const { code, stderr } = await cli.failure(['topics', 'create', 'x', '-p', '1', '-p', '2']);
    assert.match(stderr, /--partitions.* takes a single value and is already set to '1'/);
    assert.equal(code, 2);
    await cli.text(['topics', 'create', 'x', '-p', '2', '-p', '2', '--timeout', '1ms', '--timeout', '30s']);
  });
});

test('a password file may have a byte order mark, UTF-16 and Windows line endings', async () => {
  const [plaintextPort, saslPort] = [await freePort(), await freePort()];
  const scram = 'org.apache.kafka.common.security.scram.ScramLoginModule required';
  await using broker = await Broker.start({
    settings: {
      listeners: `PLAINTEXT://127.0.0.1:${plaintextPort},SASL_PLAINTEXT://127.0.0.1:${saslPort}`,
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
      'listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config': `${scram};`,
    },
  });
  const [passwordFile, clientFile] = ['password', 'client'].map((name) =>
    join(broker.dataDirectory, name),
  ) as [string, string];
  for (const encoding of ['utf8', 'utf16le'] as const) {
    writeFileSync(passwordFile, '\ufeffs3cret\r\n', encoding);
    await new Cli(`127.0.0.1:${plaintextPort}`).text([
      'users',
      'add',
      encoding,
      '--password-file',
      passwordFile,
    ]);
    writeFileSync(
      clientFile,
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=${scram} username="${encoding}" password="s3cret";\n`,
    );
    assert.deepEqual(
      await new Cli(`127.0.0.1:${saslPort}`).json(['topics', 'list', '--command-config', clientFile]),
      [],
    );
  }
});

test('consume --group fails on an unauthorized topic instead of finding no records', async () => {
  const settings = {
    ...AUTHORIZER_SETTINGS,
    'super.users': 'User:admin',
    'allow.everyone.if.no.acl.found': true,
  };
  await using broker = await Broker.start({ settings, topics: ['secret'] });
  const cli = new Cli(broker.bootstrapServers);
  await cli.text(['acls', 'add', 'topic', 'secret', '-o', 'read', '--user', 'other']);
  const { code, stderr } = await cli.failure(['consume', 'secret', '--group', 'g']);
  assert.match(`${code} ${stderr}`, /^1 .*topic secret: TOPIC_AUTHORIZATION_FAILED/);
});
