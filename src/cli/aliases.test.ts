import assert from 'node:assert/strict';
import { test } from 'node:test';
import { normalizeArguments } from './aliases.ts';

const normalize = (line: string): string => normalizeArguments(line.split(' ')).join(' ');

test('connection options before the command move behind its arguments', () => {
  assert.equal(normalize('-b h:1 topic ls'), 'topics list -b h:1');
  assert.equal(normalize('-bh:1 -Xa=b --timeout=5s group list'), 'groups list -b h:1 -X a=b --timeout 5s');
  assert.equal(normalize('--timeout 5s topics list --timeout 1m'), 'topics list --timeout 1m');
  assert.equal(normalize('-b h topics create -- -t'), 'topics create -b h -- -t');
  assert.equal(
    normalize('--brokers=h topics reassign t --brokers 1'),
    'topics reassign t --brokers 1 --bootstrap-server h',
  );
});

test('command lines without a command, and arguments that look like an alias, are unchanged', () => {
  for (const line of [
    '--port 1',
    '-b h',
    '-b',
    '-b h --help',
    '--data-dir topic',
    'consume topic',
    'consume ls',
    'toString',
  ])
    assert.equal(normalize(line), line);
});

test('help is short for --help, also before a command', () => {
  assert.equal(normalize('help'), '--help');
  assert.equal(normalize('help topic create'), 'topics create --help');
  assert.equal(normalize('consume help'), 'consume help');
});
