// Tests the V8 code cache that the program keeps between runs. V8 crashes on corrupt cached code, so the
// launcher must validate the cache and run correctly whatever the files contain.
import assert from 'node:assert/strict';
import { isAscii } from 'node:buffer';
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { beforeEach, test } from 'node:test';
import { crc32 } from 'node:zlib';
import { ODRADEK_PROGRAM, prepareOdradek } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

const directory = temporaryDirectory('compiled-code');
process.once('exit', directory.remove);
process.env['NODE_COMPILE_CACHE'] = join(directory.path, 'cache');
beforeEach(() => rmSync(join(directory.path, 'cache'), { recursive: true, force: true }));

/**
 * Returns the paths of the code cache files, sorted so that the broker's file precedes the CLI's file, which
 * has the same name plus a suffix.
 */
function cacheFiles(): string[] {
  return readdirSync(join(directory.path, 'cache'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.includes('odradek-'))
    .sort()
    .map((name) => join(directory.path, 'cache', name));
}

async function runHelp(): Promise<void> {
  const { stdout } = await run(process.execPath, [ODRADEK_PROGRAM, 'start', '--help'], { timeoutMs: 60_000 });
  assert.match(stdout, /^Usage: odradek start/);
}

async function runBroker(): Promise<void> {
  const { process: broker } = await prepareOdradek(join(directory.path, 'data'));
  await broker.start();
  assert.deepEqual(await broker.stop(), { code: 0, signal: null });
}

test('the programs are ASCII, because the launcher does not decode UTF-8', () => {
  for (const name of ['start-program.js', 'program.js', 'gateway-program.js'])
    assert.ok(isAscii(readFileSync(join(dirname(ODRADEK_PROGRAM), name))), name);
});

test('the CLI and the broker each write a separate code cache, which later runs leave unchanged', async () => {
  await runHelp();
  assert.deepEqual(
    cacheFiles().map((path) => path.endsWith('-cli')),
    [true],
  );
  await runBroker();
  const [brokerCache = '', cliCache = ''] = cacheFiles();
  assert.ok(cliCache.endsWith('-cli') && !brokerCache.endsWith('-cli'));
  const contents = readFileSync(brokerCache);
  assert.ok(contents.length > readFileSync(cliCache).length, "the broker's cache is larger than the CLI's");
  await runBroker();
  await runHelp();
  assert.equal(cacheFiles().length, 2);
  assert.ok(readFileSync(brokerCache).equals(contents), 'the cache is not rewritten');
});

test('a cache saved while the broker runs is accepted by the next run, although V8 flags change', async () => {
  const { process: broker } = await prepareOdradek(join(directory.path, 'data'));
  await broker.start();
  const isSaved = (): boolean => cacheFiles().some((path) => /odradek-\w+$/.test(path));
  await eventually('the cache is saved', isSaved, { timeoutMs: 5000 });
  await broker.stop();
  const [path = ''] = cacheFiles();
  const { ino } = statSync(path);
  await runBroker();
  assert.equal(statSync(path).ino, ino, 'the cache is not replaced');
});

test('a corrupt, truncated or empty cache is ignored, and the broker replaces it', async () => {
  await runBroker();
  const [path = ''] = cacheFiles();
  const valid = readFileSync(path);
  const flipped = Buffer.from(valid);
  for (let position = 1000; position < flipped.length; position += 1000)
    flipped[position] = 255 - (flipped[position] as number);
  writeFileSync(path, flipped);
  await runHelp();
  for (const sizeBytes of [valid.length >> 1, 3, 0]) {
    truncateSync(path, sizeBytes);
    await runHelp();
  }
  await runBroker();
  assert.ok(readFileSync(path).length > valid.length >> 1, 'the cache was replaced');
});

test('a cache that other users can write to is ignored, and the broker replaces it', async () => {
  await runBroker();
  const [path = ''] = cacheFiles();
  const valid = readFileSync(path);
  // The checksum is valid, but the content would crash V8.
  const tampered = Buffer.from(valid);
  tampered.fill(255, 1000, tampered.length - 4);
  tampered.writeUInt32LE(crc32(tampered.subarray(0, -4)), tampered.length - 4);
  writeFileSync(path, tampered);
  chmodSync(path, 0o622);
  await runHelp();
  await runBroker();
  assert.ok(!readFileSync(path).equals(tampered));
  assert.equal(statSync(path).mode & 0o777, 0o600);
});

test('cache files of older builds are evicted', async () => {
  await runHelp();
  const [currentCache = ''] = cacheFiles();
  const oldFiles = Array.from({ length: 30 }, (_, i) => join(dirname(currentCache), `odradek-earlier-${i}`));
  for (const [i, path] of oldFiles.entries()) {
    writeFileSync(path, 'code');
    utimesSync(path, i + 1, i + 1);
  }
  const unrelatedFile = join(dirname(currentCache), 'others');
  writeFileSync(unrelatedFile, 'not ours');
  utimesSync(unrelatedFile, 1, 1);
  await runBroker();
  const names = cacheFiles();
  // The launcher keeps at most twelve cache files (MAX_CACHE_FILES).
  assert.equal(names.length, 12);
  assert.ok(
    names.includes(currentCache) && names.includes(currentCache.replace('-cli', '')),
    'the newest files are kept',
  );
  assert.ok(
    names.includes(oldFiles.at(-1) ?? '') && !names.includes(oldFiles[0] ?? ''),
    'the oldest files are evicted first',
  );
  assert.ok(existsSync(unrelatedFile));
});

test('the program runs even if the cache directory cannot be created', async () => {
  writeFileSync(join(directory.path, 'cache'), 'a file where the directory should be');
  chmodSync(join(directory.path, 'cache'), 0o400);
  await runHelp();
  await runBroker();
});

test('the program runs and exits normally if the cache cannot be written', async () => {
  await runHelp();
  // Node enables its compile cache if anything exists at this path.
  const versionDirectory = dirname(cacheFiles()[0] ?? '');
  rmSync(versionDirectory, { recursive: true });
  writeFileSync(versionDirectory, 'a file where the directory should be');
  await runHelp();
  await runBroker();
});
