// Client property files, offset files and repeated options, as users write them.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { Producer } from '../../src/client/producer/producer.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';
import { Cli } from '../harness/clients/cli.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { run } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

test('files and repeated options', async (t) => {
  const { bootstrap } = (await startTarget(t)).process;
  const cli = new Cli(`PLAINTEXT://${bootstrap}`);
  const { path, remove } = temporaryDirectory('client-files');
  t.after(remove);
  const file = join(path, 'file');
  await cli.text(['topics', 'create', 't', '-p', '1']);

  await t.test('consumer properties apply unless an option conflicts with them', async () => {
    const { ports, close } = realPorts();
    const producer = new Producer(ports, { bootstrap: [bootstrap], transactionalId: 'x' });
    for (const value of ['paid', 'withdrawn']) {
      await producer.begin();
      await producer.send({ topic: 't', value });
      await (value === 'paid' ? producer.commit() : producer.abort());
    }
    producer.close();
    await close();
    writeFileSync(
      file,
      '\ufeffisolation.level = read_uncommitted \r\ngroup.id=g\r\nauto.offset.reset=smallest\r\nacks=1\r\n',
    );
    const consume = (...args: string[]) => cli.text(['consume', 't', '--command-config', file, ...args]);
    assert.equal(await consume(), 'paid\nwithdrawn\n');
    assert.equal(await consume('--isolation', 'read_committed'), 'paid\n');
    // Neither command has committed for the file's group.
    assert.equal(await consume('--group', 'g'), 'paid\nwithdrawn\n');
    assert.equal(await consume('--group', 'g'), '');
  });

  await t.test('a pipe supplies both the address and the options', async () => {
    const script = `"$0" "$1" consume t --command-config <(printf 'brokers=${bootstrap}\\nisolation.level=read_uncommitted')`;
    const args = ['-c', script, process.execPath, ...cli.arguments([])];
    assert.equal((await run('bash', args, { timeoutMs: 30_000 })).stdout, 'paid\nwithdrawn\n');
  });

  await t.test("an application's file neither takes its records nor fences it", async () => {
    const shared = 'group.id=app\nisolation.level=READ_COMMITTED\nauto.offset.reset=latest\n';
    writeFileSync(file, shared);
    const options = { timeoutMs: 30_000, env: { XDG_CONFIG_HOME: path, APPDATA: path } };
    const withProfile = (...args: string[]) =>
      run(process.execPath, [...cli.arguments([]).slice(0, 1), ...args], options);
    await withProfile('profile', 'create', 'app', '-b', bootstrap, '--from-file', file);
    assert.equal((await withProfile('consume', 't')).stdout, 'paid\n');
    writeFileSync(file, `${shared}enable.auto.commit=false\ntransactional.id=app\ncompression.codec=inherit`);
    for (const group of [[], ['--group', 'app']])
      assert.equal(await cli.text(['consume', 't', '--command-config', file, ...group]), 'paid\n');
    await cli.text(['produce', 't', '--command-config', file, '--file', file]);
    assert.doesNotMatch(await cli.text(['transactions', 'list']), /^app/m);
  });

  await t.test('an unknown topic in an offsets file is named', async () => {
    writeFileSync(file, 'none,0,1\n');
    const { stderr } = await cli.failure(['groups', 'reset-offsets', 'g', '--from-file', file]);
    assert.match(stderr, /topic none.*UNKNOWN_TOPIC_OR_PARTITION/);
  });

  await t.test("Kafka's script names the groups that it skips in an offsets file", async () => {
    writeFileSync(file, 'a,t,0,1\nb,t,0,0\n');
    const reset = (group: string) =>
      cli.call([
        'kafka-consumer-groups',
        '--reset-offsets',
        '--group',
        group,
        '--from-file',
        file,
        '--execute',
      ]);
    const { stdout, stderr } = await reset('a');
    assert.match(stdout, /^a +t +0 +1$/m);
    assert.match(stderr, /^Warning: Skipped the rows of other groups in .*: b$/m);
    const missing = await reset('c');
    assert.match(`${missing.code} ${missing.stderr}`, /^1 .*no offsets for group c, only for a, b/);
  });

  await t.test('the lag of an offset from a file excludes deleted records', async () => {
    writeFileSync(file, 't,0,0\n');
    await cli.text(['groups', 'reset-offsets', 'behind', '--from-file', file, '--execute']);
    const describe = () => cli.text(['groups', 'describe', 'behind', '--json']);
    assert.match(await describe(), /"lag": [1-9]/);
    await cli.text(['topics', 'trim', 't', '--all', '-y']);
    assert.match(await describe(), /"lag": 0/);
  });

  await t.test(
    'a consumer whose offset was deleted leaves its group, so that the advised reset works',
    async () => {
      await cli.text(['produce', 't'], { input: 'kept\n' });
      const { stderr } = await cli.failure(['consume', 't', '--group', 'behind']);
      const [, advice = ''] = /OFFSET_OUT_OF_RANGE.*run "odradek (.*)"/.exec(stderr) ?? [];
      await cli.text(advice.split(' '));
      assert.equal(await cli.text(['consume', 't', '--group', 'behind']), 'kept\n');
    },
  );

  await t.test('a repeated --append-config appends every value', async () => {
    const name = 'leader.replication.throttled.replicas';
    await cli.text([
      'topics',
      'alter',
      't',
      '--append-config',
      `${name}=0:1`,
      '--append-config',
      `${name}=0:2`,
    ]);
    assert.match(await cli.text(['configs', 'describe', 'topic', 't']), /0:1,0:2/);
  });
});
