import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CACHE_DIRECTORY, findTool } from '../environment.ts';
import { run } from '../run.ts';

const VERSION = '2.16.2';

/** Returns a Python interpreter that has confluent-kafka. It is cached outside the repository. */
export async function provideConfluentPython(): Promise<string> {
  const directory = join(CACHE_DIRECTORY, `confluent-kafka-${VERSION}`);
  const python = join(directory, 'venv', 'bin', 'python');
  if (existsSync(join(directory, '.complete'))) return python;
  const systemPython = findTool('python3');
  assert.ok(systemPython !== null, 'python3 is not installed');
  mkdirSync(directory, { recursive: true });
  const options = { timeoutMs: 300_000, cwd: directory };
  await run(systemPython, ['-m', 'venv', 'venv'], options);
  await run(python, ['-m', 'pip', 'install', '-q', `confluent-kafka==${VERSION}`], options);
  writeFileSync(join(directory, '.complete'), '');
  return python;
}
