import assert from 'node:assert/strict';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { run } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const PROGRAM = `
  const { Broker } = await import(process.argv[1]);
  await Broker.start({ dataDirectory: process.argv[2] }).catch(({ code, message }) => console.log(code, message));
`;

test("startup fails instead of hanging if Node's permission model denies fsync", async (t) => {
  const directory = temporaryDirectory('permission-model');
  t.after(directory.remove);
  const flags = ['--permission', '--allow-fs-read=*', '--allow-fs-write=*', '--allow-net'];
  const args = [join(import.meta.dirname, '../../dist/index.mjs'), join(directory.path, 'data')];
  const { stdout } = await run(process.execPath, [...flags, '--input-type=module', '-e', PROGRAM, ...args], {
    timeoutMs: 30_000,
  });
  assert.match(stdout, /^DIRECTORY_UNREADABLE .*flush .*EACCES/);
});
