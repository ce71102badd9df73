// Tests that credentials given to a running command or node are not shown to others.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { Cli } from '../harness/clients/cli.ts';
import { NEEDS_PROC, procFile } from '../harness/gateway/processes.ts';

test('DescribeConfigs hides the credentials in a URL', async () => {
  const name = 'sasl.oauthbearer.token.endpoint.url';
  await using broker = await Broker.start({ settings: { [name]: 'https://app:s3cret@id.invalid/token' } });
  const cli = new Cli(broker.bootstrapServers);
  const output = await cli.text(['configs', 'describe', 'broker', '1', '-c', name, '--json']);
  assert.match(output, /\[hidden\]@id\.invalid/);
  assert.doesNotMatch(output, /s3cret/);
});

test('a password given with -X is not in the command line of the running process', NEEDS_PROC, async () => {
  await using broker = await Broker.start({ topics: ['t'] });
  await broker.produce('t', 'first');
  const args = ['consume', 't', '--follow', '-b', broker.bootstrapServers, '-X', 'ssl.key.password=s3cret'];
  using child = spawn(process.execPath, [ODRADEK_PROGRAM, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(child.stdout, 'data');
  assert.match(procFile(child.pid ?? 0, 'cmdline'), /^odradek consume\0*$/);
});
