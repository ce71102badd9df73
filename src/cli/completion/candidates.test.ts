import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { COMMANDS } from '../commands.ts';
import { candidatesFor, type ValuePlace } from './candidates.ts';
import { commandTree } from './command.ts';
import { FIXED_VALUES, valuesFor } from './values.ts';

/** Returns the candidates and the context that was passed to the value source. */
async function complete(line: string) {
  let place: ValuePlace | null = null;
  const found = await candidatesFor(line, commandTree(COMMANDS), async (asked) => {
    place = asked;
    return [{ word: 'VALUE' }];
  });
  const { option, placeholder, args } = place ?? { option: null, placeholder: null, args: [] };
  return { words: found?.map(({ word }) => word), option, placeholder, args };
}

async function wordsOf(line: string): Promise<readonly (string | undefined)[] | undefined> {
  return (await candidatesFor(line, commandTree(COMMANDS), valuesFor))?.map(({ word }) => word);
}

test('completes every command and subcommand', async () => {
  const names = COMMANDS.map(({ name }) => name);
  assert.deepEqual(await wordsOf('odradek '), ['start', ...names]);
  for (const lazy of COMMANDS) {
    const { commands } = await lazy.load();
    if (commands.length === 0) continue;
    assert.deepEqual(
      await wordsOf(`odradek ${lazy.name} `),
      commands.map((command) => command.name()),
    );
  }
});

test('identifies the option or argument at the cursor', async () => {
  const place = async (line: string) => {
    const { option, placeholder, args } = await complete(line);
    return [option, placeholder, ...args];
  };
  assert.deepEqual(await place('odradek topics describe '), [null, 'name']);
  assert.deepEqual(await place('odradek topics describe a --json '), [null, 'name', 'a']);
  assert.deepEqual(await place('odradek topics alter a -c x=1 -p3 --timeout=1s '), [null, 'name', 'a']);
  assert.deepEqual(await place('odradek topics alter a -c '), ['--config', 'name=value', 'a']);
  assert.deepEqual(await place('odradek consume a --group '), ['--group', 'group', 'a']);
  assert.deepEqual(await place('odradek --log-level '), ['--log-level', 'level']);
  assert.deepEqual(await place('odradek topics describe -- --j'), [null, 'name']);
  assert.deepEqual((await complete('odradek topics list a ')).words, ['VALUE']);
  assert.deepEqual((await complete('odradek groups list ')).words, []);
  assert.deepEqual((await complete('odradek consume a --group=V')).words, ['--group=VALUE']);
  assert.deepEqual((await complete('odradek nothing ')).words, []);
});

test('offers an option again only if it is repeatable', async () => {
  const offered = await wordsOf('odradek topics alter a --partitions 3 --config b=1 --');
  assert.ok(offered?.includes('--config') && offered.includes('--delete-config'));
  assert.ok(!offered?.includes('--partitions'));
});

test('completes fixed values, which are defined only for existing options', async () => {
  const longs = new Set<string>();
  const collect = (command: Command) => {
    for (const { long } of command.options) longs.add(long ?? '');
    for (const below of command.commands) collect(below);
  };
  for (const lazy of COMMANDS) collect(await lazy.load());
  collect(commandTree(COMMANDS).start);
  for (const option of Object.keys(FIXED_VALUES)) assert.ok(longs.has(option), option);
  assert.deepEqual(await wordsOf('odradek produce a --compression l'), ['lz4']);
  assert.deepEqual(await wordsOf('odradek configs alter broker 1 -c log.retention.m'), [
    'log.retention.minutes=',
    'log.retention.ms=',
  ]);
  assert.equal(await wordsOf('odradek start --config '), undefined);
});
