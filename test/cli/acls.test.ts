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

  await t.test(
    'names that can never match are refused unless forced, and a dry run changes nothing',
    async () => {
      const unmatchable = ['acls', 'add', 'topic', 'orders,secret', '-o', 'read', '-u', 'c', '--deny'];
      const lines = [
        unmatchable,
        ['quotas', 'set', 'user=User:alice', 'producer_byte_rate=1'],
        ['users', 'add', 'alice '],
        ['kafka-acls', '--add', '--deny-principal', 'User:c', '--topic', 'orders,secret'],
      ];
      for (const line of lines) {
        const { code, stderr } = await cli.failure(line);
        assert.match(`${code} ${stderr}`, /^1 .*Nothing was changed; use --force/);
      }
      assert.match(await cli.text([...unmatchable, '--force', '--dry-run']), /Would add 1 ACL/);
      assert.match(await cli.text(['acls', 'remove', 'topic', '--dry-run']), /Would remove 2 ACLs/);
      assert.equal((await listAcls()).length, 4);
    },
  );

  await t.test('remove keeps a DENY unless --deny is set', async () => {
    const remove = ['acls', 'remove', 'topic', '-u', 'a', '--yes'];
    assert.match((await cli.call(remove)).stderr, /^Keeping 1 DENY ACL/);
    assert.deepEqual(await listAcls(), ['deny User:a *', 'deny User:b *']);
    await assert.rejects(cli.text(remove), /only DENY ACLs match/);
    await cli.text([...remove, '--allow']);
    await assert.rejects(cli.text([...remove, '--deny', '-o', 'all']), /omit --operation/);
    await cli.text([...remove, '--deny']);
    assert.deepEqual(await listAcls(), ['deny User:b *']);
  });

  await t.test('list includes the ACLs that apply through a wildcard, prefix or block', async () => {
    await cli.text([
      'acls',
      'add',
      'topic',
      'ord',
      '--prefixed',
      '-o',
      'all',
      '-u',
      '*',
      '--host',
      '10.0.0.0/8',
    ]);
    const filter = ['topic', 'orders', '-u', 'b', '-o', 'read', '--host', '10.1.2.3'];
    assert.deepEqual(await listAcls(...filter), ['allow User:* 10.0.0.0/8', 'deny User:b *']);
    assert.deepEqual(await listAcls('-u', 'b', '--exact'), ['deny User:b *']);
    // Allowing Read implies Describe, but denying it does not deny Describe.
    await cli.text('acls add group implied -o read -u c'.split(' '));
    await cli.text('acls add group implied -o read -u d --deny'.split(' '));
    assert.deepEqual(await listAcls('group', 'implied', '-o', 'describe'), ['allow User:c *']);
  });

  await t.test("a new password replaces those of all of the user's mechanisms", async () => {
    await cli.text(['users', 'add', 'anna', '--mechanism', 'SCRAM-SHA-256']);
    assert.partialDeepStrictEqual(await cli.json(['users', 'add', 'anna']), {
      mechanisms: ['SCRAM-SHA-256'],
    });
  });

  await t.test('a password with which nobody can log in is refused', async () => {
    const path = join(broker.dataDirectory, 'password');
    writeFileSync(path, 'bitnami\n');
    const { stderr } = await cli.failure(['users', 'add', 'bit', '--password-file', path]);
    assert.match(stderr, /Bitnami's image\. Choose another password/);
    assert.doesNotMatch(await cli.text(['users', 'list']), /bit/);
  });

  await t.test("a group ID's control characters are escaped, and stay exact in JSON", async () => {
    const groupId = 'g\x1b[2J\x9b\nforged';
    await cli.text(['topics', 'create', 'events']);
    await cli.text(['groups', 'reset-offsets', groupId, '--topic', 'events', '--to-earliest', '--execute']);
    const text = await cli.text(['groups', 'describe', groupId]);
    assert.ok(text.includes(String.raw`g\u001b[2J\u009b\nforged`), text);
    const json = await cli.text(['groups', 'describe', groupId, '--json']);
    assert.match(json, /^[\n -~]+$/);
    assert.partialDeepStrictEqual(JSON.parse(json), [{ groupId }]);
  });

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
