import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Broker } from '../../../src/index.ts';
import { Cli } from '../../harness/clients/cli.ts';

test('odradek mirror checks, copies, verifies and fails over a cluster', async () => {
  await using source = await Broker.start();
  await using destination = await Broker.start();
  const cli = new Cli(destination.bootstrapServers);
  const mirror = async (code: number, line: string): Promise<string> => {
    const { stdout, stderr } = await cli.call(['mirror', ...line.split(' ')], { expectCodes: [code] });
    return stdout + stderr;
  };
  for (const topic of ['a.b', 'a-b']) await source.produce(topic, [{ value: 'one' }, { value: 'two' }]);
  await destination.createTopic('a-b');

  const from = `--source ${source.bootstrapServers}`;
  assert.match(await mirror(1, `check ${from}`), /^blocker \(topic-exists\): a-b exists/m);
  const create = `create m ${from} --topic a.b --topic ty.po --sync-interval 100ms`;
  await mirror(0, create);
  assert.match(
    await mirror(0, 'status m --wait'),
    /^m {2}mirroring, 1 topic$.*a\.b +1 +mirroring +0 .*Topic ty\.po is selected/ms,
  );
  assert.match(await mirror(1, 'delete m --yes'), /use --delete-topics/);
  assert.match(await mirror(2, 'failover m'), /LAST IN SYNC.*use --yes/s);
  assert.match(await mirror(0, 'failover m --yes'), /^Failed over 1 topic \(a\.b\)/m);
  assert.match(await mirror(1, create), /no longer copies its topics/);
  await destination.produce('a.b', { value: 'here' });
  await source.produce('a.b', { value: 'there' });
  assert.match(await mirror(0, 'verify m'), /offset 2: ONLY ON THE SOURCE.*\nNo differences in 2 /);
  await mirror(0, 'delete m --delete-topics --yes');
  assert.equal((await destination.records('a.b')).length, 3);
});
