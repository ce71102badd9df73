// A broker that loses its storage must exit so that its supervisor notices the failure.
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { prepareOdradek } from '../harness/odradek-broker.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const END_TIMEOUT_MS = 20_000;

expectErrors(/look for \S+: ENOENT/);

test('the process ends with status 1 and says why when its data directory is removed', async (t) => {
  const directory = temporaryDirectory('lost');
  t.after(directory.remove);
  const broker = await prepareOdradek(join(directory.path, 'data'));
  t.after(() => broker.process.dispose());
  await broker.process.start();
  rmSync(broker.dataDirectory, { recursive: true });
  assert.deepEqual(await broker.process.waitEnd(END_TIMEOUT_MS), { code: 1, signal: null });
  assert.match(broker.process.lines.join('\n'), /All log directories have failed.*"node\.storage_failed"/);
});

test('one of several directories may go, the one with the metadata may not', async (t) => {
  const directory = temporaryDirectory('lost');
  t.after(directory.remove);
  const [first, second, metadata] = ['a', 'b', 'metadata'].map((name) => join(directory.path, name));
  const settings = { 'metadata.log.dir': metadata as string };
  const broker = await prepareOdradek(`${first},${second}`, settings);
  t.after(() => broker.process.dispose());
  await broker.process.start();
  rmSync(first as string, { recursive: true });
  await assert.rejects(broker.process.waitEnd(1500), /had not ended/);
  await broker.process.start();
  rmSync(metadata as string, { recursive: true });
  assert.deepEqual(await broker.process.waitEnd(END_TIMEOUT_MS), { code: 1, signal: null });
  assert.match(broker.process.lines.join('\n'), /The log directory with the metadata has failed/);
});

test('a broker inside another program closes itself and tells why', async (t) => {
  const directory = temporaryDirectory('lost');
  t.after(directory.remove);
  const dataDirectory = join(directory.path, 'data');
  const broker = await Broker.start({ dataDirectory, keepAlive: true });
  rmSync(dataDirectory, { recursive: true });
  const error = await broker.failed;
  assert.equal(error.code, 'STORAGE_LOST');
  assert.match(error.message, /All log directories have failed/);
  await broker.close().catch(() => undefined);
});
