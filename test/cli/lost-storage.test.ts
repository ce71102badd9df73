// A broker that loses its storage must exit so that its supervisor notices the failure.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { loseDirectory } from '../harness/faults/lost-directory.ts';
import { prepareOdradek } from '../harness/brokers/odradek-broker.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const EXIT_TIMEOUT_MS = 20_000;

expectErrors(/(?:find|access) \S+: ENOENT/);

test('the process logs the reason and exits with status 1 when its data directory is removed', async (t) => {
  const directory = temporaryDirectory('lost');
  t.after(directory.remove);
  const broker = await prepareOdradek(join(directory.path, 'data'));
  t.after(() => broker.process.dispose());
  await broker.process.start();
  loseDirectory(broker.dataDirectory);
  assert.deepEqual(await broker.process.waitForExit(EXIT_TIMEOUT_MS), { code: 1, signal: null });
  assert.match(broker.process.lines.join('\n'), /All log directories have failed.*"node\.storage_failed"/);
});

test('the broker survives losing one of two log directories, but not the metadata log directory', async (t) => {
  const directory = temporaryDirectory('lost');
  t.after(directory.remove);
  const [first, second, metadata] = ['a', 'b', 'metadata'].map((name) => join(directory.path, name));
  const settings = { 'metadata.log.dir': metadata as string };
  const broker = await prepareOdradek(`${first},${second}`, settings);
  t.after(() => broker.process.dispose());
  await broker.process.start();
  loseDirectory(first as string);
  // The broker must keep running. waitForExit kills it on timeout, so it is started again afterward.
  await assert.rejects(broker.process.waitForExit(1500), /did not exit within/);
  await broker.process.start();
  loseDirectory(metadata as string);
  assert.deepEqual(await broker.process.waitForExit(EXIT_TIMEOUT_MS), { code: 1, signal: null });
  assert.match(broker.process.lines.join('\n'), /The metadata log directory has failed/);
});

test('an embedded broker shuts itself down and reports the reason', async (t) => {
  const directory = temporaryDirectory('lost');
  t.after(directory.remove);
  const dataDirectory = join(directory.path, 'data');
  const broker = await Broker.start({ dataDirectory, keepAlive: true });
  loseDirectory(dataDirectory);
  const error = await broker.failed;
  assert.equal(error.code, 'STORAGE_LOST');
  assert.match(error.message, /All log directories have failed/);
  await broker.close().catch(() => undefined);
});
