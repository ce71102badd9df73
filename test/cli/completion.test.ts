// Tests the scripts from `odradek completion` in real shells by running tab-completed command lines.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { Cli } from '../harness/clients/cli.ts';
import { toolOrSkip } from '../harness/environment.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { type RunOptions, run } from '../harness/run.ts';
import { startTarget } from '../harness/brokers/interop-target.ts';

/** Starts a broker with topics and a group, and puts an `odradek` executable on the PATH. */
async function prepare(t: TestContext): Promise<{ readonly cli: Cli; readonly options: RunOptions }> {
  const target = await startTarget(t, { 'group.initial.rebalance.delay.ms': '0' });
  const directory = target.workDirectory;
  const program = `#!/bin/sh\nexec '${process.execPath}' '${ODRADEK_PROGRAM}' "$@"\n`;
  writeFileSync(join(directory, 'odradek'), program, { mode: 0o755 });
  writeFileSync(join(directory, 'lines.txt'), 'one\ntwo\n');
  const cli = new Cli(target.process.bootstrap);
  await cli.text(['topics', 'create', 'completed', 'other']);
  await cli.text(['produce', 'completed'], { input: 'zero\n' });
  await cli.text(['consume', 'completed', '--group', 'readers', '-n', '1']);
  const env = {
    PATH: `${directory}:${process.env['PATH'] ?? ''}`,
    ODRADEK_BOOTSTRAP_SERVERS: target.process.bootstrap,
    XDG_CONFIG_HOME: directory,
    HOME: directory,
  };
  return { cli, options: { timeoutMs: 60_000, cwd: directory, env } };
}

for (const { shell, command, setUp } of [
  { shell: 'bash', command: 'bash --norc --noprofile -i', setUp: 'source <(odradek completion bash)' },
  {
    shell: 'zsh',
    command: 'zsh -f -i',
    setUp: 'autoload -U compinit; compinit -u -D\nsource <(odradek completion zsh)',
  },
]) {
  test(`${shell} completes commands, options, topics, groups, configs and files`, async (t) => {
    const script = toolOrSkip(t, 'script');
    if (script === null || toolOrSkip(t, shell) === null) return;
    const { cli, options } = await prepare(t);
    const keystrokes = [
      setUp,
      'odradek topics alt\tcompl\t--config=retention.m\t7000',
      'odradek topi\talter oth\t-c segment.byt\t2000000 --part\t3',
      'odradek produce compl\t--file lin\t',
      'odradek groups delete --y\trea\t',
      'exit',
    ];
    await run(script, ['-qec', command, '/dev/null'], { ...options, input: `${keystrokes.join('\n')}\n` });
    const described = (await cli.json(['topics', 'describe', 'completed', 'other'])) as {
      readonly configs: unknown;
      readonly partitions: readonly { readonly latest: number }[];
    }[];
    assert.deepEqual(
      described.map(({ configs, partitions }) => [configs, partitions.map(({ latest }) => latest)]),
      [
        [{ 'retention.ms': '7000' }, [3]],
        [{ 'segment.bytes': '2000000' }, [0, 0, 0]],
      ],
    );
    assert.deepEqual(await cli.json(['groups', 'list']), []);
  });
}

test('fish completes commands, options, topics, groups, configs and files', async (t) => {
  const fish = toolOrSkip(t, 'fish');
  if (fish === null) return;
  const { options } = await prepare(t);
  const complete = async (line: string) => {
    const command = `odradek completion fish | source; complete -C '${line}'`;
    const { stdout } = await run(fish, ['--no-config', '-c', command], options);
    return stdout
      .trimEnd()
      .split('\n')
      .map((candidate) => candidate.split('\t')[0]);
  };
  assert.deepEqual(await complete('odradek top'), ['top', 'topics']);
  assert.deepEqual(await complete('odradek topics d'), ['delete', 'describe']);
  assert.deepEqual(await complete('odradek topics describe '), ['completed', 'other']);
  assert.deepEqual(await complete('odradek topics describe other --al'), ['--all-configs']);
  assert.deepEqual(await complete('odradek topics alter other --config=retention.m'), [
    '--config=retention.ms=',
  ]);
  assert.deepEqual(await complete('odradek groups describe '), ['readers']);
  assert.deepEqual(await complete('odradek produce completed --file lin'), ['lines.txt']);
  assert.deepEqual(await complete('odradek cluster re'), ['rebalance', 'remove-controller']);
  assert.deepEqual(await complete('odradek cluster remove-controller '), ['1']);
  assert.deepEqual(await complete('odradek cluster unregister '), ['1']);
});
