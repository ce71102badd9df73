import assert from 'node:assert/strict';
import { test } from 'node:test';
import { COMMANDS } from './commands.ts';
import { rewriteSpellings } from './option-spellings.ts';

async function rewrite(line: string): Promise<string> {
  const [name, ...args] = line.split(' ');
  const command = await COMMANDS.find((candidate) => candidate.name === name)?.load();
  return [name, ...rewriteSpellings(command ?? assert.fail(line), args)].join(' ');
}

test('actions, topics, addresses and the output format can be given as in other tools', async () => {
  for (const [line, expected] of [
    ['topics -b list --list', 'topics list -b list'],
    ['topics --topic list --create -p 3', 'topics create list -p 3'],
    ['topics --describe a --topic=b -ojson', 'topics describe b a --json'],
    ['groups --reset-offsets --group g --topic t', 'groups reset-offsets g --topic t'],
    ['topics help create', 'topics create --help'],
    ['produce -t t', 'produce t'],
    ['consume --topic a --topic b -o 5 -o json', 'consume a b -o 5 --json'],
    ['transactions abort 120 --topic t:0', 'transactions abort t:0 120'],
    ['configs describe --topic t --output=json', 'configs describe topic t --json'],
    ['acls --list --topic t -o read', 'acls list topic t -o read'],
    ['cluster --host h health', 'cluster health --bootstrap-server h'],
    ['topics list --port 1 --host ::1', 'topics list --bootstrap-server [::1]:1'],
  ] as const)
    assert.equal(await rewrite(line), expected);
});

test('options with a meaning of their own, values and ambiguous uses are unchanged', async () => {
  for (const line of [
    'acls add topic t --host h --port 1',
    'acls remove group g --topic t',
    'cluster -b h health',
    'console --host h --port 1',
    'consume t -f -ojson --group g',
    'format -t id',
    'log-dirs --topic t',
    'produce t -o json',
    'topics create -- --topic t',
    'topics delete --topic --yes',
    'topics list --delete',
  ])
    assert.equal(await rewrite(line), line);
});
