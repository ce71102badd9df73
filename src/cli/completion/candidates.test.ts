import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { COMMANDS } from '../commands.ts';
import { completeLine, type ValueContext } from './candidates.ts';
import { commandTree } from './command.ts';
import { FIXED_VALUES, completeValue } from './values.ts';

/** Returns the candidates and the context that was passed to the value source. */
async function complete(line: string) {
  let context: ValueContext | null = null;
  const candidates = await completeLine(line, commandTree(COMMANDS), async (received) => {
    context = received;
    return [{ word: 'VALUE' }];
  });
  const { option, placeholder, args } = context ?? { option: null, placeholder: null, args: [] };
  return { words: candidates?.map(({ word }) => word), option, placeholder, args };
}

async function completions(line: string): Promise<readonly (string | undefined)[] | undefined> {
  return (await completeLine(line, commandTree(COMMANDS), completeValue))?.map(({ word }) => word);
}

test('completes every command and subcommand', async () => {
  const names = COMMANDS.map(({ name }) => name);
  assert.deepEqual(await completions('odradek '), ['start', ...names]);
  for (const lazy of COMMANDS) {
    const { commands } = await lazy.load();
    if (commands.length === 0) continue;
    assert.deepEqual(
      await completions(`odradek ${lazy.name} `),
      commands.map((command) => command.name()),
    );
  }
});

test('identifies the option or argument at the cursor', async () => {
  const context = async (line: string) => {
    const { option, placeholder, args } = await complete(line);
    return [option, placeholder, ...args];
  };
  assert.deepEqual(await context('odradek topics describe '), [null, 'name']);
  assert.deepEqual(await context('odradek topics describe a --json '), [null, 'name', 'a']);
  assert.deepEqual(await context('odradek topics alter a -c x=1 -p3 --timeout=1s '), [null, 'name', 'a']);
  assert.deepEqual(await context('odradek topics alter a -c '), ['--config', 'name=value', 'a']);
  assert.deepEqual(await context('odradek consume a --group '), ['--group', 'group', 'a']);
  assert.deepEqual(await context('odradek --log-level '), ['--log-level', 'level']);
  assert.deepEqual(await context('odradek topics describe -- --j'), [null, 'name']);
  assert.deepEqual((await complete('odradek topics list a ')).words, ['VALUE']);
  assert.deepEqual((await complete('odradek groups list ')).words, []);
  assert.deepEqual((await complete('odradek consume a --group=V')).words, ['--group=VALUE']);
  assert.deepEqual((await complete('odradek nothing ')).words, []);
});

test('offers an option again only if it is repeatable', async () => {
  const offered = await completions('odradek topics alter a --partitions 3 --config b=1 --');
  assert.ok(offered?.includes('--config') && offered.includes('--delete-config'));
  assert.ok(!offered?.includes('--partitions'));
});

test('completes fixed values, which are defined only for existing options', async () => {
  const longOptions = new Set<string>();
  const collect = (command: Command) => {
    for (const { long } of command.options) longOptions.add(long ?? '');
    for (const subcommand of command.commands) collect(subcommand);
  };
  for (const lazy of COMMANDS) collect(await lazy.load());
  collect(commandTree(COMMANDS).start);
  for (const option of Object.keys(FIXED_VALUES)) assert.ok(longOptions.has(option), option);
  assert.deepEqual(await completions('odradek produce a --compression l'), ['lz4']);
  assert.deepEqual(await completions('odradek configs alter broker 1 -c log.retention.m'), [
    'log.retention.minutes=',
    'log.retention.ms=',
  ]);
  assert.equal(await completions('odradek start --config '), undefined);
});
