import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Command } from 'commander';
import { configureOutput } from './command-output.ts';

test('a usage error does not repeat a value that may be a password', () => {
  for (const [args, expected] of [
    [['alice', 'secret'], 'odradek: too many arguments. Expected 1 argument but got 2; see the help'],
    [['alice', "--password=it's secret"], "odradek: unknown option '--password'; see the help"],
  ] as const) {
    const command = new Command().argument('<name>');
    configureOutput(command, () => 'see the help');
    const errors: string[] = [];
    command.configureOutput({ writeErr: (text) => errors.push(text) });
    assert.throws(() => command.parse(args, { from: 'user' }));
    assert.deepEqual(errors, [expected]);
  }
});
