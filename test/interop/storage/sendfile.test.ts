// Uses strace to verify that fetched data goes from the page cache to the socket through sendfile(2).
import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { RECORD_COUNT, toolOrSkip } from '../../harness/environment.ts';
import { produceWithBuiltInClient, readWithBuiltInClient } from '../../harness/clients/numbered-clients.ts';
import { NUMBERED_RECORD_BYTES } from '../../harness/data/numbered-records.ts';
import { SystemCallTrace } from '../../harness/system/strace.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';

const CALLS = [
  'sendfile',
  'write',
  'writev',
  'sendto',
  'sendmsg',
  'pread64',
  'preadv',
  'preadv2',
  'read',
  'splice',
];

test('fetched data is sent with sendfile and is not copied through user space', async (t) => {
  const strace = toolOrSkip(t, 'strace');
  if (strace === null) return;
  const target = await startTarget(t);
  const topic = {
    bootstrap: target.process.bootstrap,
    topic: 'orders',
    count: RECORD_COUNT,
    file: '',
    workDirectory: target.workDirectory,
  };
  await produceWithBuiltInClient(topic);
  const directory = join(target.dataDirectory, 'orders-0');
  const logBytes = readdirSync(directory)
    .filter((name) => name.endsWith('.log'))
    .reduce((sum, name) => sum + statSync(join(directory, name)).size, 0);
  assert.ok(logBytes > RECORD_COUNT * NUMBERED_RECORD_BYTES);

  const file = join(target.workDirectory, 'trace');
  const trace = await SystemCallTrace.attach(strace, target.process.pid, CALLS, file);
  const difference = await readWithBuiltInClient(topic);
  const totals = await trace.finish();
  assert.equal(difference, null);

  const bytesOf = (...names: string[]) =>
    names.reduce((sum, name) => sum + (totals.get(name)?.bytes ?? 0), 0);
  const table = [...totals].map(
    ([name, { succeeded, bytes }]) => `${name}: ${succeeded} calls, ${bytes} bytes`,
  );
  t.diagnostic(`log size is ${logBytes} bytes; ${table.join('; ')}`);
  assert.ok(
    bytesOf('sendfile') >= logBytes * 0.99,
    `sendfile sent ${bytesOf('sendfile')} of ${logBytes} bytes`,
  );
  assert.ok(bytesOf('sendfile') <= logBytes * 1.1, 'data must not be sent twice');
  const copied = bytesOf('write', 'writev', 'sendto', 'sendmsg');
  // The allowances below cover requests, response headers and index lookups.
  assert.ok(copied < logBytes * 0.01 + 65_536, `${copied} bytes were written from user space`);
  const read = bytesOf('read', 'pread64', 'preadv', 'preadv2');
  assert.ok(read < logBytes * 0.03 + 262_144, `${read} bytes were read into user space`);
});
